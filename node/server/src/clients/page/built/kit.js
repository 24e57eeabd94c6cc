import "./page/kit-5ZCJV7QK.js";
import "./page/chunk-K64UPERD.js";
import "./page/chunk-JXBUAQAZ.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
