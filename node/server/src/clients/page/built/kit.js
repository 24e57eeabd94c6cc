import "./page/kit-CPLPOVKU.js";
import "./page/chunk-HFK7V72Q.js";
import "./page/chunk-5EMQXEAA.js";
import "./page/chunk-42TXZRMG.js";
import "./page/chunk-DSG4R5RJ.js";
