import "./page/kit-NAQUNMX3.js";
import "./page/chunk-2RBGHP3Y.js";
import "./page/chunk-RJYN6AMM.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
