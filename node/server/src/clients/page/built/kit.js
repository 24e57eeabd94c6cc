import "./page/kit-LPQEVW5Y.js";
import "./page/chunk-DH6D7MEP.js";
import "./page/chunk-MGKSB3IQ.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
