import{R as e}from"./chunk-VJEHLCPC.js";import"./chunk-7ZIZPDBB.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
