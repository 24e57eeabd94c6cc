import "./page/kit-6YAYEH6D.js";
import "./page/chunk-UFLEGU7H.js";
import "./page/chunk-UMTHFGJD.js";
import "./page/chunk-RTROQ4VB.js";
import "./page/chunk-WOT6VMZA.js";
