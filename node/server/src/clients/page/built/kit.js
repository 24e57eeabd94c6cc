import "./page/kit-QJEYYUZ6.js";
import "./page/chunk-MSVZDZZH.js";
import "./page/chunk-IQD2W47A.js";
import "./page/chunk-HYIF45QB.js";
