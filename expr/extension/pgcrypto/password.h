/* The password functions of pgcrypto. */
#ifndef EXPR_EXTENSION_PGCRYPTO_PASSWORD_H
#define EXPR_EXTENSION_PGCRYPTO_PASSWORD_H

#include "expr/func_define.h"

extern const struct ex_funcs ex_funcs_password;

#endif
