import{U as e}from"./chunk-NMFGLTLX.js";import"./chunk-DRCG4UTU.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
