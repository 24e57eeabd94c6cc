import{M as e}from"./chunk-6OTAD4XL.js";import"./chunk-LXPMLQV5.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
