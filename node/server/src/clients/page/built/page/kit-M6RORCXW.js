import{T as e}from"./chunk-6LWWPIAB.js";import"./chunk-EXTAW32W.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
