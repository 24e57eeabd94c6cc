import "./page/kit-DAI2L75V.js";
import "./page/chunk-HDEO6MQT.js";
import "./page/chunk-3QEWWVPC.js";
import "./page/chunk-4RO42ZU2.js";
import "./page/chunk-NRX57EQJ.js";
