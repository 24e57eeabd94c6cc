import "./page/kit-QWEHHIV2.js";
import "./page/chunk-EUODETEE.js";
import "./page/chunk-2KXMXZDS.js";
import "./page/chunk-IMDCOXNH.js";
