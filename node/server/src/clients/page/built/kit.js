import "./page/kit-JMP4KKAM.js";
import "./page/chunk-RDCQPXMK.js";
import "./page/chunk-HPNOVWOK.js";
import "./page/chunk-IMDCOXNH.js";
