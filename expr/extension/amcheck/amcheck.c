/* amcheck. Its functions are in gateway/system/functions/amcheck.c. */
#include "cluster/feature.h"
#include "expr/extension/extension.h"

static const char *const unsupported[] = {"verify_heapam"};
EX_EXTENSION(amcheck, .name = "amcheck", .version = "1.4",
    .comment = "compares indexes with their rows",
    .level = CL_FEATURE_INSPECTION, EX_WITH(unsupported));
