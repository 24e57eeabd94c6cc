import{N as e}from"./chunk-IXFN4ZXE.js";import"./chunk-QFQ3SVDI.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
