import "./page/kit-BWTFBCCG.js";
import "./page/chunk-237J7JXR.js";
import "./page/chunk-F7QBSNM6.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
