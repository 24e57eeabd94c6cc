import "./page/kit-5IOGMJ5Y.js";
import "./page/chunk-46KOCG46.js";
import "./page/chunk-IDBVGIAR.js";
