import{M as e}from"./chunk-WKO3RMXN.js";import"./chunk-YCCWOUMG.js";import"./chunk-RTROQ4VB.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
