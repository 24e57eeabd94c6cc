import "./page/kit-ZHANFENN.js";
import "./page/chunk-BXYH4ISD.js";
import "./page/chunk-TTJWUA6F.js";
import "./page/chunk-HYIF45QB.js";
