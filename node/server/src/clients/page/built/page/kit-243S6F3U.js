import{M as e}from"./chunk-C7TEIOJM.js";import"./chunk-SA4DWSD3.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
