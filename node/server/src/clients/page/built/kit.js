import "./page/kit-ID4OCNFD.js";
import "./page/chunk-4UGAL3A5.js";
import "./page/chunk-73UFGF4F.js";
import "./page/chunk-IMDCOXNH.js";
