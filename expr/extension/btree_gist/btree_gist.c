/* btree_gist: scalar columns in gist indexes. */
#include "expr/extension/extension.h"

EX_EXTENSION(btree_gist, .name = "btree_gist", .version = "1.7",
    .comment = "scalar columns in gist indexes");
