/* plpgsql. The language is implemented in sql/plpgsql/ and gateway/plpgsql/. */
#include "expr/extension/extension.h"

EX_EXTENSION(plpgsql, .name = "plpgsql", .version = "1.0",
    .comment = "the language of stored functions", .always = true);
