import{T as e}from"./chunk-G7JWI5F7.js";import"./chunk-WN7W5CLR.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
