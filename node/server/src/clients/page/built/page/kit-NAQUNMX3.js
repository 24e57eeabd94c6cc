import{M as e}from"./chunk-2RBGHP3Y.js";import"./chunk-RJYN6AMM.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
