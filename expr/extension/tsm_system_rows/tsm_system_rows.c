/* tsm_system_rows. sql/bind/from_sample.c has its method of sampling. */
#include "cluster/feature.h"
#include "expr/extension/extension.h"

EX_EXTENSION(tsm_system_rows, .name = "tsm_system_rows", .version = "1.0",
    .comment = "TABLESAMPLE method that takes a number of rows",
    .level = CL_FEATURE_BUNDLED_EXTENSIONS);
