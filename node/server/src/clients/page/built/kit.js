import "./page/kit-2KXLJB2F.js";
import "./page/chunk-RNVIQXGY.js";
import "./page/chunk-LVVCRVA6.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
