import "./page/kit-K2IR2TBU.js";
import "./page/chunk-UEA3L6TQ.js";
import "./page/chunk-KMH2D2C3.js";
import "./page/chunk-IMDCOXNH.js";
