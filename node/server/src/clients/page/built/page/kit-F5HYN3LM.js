import{T as e}from"./chunk-2WGH6KJA.js";import"./chunk-DNJWJ7V6.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
