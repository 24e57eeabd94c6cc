import{M as e}from"./chunk-JHN4MOHZ.js";import"./chunk-MERGN33P.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
