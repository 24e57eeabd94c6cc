import{M as e}from"./chunk-4HWSE7HU.js";import"./chunk-7OS637AG.js";import"./chunk-OO5KWIBK.js";import"./chunk-WOT6VMZA.js";e.usualService=new URL("..",import.meta.url).href;
