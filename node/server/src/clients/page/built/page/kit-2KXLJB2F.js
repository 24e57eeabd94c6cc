import{T as e}from"./chunk-RNVIQXGY.js";import"./chunk-LVVCRVA6.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
