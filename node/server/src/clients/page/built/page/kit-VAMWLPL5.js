import{ba as e}from"./chunk-EEK7GBBI.js";import"./chunk-ZMWTRHXG.js";import"./chunk-IMDCOXNH.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
