/* CREATE DOMAIN and ALTER DOMAIN.
 *
 * A new constraint takes effect for all writers before the stored values are
 * validated, and is removed again if one of them violates it. A NOT VALID check
 * leaves that *fence* to its validation. */
#include "base/mutate.h"
#include "expr/array/array.h"
#include "expr/range/range.h"
#include "expr/record/record.h"
#include "gateway/commands/create.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/kv/snapshot.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/pending.h"
#include "gateway/txn/temp.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/stored_fields.h"
#include "sql/bind/user_type.h"

/* How many domains may stand on each other. */
#define DEPTH_MAX 32

/* ---- constraints ---- */

static struct err *
no_constraint(struct arena *a, const struct cl_type *t, const char *name)
{
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%s\" of domain \"%.*s\" does not exist", name,
	    STR_FMT(t->name));
}

static struct err *
name_free(struct arena *a, const struct cl_type *t, struct str name)
{
	if (!gw_checks_find(t->checks, t->n_checks, name))
		return NULL;
	return ERR(a, ERRCODE_DUPLICATE_OBJECT,
	    "constraint \"%.*s\" for domain \"%.*s\" already exists",
	    STR_FMT(name), STR_FMT(t->name));
}

/* A name for NOT NULL, as far as the catalog can store it. */
static struct str
storable_name(const struct gw_portal *p, const char *name)
{
	return p->env.postgres >= 17 &&
		       gw_has_level(&p->stmt, CL_FEATURE_NAMED_NOT_NULL)
		   ? str_c(name)
		   : STR_NONE;
}

static struct err *
not_possible(struct arena *a, const struct sql_constraint *c)
{
	static const char *const names[] = {
	    [SQL_CON_PRIMARY_KEY] = "primary key",
	    [SQL_CON_UNIQUE] = "unique",
	    [SQL_CON_FOREIGN_KEY] = "foreign key",
	    [SQL_CON_EXCLUDE] = "exclusion",
	    [SQL_CON_GENERATED] = "generated",
	    [SQL_CON_IDENTITY] = "identity",
	};

	return ERR(a, ERRCODE_SYNTAX_ERROR,
	    "%s constraints not possible for domains", names[c->kind]);
}

static struct err *
define_check(struct gw_portal *p, const struct cl_type *t,
    const struct sql_constraint *c, struct cl_check *out)
{
	struct arena *a = p->arena;
	struct str column;

	if (c->kind != SQL_CON_CHECK)
		return not_possible(a, c);
	if (c->no_inherit)
		return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "check constraints for domains cannot be marked NO "
		    "INHERIT");
	out->name = c->name ? str_c(c->name)
			    : gw_checks_name(a, t->checks, t->n_checks, t->name,
				  STR_NONE, &(struct cl_check){0});
	TRY(name_free(a, t, out->name));
	return sql_check_define(a, &p->env, sql_domain_table(a, &t->base),
	    c->expr, &out->condition, &column);
}

static struct err *
define_default(struct gw_portal *p, const struct cl_type *t,
    const struct sql_expr *e, struct cl_column *base)
{
	struct sql_pinned sequences;
	struct str name = base->name;

	base->default_sql = STR_NONE;
	base->n_default_types = 0;
	base->name = t->name;
	if (e && e->kind != SQL_E_NULL)
		TRY(sql_default_define(p->arena, &p->env, e, base, &sequences));
	base->name = name;
	return NULL;
}

/* ---- CREATE DOMAIN ---- */

/* A domain starts with the default of the one that it stands on. */
static struct err *
define_base(
    struct gw_portal *p, const struct sql_create_type *ct, struct cl_type *t)
{
	const struct cl_catalog *c = p->env.catalog;
	const struct cl_object *o;
	uint32_t depth = 0;

	TRY(gw_declare_column(p, ct->base, &t->base));
	if (gw_check_column_type(p->arena, "", t->base.type))
		return ERR(p->arena, ERRCODE_DATATYPE_MISMATCH,
		    "\"%s\" is not a valid base type for a domain",
		    ex_type_format(p->arena, t->base.type, -1));
	o = sql_type_object(c, t->base.domain);
	if (o && !(t->base.domain & EX_USER_ARRAY)) {
		t->base.default_sql = o->u.type.base.default_sql;
		t->base.default_types = o->u.type.base.default_types;
		t->base.n_default_types = o->u.type.base.n_default_types;
	}
	for (; o; o = sql_type_object(c, o->u.type.base.domain))
		if (++depth == DEPTH_MAX)
			return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "domains can be nested at most %d levels deep",
			    DEPTH_MAX);
	t->exact = sql_creates_exact_types(p->arena, &p->env);
	return gw_declare_collation(p, ct->collation, &t->base);
}

struct err *
gw_define_domain(
    struct gw_portal *p, const struct sql_create_type *ct, struct cl_type *t)
{
	bool null = false, has_default = false;

	t->form = CL_DOMAIN;
	TRY(define_base(p, ct, t));
	for (uint32_t i = 0; i < ct->constraints.n; i++) {
		const struct sql_constraint *c = &ct->constraints.items[i];
		struct cl_check check = {.validated = true};

		if (c->kind == SQL_CON_NULL) {
			null = true;
		} else if (c->kind == SQL_CON_NOT_NULL) {
			t->base.flags |= CL_COL_NOT_NULL;
			t->base.name = storable_name(p, c->name);
		} else if (c->kind != SQL_CON_DEFAULT) {
			TRY(define_check(p, t, c, &check));
			gw_checks_put(
			    p->arena, &t->checks, &t->n_checks, &check);
		} else if (has_default) {
			return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			    "multiple default expressions");
		} else {
			has_default = true;
			TRY(define_default(p, t, c->expr, &t->base));
		}
		if (null && t->base.flags & CL_COL_NOT_NULL)
			return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
			    "conflicting NULL/NOT NULL constraints");
	}
	return NULL;
}

/* ---- ALTER DOMAIN: changes of the catalog ---- */

struct edit {
	enum sql_type_action action;
	struct cl_column base; /* with the new default */
	struct cl_check check; /* the one that is added, or only its name */
	struct str new_name;   /* of a check, or of NOT NULL */
	bool not_valid;
	bool fences;      /* VALIDATE only stops the earlier writers */
	bool of_not_null; /* RENAME CONSTRAINT */
};

static struct err *
edit_check(struct arena *a, struct cl_type *t, const struct edit *x)
{
	const struct cl_check *old =
	    gw_checks_find(t->checks, t->n_checks, x->check.name);
	struct cl_check check;

	if (!old && x->action == SQL_DOMAIN_RENAME_CONSTRAINT)
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "constraint \"%.*s\" for domain %.*s does not exist",
		    STR_FMT(x->check.name), STR_FMT(t->name));
	if (!old)
		return no_constraint(a, t, arena_cstr(a, x->check.name));
	check = *old;
	if (x->action == SQL_DOMAIN_RENAME_CONSTRAINT) {
		TRY(name_free(a, t, x->new_name));
		check.name = x->new_name;
	}
	check.unfenced &= !x->fences;
	check.validated |=
	    x->action == SQL_DOMAIN_VALIDATE && !x->fences && !check.unfenced;
	gw_checks_remove(a, &t->checks, &t->n_checks, x->check.name);
	if (x->action != SQL_DOMAIN_DROP_CONSTRAINT)
		gw_checks_put(a, &t->checks, &t->n_checks, &check);
	return NULL;
}

static struct err *
edit_domain(struct arena *a, struct cl_type *t, void *arg)
{
	const struct edit *x = arg;

	switch (x->action) {
	case SQL_DOMAIN_DEFAULT:
		t->base.default_sql = x->base.default_sql;
		t->base.default_types = x->base.default_types;
		t->base.n_default_types = x->base.n_default_types;
		return NULL;
	case SQL_DOMAIN_SET_NOT_NULL:
		t->base.flags |= CL_COL_NOT_NULL;
		t->base.name = x->new_name;
		return name_free(a, t, x->new_name);
	case SQL_DOMAIN_DROP_NOT_NULL:
		t->base.name = STR_NONE;
		t->base.flags &= ~CL_COL_NOT_NULL;
		return NULL;
	case SQL_DOMAIN_ADD_CONSTRAINT:
		TRY(name_free(a, t, x->check.name));
		gw_checks_put(a, &t->checks, &t->n_checks, &x->check);
		return NULL;
	default:
		if (!x->of_not_null)
			return edit_check(a, t, x);
		t->base.name = x->new_name;
		return name_free(a, t, x->new_name);
	}
}

static struct err *
change(struct gw_stmt *s, struct arena *a, uint32_t id, struct edit x)
{
	const struct gw_type_change c = {.id = id,
	    .edit = edit_domain,
	    .arg = &x,
	    .not_valid = x.not_valid || x.fences,
	    .tables =
		x.action == SQL_DOMAIN_SET_NOT_NULL || x.fences ||
		(x.action == SQL_DOMAIN_ADD_CONSTRAINT && !x.check.unfenced)};

	return gw_ddl_alter_type(s, a, &c);
}

/* ---- ALTER DOMAIN: stored values ---- */

static struct err *
violation(struct arena *a, const struct sql_validation *v)
{
	if (!v->condition)
		return ERR(a, ERRCODE_NOT_NULL_VIOLATION,
		    "column \"%.*s\" of table \"%.*s\" contains null values",
		    STR_FMT(v->column->name), STR_FMT(v->table->name));
	return ERR(a, ERRCODE_CHECK_VIOLATION,
	    "column \"%.*s\" of table \"%.*s\" contains values that violate "
	    "the "
	    "new constraint",
	    STR_FMT(v->column->name), STR_FMT(v->table->name));
}

/* The search for a domain's values in a column of arrays, records or ranges. */
struct search {
	const struct cl_catalog *catalog;
	uint32_t domain;
	const struct sql_validation *what;
	struct ex_ctx ctx;
};

/* The domain of an array's elements, or 0. */
static uint32_t
element_domain(const struct cl_catalog *c, uint32_t oid)
{
	const struct cl_object *o;

	while (!(oid & EX_USER_ARRAY) && (o = sql_type_object(c, oid)))
		oid = o->u.type.base.domain;
	return oid & ~EX_USER_ARRAY;
}

/* `declared` is the value's domain, or 0. The recursion is bounded by the
 * nesting limit of values. */
static struct err *
test_value(struct search *x, uint32_t declared, struct val v)
{
	const struct cl_object *type = sql_type_object(x->catalog, v.type);
	bool violated = false;

	if (gw_column_has_domain(x->catalog,
		&(struct cl_column){.domain = declared}, x->domain)) {
		struct ex_ctx ctx = x->ctx;

		ctx.row = &v;
		TRY(sql_check_test(&ctx, x->what->condition, &violated));
	}
	if (violated || v.null)
		return violated ? violation(x->ctx.arena, x->what) : NULL;
	if (ex_type_elem(v.type)) {
		struct ex_array array = ex_array_open(v);

		while (ex_array_next(&array, &v))
			TRY(test_value(
			    x, element_domain(x->catalog, declared), v));
	} else if (ex_type_is_record(v.type)) {
		uint32_t n;
		const struct val *fields =
		    ex_record_values(x->ctx.arena, v, &n);
		const struct cl_column *c;

		for (uint32_t i = 0;
		     i < n && (c = sql_field_column(x->catalog, v.type, i));
		     i++)
			TRY(test_value(x, c->domain, fields[i]));
	} else if (type && type->u.type.form == CL_RANGE) {
		struct ex_spans s = ex_spans_of(x->ctx.arena, v);

		for (uint32_t i = 0; i < 2 * s.n; i++) {
			v = i % 2 ? s.p[i / 2].upper.v : s.p[i / 2].lower.v;
			if (!v.null)
				TRY(test_value(x, type->u.type.base.domain, v));
		}
	}
	return NULL;
}

static struct err *
search_ev(void *arg, const struct ex_ctx *row)
{
	struct search *x = arg;

	x->ctx = *row;
	return test_value(x, x->what->column->domain, row->row[0]);
}

static bool
may_hold_domains(const struct cl_catalog *c, const struct cl_column *column)
{
	return element_domain(c, column->domain) ||
	       (sql_type_object(c, column->type) &&
		   ex_type_kind(column->type) != EX_KIND_ENUM);
}

static struct err *
validate_table(struct gw_stmt *s, struct arena *a, const struct sql_env *env,
    uint32_t domain, bool inside, struct sql_validation *v)
{
	for (uint32_t i = 0; i < v->table->n_columns; i++) {
		struct search x = {env->catalog, domain, .what = v};
		struct sql_validation scan;
		bool violated;

		v->column = &v->table->columns[i];
		scan = *v;
		if (!gw_column_has_domain(env->catalog, v->column, domain)) {
			if (!inside || !sql_column_visible(v->column) ||
			    !may_hold_domains(env->catalog, v->column))
				continue;
			scan.visit = search_ev;
			scan.arg = &x;
		}
		TRY(gw_validate_rows(s, a, env, &scan, &violated));
		if (violated)
			return violation(a, v);
	}
	return NULL;
}

/* Lists the tables that use the domain, or a type that is built on it. */
static uint32_t
tables_using(struct arena *a, const struct cl_catalog *c, uint32_t id,
    const struct cl_object ***out)
{
	const struct cl_object *domain = cl_find(c, CL_TYPE, id);
	struct gw_depend_walk *w = domain ? gw_depend_walk(a, c, domain) : NULL;
	const struct gw_dependency *d;
	uint32_t n = 0, cap = 0;

	*out = NULL;
	while (w && (d = gw_depend_next(w))) {
		if (d->object->kind == CL_TYPE || d->type)
			gw_depend_follow(w, d->object);
		if (d->object->kind != CL_TABLE || !d->type)
			continue;
		*out = arena_more(a, *out, n, &cap, sizeof(struct cl_object *));
		(*out)[n++] = d->object;
	}
	return gw_sort_objects(*out, n);
}

/* Writers do not test a value that they only move to another row or table, so
 * such a value could evade scans of the newest rows. */
static struct err *
take_snapshot(struct gw_stmt *s, struct arena *a,
    const struct cl_object **tables, uint32_t n)
{
	s->snapshot = NULL;
	if (!n || gw_pending_in_block(s) || !gw_snapshots_possible(s->worker))
		return NULL;
	for (uint32_t i = 0; i < n; i++)
		TRY(gw_await_old_writes(s, a, tables[i]->id));
	s->consistency = CL_QUORUM;
	s->snapshot = gw_snapshot_new(a, s->worker);
	return gw_snapshot_take(s->snapshot, s, a, 0);
}

/* Tests all stored values against a check, or (NULL) against NOT NULL. */
static struct err *
validate(struct gw_portal *p, const struct cl_type *t, const struct cl_check *c)
{
	struct cl_catalog *now = cl_catalog_ref(gw_temp_newest(&p->stmt));
	struct sql_env env = p->env;
	struct gw_stmt *s = arena_dup(p->arena, &p->stmt, sizeof *s);
	struct expr *condition = NULL;
	const struct cl_object **tables;
	uint32_t n = tables_using(p->arena, now, t->id, &tables);
	/* Only a check that was added as NOT VALID can have such values. */
	bool inside = c && !c->validated &&
		      gw_checks_find(t->checks, t->n_checks, c->name);

	cl_catalog_keep(now, p->arena);
	env.catalog = now;
	if (c)
		TRY(sql_check_bind(p->arena, &env,
		    sql_domain_table(p->arena, &t->base), c, &condition));
	TRY(take_snapshot(s, p->arena, tables, n));
	for (uint32_t i = 0; i < n; i++) {
		struct sql_validation v = {.table = &tables[i]->u.table,
		    .condition = condition,
		    .in_snapshot = s->snapshot != NULL};

		TRY(validate_table(s, p->arena, &env, t->id, inside, &v));
		gw_stmt_progress(&p->stmt);
	}
	return NULL;
}

static struct err *
take_back(struct gw_portal *p, uint32_t id, struct edit undo, struct err *cause)
{
	struct gw_cleanup cleanup;
	struct err *e;

	p->spent = true;
	gw_cleanup_begin(p, &cleanup);
	e = change(&cleanup.stmt, p->arena, id, undo);
	gw_cleanup_end(&cleanup);
	if (!e)
		return cause;
	return err_hint(cause,
	    "The constraint may still be in force, since removing it failed: "
	    "%s.",
	    e->message);
}

static struct err *
set_not_null(struct gw_portal *p, const struct cl_type *t, struct edit x)
{
	struct err *e;

	if (t->base.flags & CL_COL_NOT_NULL)
		return NULL;
	TRY(change(&p->stmt, p->arena, t->id, x));
	e = validate(p, t, NULL);
	x.action = SQL_DOMAIN_DROP_NOT_NULL;
	return e ? take_back(p, t->id, x, e) : NULL;
}

static struct err *
validate_check(
    struct gw_portal *p, const struct cl_type *t, const struct cl_check *check)
{
	struct edit x = {.action = SQL_DOMAIN_VALIDATE,
	    .check = *check,
	    .fences = check->unfenced};

	if (x.fences && !mutate("domain_check_unfenced"))
		TRY(change(&p->stmt, p->arena, t->id, x));
	x.fences = false;
	TRY(validate(p, t, check));
	return change(&p->stmt, p->arena, t->id, x);
}

static struct err *
add_check(struct gw_portal *p, const struct cl_type *t,
    const struct sql_constraint *c)
{
	struct edit x = {
	    .action = SQL_DOMAIN_ADD_CONSTRAINT, .not_valid = c->not_valid};
	struct err *e;

	TRY(define_check(p, t, c, &x.check));
	/* A program of 0.5.0 does not expect VALIDATE to wait instead. */
	x.check.unfenced = c->not_valid &&
			   gw_has_level(&p->stmt, CL_FEATURE_UNFENCED_CHECKS) &&
			   !sql_written_for(p->arena, &p->env, SQL_RELEASE_11);
	TRY(change(&p->stmt, p->arena, t->id, x));
	e = c->not_valid ? NULL : validate_check(p, t, &x.check);
	x.action = SQL_DOMAIN_DROP_CONSTRAINT;
	return e ? take_back(p, t->id, x, e) : NULL;
}

struct err *
gw_alter_domain(struct gw_portal *p, const struct sql_alter_type *at,
    const struct cl_type *t)
{
	struct edit x = {.action = at->action,
	    .base = t->base,
	    .check.name = str_c(at->label)};
	const struct cl_check *old =
	    gw_checks_find(t->checks, t->n_checks, x.check.name);
	struct str not_null = gw_not_null_name(p->arena, &p->env, t);

	switch (at->action) {
	case SQL_DOMAIN_DEFAULT:
		TRY(define_default(p, t, at->expr, &x.base));
		break;
	case SQL_DOMAIN_SET_NOT_NULL:
		x.new_name = storable_name(p, at->label);
		return set_not_null(p, t, x);
	case SQL_DOMAIN_ADD_CONSTRAINT:
		return add_check(p, t, at->constraint);
	case SQL_DOMAIN_VALIDATE:
		/* The rows that the block has written count, too. */
		if (old)
			TRY(gw_stmt_settle(&p->stmt, p->arena));
		return old ? validate_check(p, t, old)
			   : no_constraint(p->arena, t, at->label);
	case SQL_DOMAIN_DROP_CONSTRAINT:
		if (not_null.len && str_eq(not_null, x.check.name))
			x.action = SQL_DOMAIN_DROP_NOT_NULL;
		if (old || !at->if_exists || x.action != at->action)
			break;
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION, "%s, skipping",
		    no_constraint(p->arena, t, at->label)->message);
		return NULL;
	case SQL_DOMAIN_RENAME_CONSTRAINT:
		x.check.name = str_c(at->other);
		x.new_name = str_c(at->label);
		x.of_not_null = not_null.len && str_eq(not_null, x.check.name);
		if (x.of_not_null)
			TRY(gw_need(
			    p->stmt.worker, p->arena, GW_NEED_NOT_NULL_NAME));
		break;
	default:
		break;
	}
	return change(&p->stmt, p->arena, t->id, x);
}
