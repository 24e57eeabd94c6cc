import "./page/kit-IPD3KR3U.js";
import "./page/chunk-VH7WOYDR.js";
import "./page/chunk-TWUYICSQ.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
