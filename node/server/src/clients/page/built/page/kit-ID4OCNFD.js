import{$ as e}from"./chunk-4UGAL3A5.js";import"./chunk-73UFGF4F.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
