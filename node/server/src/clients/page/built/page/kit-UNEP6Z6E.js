import{U as e}from"./chunk-VDMP3XWQ.js";import"./chunk-7WD5B2EL.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
