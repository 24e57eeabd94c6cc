import{t as e}from"./chunk-INETRCGR.js";import"./chunk-YCPDNKD2.js";import"./chunk-MDGNCSMC.js";import"./chunk-F7K2OYKK.js";e.usualService=new URL("..",import.meta.url).href;
