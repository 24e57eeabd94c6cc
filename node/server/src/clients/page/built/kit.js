import "./page/kit-5PAT5TOU.js";
import "./page/chunk-JV2NUCJB.js";
import "./page/chunk-RGMCYDK2.js";
import "./page/chunk-IMDCOXNH.js";
