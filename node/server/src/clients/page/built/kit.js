import "./page/kit-F5HYN3LM.js";
import "./page/chunk-2WGH6KJA.js";
import "./page/chunk-DNJWJ7V6.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
