import "./page/kit-PK4Q24IL.js";
import "./page/chunk-Q47G2G5H.js";
import "./page/chunk-BECAZPLG.js";
import "./page/chunk-IMDCOXNH.js";
