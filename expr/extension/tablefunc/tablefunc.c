/* tablefunc. Its functions are in gateway/system/functions/tablefunc.c. */
#include "cluster/feature.h"
#include "expr/extension/extension.h"

EX_EXTENSION(tablefunc, .name = "tablefunc", .version = "1.0",
    .comment = "crosstab and other functions that return tables",
    .level = CL_FEATURE_INSPECTION);
