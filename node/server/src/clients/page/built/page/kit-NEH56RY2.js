import{$ as e}from"./chunk-MB3TUWVM.js";import"./chunk-XBIP4WGC.js";import"./chunk-IMDCOXNH.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
