import "./page/kit-IX7KFTIO.js";
import "./page/chunk-NMFGLTLX.js";
import "./page/chunk-DRCG4UTU.js";
import "./page/chunk-IMDCOXNH.js";
