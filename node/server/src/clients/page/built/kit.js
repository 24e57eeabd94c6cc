import "./page/kit-5KK67U72.js";
import "./page/chunk-IPKEAC7O.js";
import "./page/chunk-4BKNQU6Q.js";
