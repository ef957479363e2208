#include "gateway/schema/checks.h"

#include "base/mutate.h"
#include "expr/fold.h"
#include "expr/index.h"
#include "gateway/schema/change.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "sql/bind/check.h"
#include "sql/bind/system.h"
#include "sql/exec/constraint/check_proof.h"

const struct cl_check *
gw_checks_find(const struct cl_check *list, uint32_t n, struct str name)
{
	for (uint32_t i = 0; i < n; i++)
		if (str_eq(list[i].name, name))
			return &list[i];
	return NULL;
}

void
gw_checks_remove(
    struct arena *a, const struct cl_check **list, uint32_t *n, struct str name)
{
	struct cl_check *rest = NEW_N(a, struct cl_check, *n + 1);
	uint32_t all = *n;

	*n = 0;
	for (uint32_t i = 0; i < all; i++)
		if (!str_eq((*list)[i].name, name))
			rest[(*n)++] = (*list)[i];
	*list = rest;
}

/* Returns `wish` unless it is 0 or taken; else the lowest free number. */
static uint32_t
free_number(
    struct arena *a, const struct cl_check *list, uint32_t n, uint32_t wish)
{
	bool *taken = NEW_N(a, bool, n + 2);
	uint32_t lowest = 1;

	for (uint32_t i = 0; i < n; i++) {
		if (list[i].number == wish)
			wish = 0;
		if (list[i].number <= n)
			taken[list[i].number] = true;
	}
	while (taken[lowest])
		lowest++;
	return wish ? wish : lowest;
}

void
gw_checks_put(struct arena *a, const struct cl_check **list, uint32_t *n,
    const struct cl_check *check)
{
	struct cl_check *all;
	uint32_t at = 0, number;

	gw_checks_remove(a, list, n, check->name);
	number = free_number(a, *list, *n, check->number);
	all = NEW_N(a, struct cl_check, *n + 1);
	while (at < *n && str_cmp((*list)[at].name, check->name) < 0)
		at++;
	for (uint32_t i = 0; i < *n; i++)
		all[i + (i >= at)] = (*list)[i];
	all[at] = *check;
	all[at].number = number;
	all[at].validated &= !check->unenforced;
	*list = all;
	++*n;
}

struct str
gw_checks_name(struct arena *a, const struct cl_check *list, uint32_t n,
    struct str owner, struct str column, const struct cl_check *check)
{
	const char *label = check->not_null ? GW_NOT_NULL_LABEL : "check";
	struct str name = gw_object_name(a, owner, column, label);

	for (unsigned i = 1; gw_checks_find(list, n, name); i++)
		name = gw_object_name(
		    a, owner, column, arena_printf(a, "%s%u", label, i));
	return name;
}

struct str
gw_not_null_name(
    struct arena *a, const struct sql_env *env, const struct cl_type *t)
{
	struct str name = t->base.name;

	if (env->postgres < 17 || t->form != CL_DOMAIN ||
	    !(t->base.flags & CL_COL_NOT_NULL))
		return STR_NONE;
	if (!name.len)
		name = gw_object_name(a, t->name, STR_NONE, GW_NOT_NULL_LABEL);
	for (unsigned i = 1; gw_checks_find(t->checks, t->n_checks, name); i++)
		name = gw_object_name(a, t->name, STR_NONE,
		    arena_printf(a, GW_NOT_NULL_LABEL "%u", i));
	return name;
}

struct str
gw_not_null_by_oid(struct arena *a, const struct sql_env *env, uint32_t oid)
{
	uint32_t owner, number;
	const struct cl_object *o;

	for (uint32_t at = 0; sql_part_each(oid, &at, &owner, &number);)
		if (!number && (o = cl_find(env->catalog, CL_TYPE, owner)))
			return gw_not_null_name(a, env, &o->u.type);
	return STR_NONE;
}

bool
gw_check_is_portable(const struct cl_check *c, const struct expr *condition)
{
	for (uint32_t i = 0; i < c->condition.n_references; i++)
		if (c->condition.references[i].kind != CL_EXTENSION &&
		    c->condition.references[i].kind != CL_TABLE &&
		    c->condition.references[i].kind != CL_TYPE)
			return false;
	return ex_folds_to_immutable(condition);
}

struct err *
gw_validate_rows(struct gw_stmt *s, struct arena *a, const struct sql_env *env,
    const struct sql_validation *v, bool *violated)
{
	struct gw_pinned_table pin = {.table = v->table->id};
	uint32_t role = s->as_role;
	struct err *e;

	/* A scan alone would miss a write that is in the log but not applied.
	 */
	TRY(gw_await_old_writes(s, a, v->table->id));
	*violated = false;
	if (v->trusts_checks && sql_checks_prove(a, env, v) &&
	    !mutate("checks_prove_nothing"))
		return NULL;
	s->as_role = 0;
	gw_change_pin(s, &pin);
	e = sql_validate_rows(a, env, gw_stmt_source(s, a, env), v, violated);
	gw_change_unpin(s, &pin);
	s->as_role = role;
	return e;
}

struct err *
gw_column_has_nulls(
    struct arena *a, const struct cl_table *t, const struct cl_column *c)
{
	return ERR(a, ERRCODE_NOT_NULL_VIOLATION,
	    "column \"%.*s\" of relation \"%.*s\" contains null values",
	    STR_FMT(c->name), STR_FMT(t->name));
}

struct err *
gw_index_duplicate(
    struct arena *a, const struct cl_index *x, const struct val *vals)
{
	struct buf key;

	buf_init(&key, a);
	ex_entry_text(&key, &ex_env_default, x->entries, vals);
	return err_detail(
	    ERR(a, ERRCODE_UNIQUE_VIOLATION,
		"could not create unique index \"%.*s\"", STR_FMT(x->name)),
	    "%s is duplicated.", buf_cstr(&key));
}
