import{T as e}from"./chunk-BZS7ZA3K.js";import"./chunk-WA67IBD5.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
