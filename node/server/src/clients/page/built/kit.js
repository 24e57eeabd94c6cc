import "./page/kit-L7FTLCRX.js";
import "./page/chunk-IJFFCGNJ.js";
import "./page/chunk-ZB2SKLEQ.js";
import "./page/chunk-VEBA6CHF.js";
import "./page/chunk-EZMZPZNU.js";
