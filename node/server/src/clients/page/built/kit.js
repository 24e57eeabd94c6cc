import "./page/kit-QKJIOAO3.js";
import "./page/chunk-LGKEUBVT.js";
import "./page/chunk-YVWJ74EV.js";
import "./page/chunk-CNUFO2KJ.js";
import "./page/chunk-NHAFBFPC.js";
