import{L as e}from"./chunk-J7FK2GR5.js";import"./chunk-BZHKT4QM.js";import"./chunk-X2LMVFPE.js";import"./chunk-WOL4YP2R.js";e.usualService=new URL("..",import.meta.url).href;
