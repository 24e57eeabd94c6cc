import{M as e}from"./chunk-W4GEU4ZM.js";import"./chunk-7HUWQCSF.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
