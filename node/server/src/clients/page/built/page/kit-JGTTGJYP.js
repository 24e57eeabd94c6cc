import{M as e}from"./chunk-CMVYG2OR.js";import"./chunk-6YROVOZC.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
