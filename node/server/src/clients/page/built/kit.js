import "./page/kit-M6RORCXW.js";
import "./page/chunk-6LWWPIAB.js";
import "./page/chunk-EXTAW32W.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
