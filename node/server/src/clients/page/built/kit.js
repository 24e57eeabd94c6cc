import "./page/kit-A3JZKEUU.js";
import "./page/chunk-INETRCGR.js";
import "./page/chunk-YCPDNKD2.js";
import "./page/chunk-F7K2OYKK.js";
import "./page/chunk-MDGNCSMC.js";
