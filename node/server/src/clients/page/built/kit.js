import "./page/kit-GYDOWS35.js";
import "./page/chunk-PK4REGQG.js";
import "./page/chunk-ZD6KW47O.js";
import "./page/chunk-TEXUQM4S.js";
import "./page/chunk-PJ2WM23Z.js";
import "./page/chunk-SDU6S6OW.js";
