import{$ as e}from"./chunk-GGNGIMBS.js";import"./chunk-2YOI7JCC.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
