import{R as e}from"./chunk-AXHOB5EV.js";import"./chunk-TBBG3UG7.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
