import "./page/kit-4CGZBV6U.js";
import "./page/chunk-47QP6JYR.js";
import "./page/chunk-NUXCLORU.js";
import "./page/chunk-HYIF45QB.js";
