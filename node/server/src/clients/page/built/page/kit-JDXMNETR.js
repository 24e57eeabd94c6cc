import{Q as e}from"./chunk-YHVASGII.js";import"./chunk-4R7BZ7ZR.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
