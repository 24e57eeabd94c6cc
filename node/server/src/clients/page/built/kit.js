import "./page/kit-TMDQIRQM.js";
import "./page/chunk-IPBZW77U.js";
import "./page/chunk-A7U6GQOC.js";
import "./page/chunk-CCYVE5JP.js";
import "./page/chunk-7ZD4HDGF.js";
