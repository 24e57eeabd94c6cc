import "./page/kit-XTNJUS2L.js";
import "./page/chunk-G7JWI5F7.js";
import "./page/chunk-WN7W5CLR.js";
import "./page/chunk-7TZ3MPJZ.js";
import "./page/chunk-WOT6VMZA.js";
