import "./page/kit-REBWLJYY.js";
import "./page/chunk-QQC6GPBU.js";
import "./page/chunk-EUJQQQLZ.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
