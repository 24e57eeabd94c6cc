import "./page/kit-QYSBAZLW.js";
import "./page/chunk-XYFOFZQR.js";
import "./page/chunk-KINOLQXF.js";
import "./page/chunk-IMDCOXNH.js";
