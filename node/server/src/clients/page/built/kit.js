import "./page/kit-U4GOP5WY.js";
import "./page/chunk-V46J6W2S.js";
import "./page/chunk-UBAQSACV.js";
import "./page/chunk-DT4DYV2N.js";
import "./page/chunk-MDA4OQ6R.js";
