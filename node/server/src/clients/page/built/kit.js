import "./page/kit-ADXNX25P.js";
import "./page/chunk-FAJFTCPU.js";
import "./page/chunk-NUMGWVRX.js";
import "./page/chunk-IMDCOXNH.js";
