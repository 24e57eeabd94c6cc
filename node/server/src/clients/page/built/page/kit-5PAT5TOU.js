import{$ as e}from"./chunk-JV2NUCJB.js";import"./chunk-RGMCYDK2.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
