import{R as e}from"./chunk-HUPP4BN3.js";import"./chunk-U4OPUXPR.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
