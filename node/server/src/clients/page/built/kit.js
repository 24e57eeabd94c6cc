import "./page/kit-UWAXJIVY.js";
import "./page/chunk-PTT6UVX3.js";
import "./page/chunk-WSSOASOX.js";
import "./page/chunk-IMDCOXNH.js";
