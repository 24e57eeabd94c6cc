import "./page/kit-NEH56RY2.js";
import "./page/chunk-MB3TUWVM.js";
import "./page/chunk-XBIP4WGC.js";
import "./page/chunk-IMDCOXNH.js";
import "./page/chunk-WOT6VMZA.js";
