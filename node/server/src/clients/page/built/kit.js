import "./page/kit-5E3AXCKR.js";
import "./page/chunk-BZS7ZA3K.js";
import "./page/chunk-WA67IBD5.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
