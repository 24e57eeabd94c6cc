import "./page/kit-S53WXYMI.js";
import "./page/chunk-PY5IO7LE.js";
import "./page/chunk-ZD6KW47O.js";
import "./page/chunk-TEXUQM4S.js";
import "./page/chunk-PJ2WM23Z.js";
import "./page/chunk-SDU6S6OW.js";
