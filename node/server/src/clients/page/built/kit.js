import "./page/kit-YJNFHBKU.js";
import "./page/chunk-UDPCWY4Q.js";
import "./page/chunk-JLQN3GXP.js";
import "./page/chunk-HYIF45QB.js";
