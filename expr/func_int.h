/* What the function bodies of this folder use. Other folders that define
 * functions include func_define.h alone. */
#ifndef EXPR_FUNC_INT_H
#define EXPR_FUNC_INT_H

#include "expr/expr_int.h"
#include "expr/func_define.h"

#endif
