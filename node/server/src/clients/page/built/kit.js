import "./page/kit-243S6F3U.js";
import "./page/chunk-C7TEIOJM.js";
import "./page/chunk-SA4DWSD3.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
