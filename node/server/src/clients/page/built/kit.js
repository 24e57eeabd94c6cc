import "./page/kit-T66LIV2X.js";
import "./page/chunk-AXHOB5EV.js";
import "./page/chunk-TBBG3UG7.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
