import "./page/kit-TWRZKDRL.js";
import "./page/chunk-VJEHLCPC.js";
import "./page/chunk-7ZIZPDBB.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
