/* Overload resolution over any list of candidates: functions, operators,
 * aggregates. */
#ifndef EXPR_RESOLVE_PARTS_H
#define EXPR_RESOLVE_PARTS_H

#include "expr/func.h"

#define EX_CALL_ARGS_MAX 100

struct ex_candidate {
	const void *what;
	uint32_t *types; /* n of them */
};
/* The casts of CREATE CAST, for overload resolution. Zero means none. */
struct ex_user_casts {
	bool (*implicit)(const void *arg, uint32_t from, uint32_t to);
	const void *arg;
};
struct ex_candidates {
	struct arena *arena;
	uint32_t n; /* arguments of the call */
	struct ex_candidate *list;
	uint32_t n_list, cap;
	const void *best;           /* after EX_RESOLVED */
	struct ex_user_casts casts; /* the caller may set it */
};
enum ex_resolution { EX_RESOLVED, EX_NO_MATCH, EX_AMBIGUOUS };

void ex_candidates_init(struct ex_candidates *c, struct arena *a, uint32_t n);
/* Adds a candidate; the caller fills in the n types returned. */
uint32_t *ex_candidate_add(struct ex_candidates *c, const void *what);
/* Exact match first; then what implicit casts reach, most exact matches, most
 * preferred types, the categories of unknown literals, and at last the guess
 * that unknowns are of the one known type. */
enum ex_resolution ex_resolve(struct ex_candidates *c, const uint32_t *types);
bool ex_coerces_implicitly(
    struct ex_user_casts casts, uint32_t from, uint32_t to);
/* As ex_common_type, with the casts of users. */
struct err *ex_common_type_by(struct arena *a, struct ex_user_casts more,
    const uint32_t *types, uint32_t n, const char *context, uint32_t *out);

/* Each adds the functions or aggregates that have the call's name and can be
 * called in its form. ex_collect_funcs takes only positional arguments. */
typedef void ex_collect_fn(
    struct ex_candidates *list, const struct ex_call_form *c);
ex_collect_fn ex_collect_funcs, ex_collect_calls, ex_collect_aggs;
/* Sets list->best, or returns 42883 or 42725. */
struct err *ex_choose_call(
    struct ex_candidates *list, const struct ex_call_form *c);

struct err *ex_call_missing(struct arena *a, const struct ex_call_form *c);

/* Counts the functions and aggregates with this full name and, unless `types`
 * is NULL, these argument types. *id is that of one of them. */
unsigned ex_routine_count(
    const char *name, const uint32_t *types, uint32_t n, uint32_t *id);

#endif
