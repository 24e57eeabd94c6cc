import "./page/kit-C6JFPZG3.js";
import "./page/chunk-MEQZ7WTO.js";
import "./page/chunk-QRQGIG7Z.js";
import "./page/chunk-IMDCOXNH.js";
