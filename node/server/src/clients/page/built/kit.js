import "./page/kit-NZFIEFXF.js";
import "./page/chunk-6OTAD4XL.js";
import "./page/chunk-LXPMLQV5.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
