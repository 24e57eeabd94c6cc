import "./page/kit-5QFRRB3O.js";
import "./page/chunk-GGNGIMBS.js";
import "./page/chunk-2YOI7JCC.js";
import "./page/chunk-IMDCOXNH.js";
