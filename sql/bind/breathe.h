/* Lets other sessions run while the binder walks a very long list. */
#ifndef SQL_BIND_BREATHE_H
#define SQL_BIND_BREATHE_H

#include "sql/bind/bind_int.h"

#define SQL_BREATHE_ITEMS 4096u

/* Call it for item i. It may yield, and fails after a cancel. */
static inline struct err *
sql_bind_breathe(const struct sql_bind *b, uint32_t i)
{
	if ((i + 1) % SQL_BREATHE_ITEMS || !b->env->ex->breathe)
		return NULL;
	return b->env->ex->breathe(b->env->ex->arg, b->arena);
}

#endif
