import "./page/kit-ZGGLNV54.js";
import "./page/chunk-G7JQJNCC.js";
import "./page/chunk-CA4HXCSR.js";
import "./page/chunk-IMDCOXNH.js";
