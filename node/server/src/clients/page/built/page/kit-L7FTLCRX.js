import{L as e}from"./chunk-IJFFCGNJ.js";import"./chunk-ZB2SKLEQ.js";import"./chunk-EZMZPZNU.js";import"./chunk-VEBA6CHF.js";e.usualService=new URL("..",import.meta.url).href;
