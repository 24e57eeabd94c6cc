import "./page/kit-EKQD6QCF.js";
import "./page/chunk-AH3S3DFW.js";
import "./page/chunk-IJWNHU4I.js";
import "./page/chunk-HYIF45QB.js";
