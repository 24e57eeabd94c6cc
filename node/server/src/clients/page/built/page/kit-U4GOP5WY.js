import{H as e}from"./chunk-V46J6W2S.js";import"./chunk-UBAQSACV.js";import"./chunk-MDA4OQ6R.js";import"./chunk-DT4DYV2N.js";e.usualService=new URL("..",import.meta.url).href;
