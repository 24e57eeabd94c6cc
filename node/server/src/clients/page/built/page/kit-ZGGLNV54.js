import{U as e}from"./chunk-G7JQJNCC.js";import"./chunk-CA4HXCSR.js";import"./chunk-IMDCOXNH.js";e.usualService=new URL("..",import.meta.url).href;
