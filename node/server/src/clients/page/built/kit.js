import "./page/kit-AOHHVJSF.js";
import "./page/chunk-HUPP4BN3.js";
import "./page/chunk-U4OPUXPR.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
