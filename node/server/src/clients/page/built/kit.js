import "./page/kit-NKSJK4L5.js";
import "./page/chunk-VKTAZ543.js";
import "./page/chunk-5HXTJDKT.js";
