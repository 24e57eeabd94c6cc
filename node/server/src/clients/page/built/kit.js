import "./page/kit-JDXMNETR.js";
import "./page/chunk-YHVASGII.js";
import "./page/chunk-4R7BZ7ZR.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
