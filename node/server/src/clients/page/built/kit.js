import "./page/kit-ITLQIHAL.js";
import "./page/chunk-OUBFNYLJ.js";
import "./page/chunk-4577Z64H.js";
import "./page/chunk-HYIF45QB.js";
