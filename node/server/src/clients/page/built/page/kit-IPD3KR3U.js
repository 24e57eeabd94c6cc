import{S as e}from"./chunk-VH7WOYDR.js";import"./chunk-TWUYICSQ.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
