/* match(), match_phrase(), match_prefix(), search(), score() and highlight().
 *
 * Their meaning depends on the catalog and on the query's conditions, so the
 * binder replaces them by the functions of expr/search/search.h:
 *
 *   match(c, q)   search_match(search_compile(fields, q), c)
 *   score()       search_score(weigh(search_compile(fields, q)), c) + ...
 *
 * `weigh` adds the table's statistics. It runs at the gateway, when the
 * statement is planned (search/plan_match.c). */
#ifndef SQL_BIND_MATCH_H
#define SQL_BIND_MATCH_H

#include "sql/bind/bind_int.h"

#define SQL_FN_SEARCH_WEIGH   1710005u
#define SQL_FN_SEARCH_MISSING 1710006u

/* Binds e if it calls one of these functions with arguments that fit; else *out
 * is NULL. `args` are bound. */
struct err *sql_bind_match(struct sql_ectx *c, const struct sql_expr *e,
    struct expr **args, uint32_t n, struct expr **out);

static inline bool
sql_is_call_of(const struct expr *e, uint32_t func)
{
	return e->node == EX_CALL && e->u.func->id == func;
}

/* ---- search/plan_match.c ---- */

struct sql_exec;

/* The body of `weigh`. It may yield. */
struct err *sql_weigh_search(const struct ex_ctx *ctx, const struct val *args,
    uint32_t n, struct val *out);
/* Reports a malformed search query before any row is read. */
struct err *sql_check_searches(struct sql_exec *x);
/* Returns the folded e with each `weigh` of a constant computed. One that fails
 * stays, and fails when it runs. */
struct expr *sql_fold_searches(struct sql_exec *x, struct expr *e);
/* Whether the condition, which may be NULL, has a search in it. */
bool sql_has_search(const struct expr *e);

#endif
