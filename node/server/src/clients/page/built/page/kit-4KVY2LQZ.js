import{N as e}from"./chunk-CUJYXWMO.js";import"./chunk-CPFCOO7B.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
