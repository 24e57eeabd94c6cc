import "./page/kit-3XGWOUAW.js";
import "./page/chunk-3FQTF45X.js";
import "./page/chunk-O6FXDL5K.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
