import{M as e}from"./chunk-237J7JXR.js";import"./chunk-F7QBSNM6.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
