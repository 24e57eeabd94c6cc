import{N as e}from"./chunk-2E2E36SG.js";import"./chunk-COSA67A6.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
