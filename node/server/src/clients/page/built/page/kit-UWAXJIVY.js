import{$ as e}from"./chunk-PTT6UVX3.js";import"./chunk-WSSOASOX.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
