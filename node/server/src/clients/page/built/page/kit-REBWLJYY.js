import{T as e}from"./chunk-QQC6GPBU.js";import"./chunk-EUJQQQLZ.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
