import{T as e}from"./chunk-3FQTF45X.js";import"./chunk-O6FXDL5K.js";import"./chunk-7TZ3MPJZ.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
