import{M as e}from"./chunk-K64UPERD.js";import"./chunk-JXBUAQAZ.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
