import{M as e}from"./chunk-UFLEGU7H.js";import"./chunk-UMTHFGJD.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
