import "./page/kit-GAXLHOAT.js";
import "./page/chunk-PUQWWXWU.js";
import "./page/chunk-OJTCX6K3.js";
import "./page/chunk-Y6NNU3ON.js";
import "./page/chunk-6WMYDW4J.js";
