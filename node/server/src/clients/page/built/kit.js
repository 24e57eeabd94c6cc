import "./page/kit-2CPM3T2N.js";
import "./page/chunk-5QJPXRCQ.js";
import "./page/chunk-5ES5WSCU.js";
