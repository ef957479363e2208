/* pgstattuple. Its functions are in gateway/system/functions/pgstattuple.c. */
#include "cluster/feature.h"
#include "expr/extension/extension.h"

static const char *const unsupported[] = {
    "pg_relpages", "pgstatginindex", "pgstathashindex", "pgstatindex"};
EX_EXTENSION(pgstattuple, .name = "pgstattuple", .version = "1.5",
    .comment = "counts and measures the rows of a table",
    .level = CL_FEATURE_INSPECTION, EX_WITH(unsupported));
