/* moddatetime: a trigger function, which sql/trigger/builtin.c runs. */
#ifndef EXPR_EXTENSION_MODDATETIME_MODDATETIME_H
#define EXPR_EXTENSION_MODDATETIME_MODDATETIME_H

#include "expr/extension/extension.h"

#define EX_FN_MODDATETIME 2140400u
/* What a trigger stores as its routine. It is below the ids of the catalog. */
#define EX_MODDATETIME_ROUTINE 9990u

#endif
