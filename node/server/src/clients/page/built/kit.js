import "./page/kit-UNEP6Z6E.js";
import "./page/chunk-VDMP3XWQ.js";
import "./page/chunk-7WD5B2EL.js";
import "./page/chunk-IMDCOXNH.js";
