/* A column of an open time-series table gets its type from its first value, so
 * no user has agreed to the rounding of later ones. */
#ifndef SQL_BIND_MODIFY_EXACT_CAST_H
#define SQL_BIND_MODIFY_EXACT_CAST_H

#include "sql/bind/bind_int.h"

struct sql_exact_column {
	struct str table, name;
	uint32_t type;
	bool in_key;
};

/* Returns NULL if that column of t, which has or gets `type`, may round. */
const struct sql_exact_column *sql_exact_column(struct arena *a,
    const struct cl_table *t, struct str column, uint32_t type);
/* Returns e, for assignment to that column of t, which has or gets `type`. The
 * result fails with 22000 for a value that the cast would change. */
struct expr *sql_require_exact_cast(struct sql_bind *b,
    const struct cl_table *t, struct str column, uint32_t type, struct expr *e);
/* The same for the value of a parameter. c may be NULL. */
struct expr *sql_require_exact_value(
    struct sql_bind *b, const struct sql_exact_column *c, struct expr *e);
/* Returns 22000, for sql_refuse_or_warn, if reading `text` as `stored` has
 * changed its value. c may be NULL. */
struct err *sql_check_exact_text(struct arena *a, const struct ex_env *ex,
    const struct sql_exact_column *c, struct str text, struct val stored);
/* Returns sql_prepared.exact_params. */
const struct sql_exact_column **sql_exact_params(struct sql_bind *b);

static inline const struct sql_exact_column *
sql_exact_param(const struct sql_prepared *p, uint32_t i)
{
	return p->exact_params ? p->exact_params[i] : NULL;
}

#endif
