import{ba as e}from"./chunk-65GVPAO4.js";import"./chunk-5C6CTWNU.js";import"./chunk-IMDCOXNH.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
