import{U as e}from"./chunk-2BPITISE.js";import"./chunk-6MUGZCEL.js";import"./chunk-HYIF45QB.js";e.usualService=new URL("..",import.meta.url).href;
