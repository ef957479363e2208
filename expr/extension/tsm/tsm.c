/* tsm_system_rows and tsm_system_time. sql/bind/from_sample.c has their
 * methods. */
#include "cluster/feature.h"
#include "expr/extension/extension.h"

EX_EXTENSION(tsm_system_rows, .name = "tsm_system_rows", .version = "1.0",
    .comment = "TABLESAMPLE method that takes a number of rows",
    .level = CL_FEATURE_BUNDLED_EXTENSIONS);
EX_EXTENSION(tsm_system_time, .name = "tsm_system_time", .version = "1.0",
    .comment = "TABLESAMPLE method that takes a time in milliseconds",
    .level = CL_FEATURE_BUNDLED_EXTENSIONS);
