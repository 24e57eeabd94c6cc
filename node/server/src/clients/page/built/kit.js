import "./page/kit-UPIB7CSF.js";
import "./page/chunk-2TGYW2KN.js";
import "./page/chunk-ZJ6UJBPD.js";
import "./page/chunk-OO5KWIBK.js";
import "./page/chunk-WOT6VMZA.js";
