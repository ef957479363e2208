/* Statements from tree to cursor: binding, result columns, running. */
#include "cluster/oid.h"
#include "sql/access/need.h"
#include "sql/bind/domain_input.h"
#include "sql/bind/locale.h"
#include "sql/bind/match.h"
#include "sql/bind/modify/carried.h"
#include "sql/bind/modify/exact_cast.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/simplified_type.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/prediction.h"
#include "sql/explain/explain.h"
#include "sql/plan/leaves.h"
#include "sql/plan/point.h"
#include "sql/plan/session_use.h"
#include "sql/plan/xmin_order.h"
#include "sql/products.h"
#include "sql/rewrite/catalog_update.h"
#include "sql/routine/call.h"
#include "sql/routine/effects.h"
#include "sql/routine/resolve.h"
#include "sql/system_time.h"
#include "sql/trigger/fire.h"

/* ---- prepare ---- */

static struct err *
bind_plan(struct sql_bind *b, const struct sql_stmt *s,
    const struct sql_product *product, struct sql_plan *p)
{
	p->kind = s->kind;
	b->top_with = sql_top_with(s);
	if (product)
		return sql_bind_product(b, product, p);
	return s->kind == SQL_STMT_SELECT
		   ? sql_bind_select(b, NULL, s->u.select, &p->query)
		   : sql_bind_change(b, s, NULL, &p->change);
}

static bool
is_query(const struct sql_stmt *s)
{
	return s->kind <= SQL_STMT_MERGE;
}

static struct err *
explain_format(struct arena *a, const struct sql_option *o)
{
	const char *format;

	TRY(sql_option_text(a, o, &format));
	if (str_ieq(str_c(format), STR("text")) ||
	    str_ieq(str_c(format), STR("json")))
		return NULL;
	if (str_ieq(str_c(format), STR("xml")) ||
	    str_ieq(str_c(format), STR("yaml")))
		return sql_unsupported_at(a, o->position,
		    "formats of EXPLAIN other than text and JSON");
	return err_at(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			  "unrecognized value for EXPLAIN option \"format\": "
			  "\"%s\"",
			  format),
	    o->position);
}

static struct err *
explain_options(struct arena *a, const struct sql_options *o,
    struct sql_plan *p, bool *generic)
{
	static const char *const known[] = {"analyze", "verbose", "costs",
	    "buffers", "settings", "generic_plan", "timing", "summary", "wal",
	    "memory", NULL};
	bool has_summary = false;
	const char *serialize;

	p->costs = p->timing = true;
	for (uint32_t i = 0; i < o->n; i++) {
		const struct sql_option *x = &o->items[i];
		int k = 0;
		bool on;

		if (strcmp(x->name, "format") == 0) {
			TRY(explain_format(a, x));
			continue;
		}
		if (strcmp(x->name, "serialize") == 0)
			continue;
		while (known[k] && strcmp(known[k], x->name) != 0)
			k++;
		if (!known[k])
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"unrecognized EXPLAIN option \"%s\"", x->name),
			    x->position);
		TRY(sql_option_bool(a, x, &on));
		has_summary |= strcmp(x->name, "summary") == 0;
		if (k == 0)
			p->analyze = on;
		else if (k == 1)
			p->verbose = on;
		else if (k == 2)
			p->costs = on;
		else if (strcmp(x->name, "timing") == 0)
			p->timing = on;
		else if (strcmp(x->name, "summary") == 0)
			p->summary = on;
		else if (strcmp(x->name, "generic_plan") == 0)
			*generic = on;
	}
	p->timing &= p->analyze;
	if (!has_summary)
		p->summary = p->analyze;
	TRY(sql_explain_serialize(a, o, &serialize));
	if (serialize && !p->analyze)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "EXPLAIN option SERIALIZE requires ANALYZE");
	return NULL;
}

static struct sql_column_out
text_column(const char *name)
{
	return (struct sql_column_out){
	    .name = name, .type = EX_TEXT, .typmod = -1};
}

static void
set_columns(struct arena *a, struct sql_prepared *p, const struct sql_out *outs,
    uint32_t n)
{
	p->n_columns = n;
	p->columns = NEW_N(a, struct sql_column_out, n + 1);
	for (uint32_t i = 0; i < n; i++)
		p->columns[i] = (struct sql_column_out){
		    .name = outs[i].name,
		    .type = outs[i].expr->type,
		    .typmod = outs[i].expr->typmod,
		    .table = outs[i].table,
		    .attnum = outs[i].attnum,
		    .domain = outs[i].expr->domain,
		};
}

static void
describe_plan(struct arena *a, struct sql_prepared *p)
{
	const struct sql_plan *plan = p->plan;

	p->returns_rows =
	    plan->explain || plan->query || plan->change->n_returning > 0;
	if (plan->explain) {
		p->n_columns = 1;
		p->columns = NEW(a, struct sql_column_out);
		p->columns[0] = text_column("QUERY PLAN");
		p->columns[0].type = sql_explain_type(a, p->stmt);
	} else if (plan->query) {
		set_columns(a, p, plan->query->outs, plan->query->n_visible);
	} else {
		set_columns(
		    a, p, plan->change->returning, plan->change->n_returning);
	}
}

static void
init_params(struct sql_bind *b, uint32_t n_stmt, const uint32_t *given,
    uint32_t n_given)
{
	b->n_params = n_stmt > n_given ? n_stmt : n_given;
	b->params = NEW_N(b->arena, struct sql_param, b->n_params + 1);
	for (uint32_t i = 0; i < n_given; i++) {
		struct sql_declared t =
		    sql_type_declared(b->env->catalog, given[i]);

		b->params[i].type = t.type == EX_UNKNOWN ? 0 : t.type;
		b->params[i].domain = t.domain;
	}
}

static struct err *
check_given(struct arena *a, const struct cl_catalog *c, const uint32_t *given,
    uint32_t n)
{
	for (uint32_t i = 0; i < n; i++)
		if (given[i] && !ex_type(sql_type_declared(c, given[i]).type))
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "parameter $%u has type OID %u, which is not "
			    "supported",
			    i + 1, given[i]);
	return NULL;
}

static void
note_effects(const struct sql_bind *b, const struct sql_stmt *inner,
    struct sql_prepared *p)
{
	p->plan->calls_routines = b->calls_routines;
	p->plan->has_side_effects = b->has_side_effects;
	p->writes = p->plan->change || p->plan->writing_ctes;
	p->indivisible = p->plan->writing_ctes || inner->kind == SQL_STMT_MERGE;
	/* A row that changes its partition is deleted and inserted. */
	p->indivisible |= inner->kind == SQL_STMT_UPDATE &&
			  p->plan->change->table->partitioning.strategy;
	p->locks = b->locks != NULL;
	p->calls_volatile = b->calls_volatile;
	p->has_side_effects = b->has_side_effects;
	p->calls_routines |= b->calls_routines || sql_calls_indirectly(b);
	if (p->writes)
		p->verb =
		    inner->kind == SQL_STMT_INSERT ? "INSERT" : sql_tag(inner);
	else if (p->locks)
		p->verb = arena_printf(b->arena, "SELECT %s", b->locks);
}

static void
note_call_effects(const struct sql_bind *b, struct sql_prepared *p)
{
	struct sql_plan *plan = p->plan;

	plan->effects = b->effects;
	if (p->calls_routines)
		plan->effects |=
		    sql_routine_effects(b->arena, b->env, b->needs);
	if (sql_parts_share_sequence(b->arena, plan))
		plan->effects |= SQL_USES_SEQUENCE_STATE;
	plan->effects &= ~(unsigned)SQL_ROUTINE_DRAWS;
	if (p->triggers_run_sql)
		plan->effects =
		    sql_when_effects(b->arena, b->env, b->needs, plan->effects);
	if (p->triggers_run_sql && sql_reads_settings(plan) &&
	    sql_triggers_set_config(b->arena, b->env, b->needs))
		plan->effects |= SQL_OTHERS_SET_CONFIG;
	plan->settings_vary = plan->effects & SQL_SETS_CONFIG ||
			      b->calls_routines || p->triggers_run_sql;
}

/* EXPLAIN without ANALYZE has no effects itself. Its plan gets them all the
 * same, since they decide which conditions can select keys. */
static void
note_all_effects(const struct sql_bind *b, const struct sql_stmt *inner,
    struct sql_prepared *p)
{
	struct sql_prepared explained = *p;

	if (p->plan->explain && !p->plan->analyze)
		p = &explained;
	note_effects(b, inner, p);
	sql_note_triggers(b->arena, b->env, p);
	note_call_effects(b, p);
}

/* Rewriting replaces expressions without regard to their collations. */
static void
note_collations(struct arena *a, const struct sql_out *outs, uint32_t n,
    struct sql_prepared *p)
{
	p->collations = NEW_N(a, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++)
		p->collations[i] = sql_collation_pack(
		    outs[i].expr->type, outs[i].expr->collation);
}

/* PostgreSQL refuses such a column, but every release has created it. */
static void
warn_of_conflicts(struct sql_bind *b, const struct sql_query *q)
{
	for (uint32_t i = 0; b->env->notice && i < q->n_visible; i++) {
		struct ex_collation c = q->outs[i].expr->collation;
		struct err *w;

		if (!c.rival)
			continue;
		w = ERR(b->arena, ERRCODE_INDETERMINATE_COLLATION,
		    "column \"%s\" has conflicting collations, and gets \"%s\"",
		    q->outs[i].name,
		    sql_collation_label(b->arena, b->env->catalog, c.id));
		w->severity = ERR_WARNING;
		b->env->notice(b->env->notice_arg,
		    err_hint(w, "Choose one with a COLLATE clause."));
	}
}

/* Whether the query's columns become those of a new table or view. */
static bool
defines_columns(const struct sql_bind *b)
{
	const struct sql_stored_names *s = b->env->stored;

	return b->env->for_table ||
	       (s && s->recording && !sql_mixes_domains(b));
}

/* Rewriting can bring back a domain or a modifier that a cast has removed.
 * `written` has the columns from before it. */
static void
restore_types(struct sql_prepared *p, const struct sql_column_out *written,
    const int32_t *typmods)
{
	for (uint32_t i = 0; i < p->n_columns; i++) {
		if (typmods)
			p->columns[i].typmod = typmods[i];
		else if (p->columns[i].domain != written[i].domain)
			p->columns[i].typmod = written[i].typmod;
		p->columns[i].domain = written[i].domain;
	}
}

static void
describe_params(struct sql_bind *b, struct sql_prepared *p)
{
	p->n_params = b->n_params;
	p->params = NEW_N(b->arena, uint32_t, b->n_params + 1);
	for (uint32_t i = 0; i < b->n_params; i++)
		p->params[i] = b->params[i].type;
	p->param_domains = sql_param_domains(b);
	p->exact_params = sql_exact_params(b);
}

/* Prepares the statement, or that product of it unless `product` is NULL. */
static struct err *
prepare_one(struct sql_bind *b, const struct sql_stmt *inner,
    const struct sql_product *product, struct sql_prepared *p)
{
	const struct sql_column_out *written = NULL;
	const int32_t *typmods = NULL;

	TRY(bind_plan(b, inner, product, p->plan));
	TRY(sql_params_settle(b));
	if (p->plan->query)
		note_collations(b->arena, p->plan->query->outs,
		    p->plan->query->n_visible, p);
	else if (p->plan->change && p->plan->change->n_returning)
		note_collations(b->arena, p->plan->change->returning,
		    p->plan->change->n_returning, p);
	if (defines_columns(b) && p->plan->query && !p->plan->explain) {
		describe_plan(b->arena, p);
		written = p->columns;
		if (b->env->for_table) {
			typmods = sql_table_typmods(b, p->plan->query);
			warn_of_conflicts(b, p->plan->query);
		}
	}
	TRY(sql_check_xmin_order(b, p->plan));
	TRY(sql_rewrite_queries(b));
	sql_finish_changes(b, p->plan);
	if (b->env->for_cursor && p->plan->query)
		sql_add_row_keys(b, p);
	describe_params(b, p);
	p->plan->n_params = b->n_params;
	p->plan->nested = b->nest.found;
	p->plan->needs = p->needs = b->needs;
	p->plan->bad_constant = b->bad_constant;
	p->n_new = b->n_new;
	p->new_columns = b->new_columns;
	note_all_effects(b, product ? product->stmt : inner, p);
	describe_plan(b->arena, p);
	if (written)
		restore_types(p, written, typmods);
	p->plan->points = sql_find_points(b->arena, p);
	sql_note_kept_columns(b->env->catalog, p);
	return NULL;
}

/* The statement as it is written gives the parameters their types. */
static struct err *
prepare_products(struct sql_bind *b, const struct sql_stmt *inner,
    const struct sql_products *all, struct sql_prepared *p)
{
	struct sql_prepared *items =
	    NEW_N(b->arena, struct sql_prepared, all->n + 1);
	struct sql_change *written;

	TRY(sql_bind_unapplied(b, inner, &written));
	TRY(sql_params_settle(b));
	for (uint32_t i = 0; i < all->n; i++) {
		struct sql_bind own = {.arena = b->arena,
		    .env = b->env,
		    .n_params = b->n_params,
		    .params = b->params};

		items[i] = *p;
		items[i].plan = arena_dup(b->arena, p->plan, sizeof *p->plan);
		TRY(prepare_one(&own, inner, &all->items[i], &items[i]));
		TRY(arena_check(b->arena));
	}
	describe_params(b, p);
	p->plan->kind = inner->kind;
	sql_combine_products(b->arena, b->env, all, items, written->need, p);
	if (p->plan->explain)
		describe_plan(b->arena, p);
	return NULL;
}

/* The query is the only product of a change to a system view. */
static struct err *
prepare_replaced(struct sql_bind *b, const struct sql_stmt *inner,
    const struct sql_stmt *query, struct sql_prepared *p)
{
	struct sql_product product = {.stmt = query};
	struct sql_prepared *item = arena_dup(b->arena, p, sizeof *p);

	item->plan = arena_dup(b->arena, p->plan, sizeof *p->plan);
	TRY(prepare_one(b, query, NULL, item));
	describe_params(b, p);
	p->plan->kind = inner->kind;
	sql_combine_products(b->arena, b->env,
	    &(struct sql_products){.items = &product, .n = 1}, item, NULL, p);
	if (p->plan->explain)
		describe_plan(b->arena, p);
	return NULL;
}

static struct err *
prepare_query(
    struct sql_bind *b, const struct sql_stmt *inner, struct sql_prepared *p)
{
	const struct sql_stmt *query;
	struct sql_products all;

	TRY(sql_settings_update(b->arena, b->env, inner, &query));
	if (query)
		return prepare_replaced(b, inner, query, p);
	TRY(sql_apply_rules(b, inner, &all));
	if (!all.rewritten)
		return prepare_one(b, inner, NULL, p);
	return all.n == 1 && !all.items->rule
		   ? prepare_one(b, inner, all.items, p)
		   : prepare_products(b, inner, &all, p);
}

static void
make_generic(struct sql_prepared *p)
{
	const struct sql_prepared_products *products = p->plan->products;

	p->plan->generic = true;
	p->plan->nested.n_slots += p->n_params;
	p->plan->n_params = p->n_params = 0;
	for (uint32_t i = 0; products && i < products->n; i++)
		make_generic(&products->items[i]);
}

/* With GENERIC_PLAN, parameters without values become slots. EXPLAIN plans
 * those as unknown values, like the references to an outer query. */
static struct err *
prepare_explain(
    struct sql_bind *b, const struct sql_stmt *stmt, struct sql_prepared *p)
{
	bool generic = false;

	p->plan->explain = true;
	TRY(explain_options(
	    b->arena, &stmt->u.explain.options, p->plan, &generic));
	if (!generic || stmt->n_params <= b->n_params)
		return prepare_query(b, stmt->u.explain.stmt, p);
	if (p->plan->analyze)
		return ERR(b->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "EXPLAIN options ANALYZE and GENERIC_PLAN cannot be used "
		    "together");
	if (b->n_params || b->env->body)
		return ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "GENERIC_PLAN is not supported if only some parameters "
		    "have values");
	init_params(b, stmt->n_params, NULL, 0);
	TRY(prepare_query(b, stmt->u.explain.stmt, p));
	make_generic(p);
	return NULL;
}

/* ---- utilities ---- */

static void
utility_columns(struct arena *a, struct sql_prepared *p,
    const struct sql_column_out *columns, uint32_t n)
{
	p->columns = arena_dup(a, columns, n * sizeof *columns);
	p->n_columns = n;
	p->returns_rows = true;
}

#define TEXT(n)                                                                \
	{                                                                      \
		.name = (n), .type = EX_TEXT, .typmod = -1                     \
	}
#define TYPED(n, t)                                                            \
	{                                                                      \
		.name = (n), .type = (t), .typmod = -1                         \
	}
#define COUNT(array) (uint32_t)(sizeof(array) / sizeof *(array))

static const struct sql_column_out show_all[] = {
    TEXT("name"), TEXT("setting"), TEXT("description")};
static const struct sql_column_out show_tables[] = {TEXT("name"),
    TEXT("schema"), TEXT("primary_key"), TYPED("replication", EX_INT4),
    TEXT("nodes"), TEXT("distribute_by"), TEXT("copies"),
    TYPED("rows", EX_INT8), TYPED("bytes", EX_INT8),
    TYPED("transition", EX_BOOL), TEXT("kind"), TEXT("series_key"),
    TEXT("retention")};
static const struct sql_column_out show_indexes[] = {
    TEXT("name"), TEXT("table"), TEXT("columns"), TYPED("unique", EX_BOOL)};
static const struct sql_column_out show_cluster[] = {TYPED("id", EX_INT4),
    TEXT("alias"), TEXT("address"), TEXT("zone"), TEXT("state"),
    TYPED("level", EX_INT4)};
static const struct sql_column_out show_databases[] = {
    TEXT("name"), TEXT("owner")};
static const struct sql_column_out describe[] = {TEXT("column"), TEXT("type"),
    TYPED("nullable", EX_BOOL), TEXT("default"), TEXT("key")};

static void
list_columns(struct arena *a, enum sql_show_list list, struct sql_prepared *p)
{
	switch (list) {
	case SQL_SHOW_TABLES:
		utility_columns(a, p, show_tables, COUNT(show_tables));
		break;
	case SQL_SHOW_INDEXES:
		utility_columns(a, p, show_indexes, COUNT(show_indexes));
		break;
	case SQL_SHOW_CLUSTER:
		utility_columns(a, p, show_cluster, COUNT(show_cluster));
		break;
	case SQL_SHOW_DATABASES:
		utility_columns(a, p, show_databases, COUNT(show_databases));
		break;
	}
}

static void
describe_utility(
    struct arena *a, const struct sql_stmt *s, struct sql_prepared *p)
{
	struct sql_column_out one;

	switch (s->kind) {
	case SQL_STMT_SHOW:
		if (strcmp(s->u.show.name, "all") == 0) {
			utility_columns(a, p, show_all, COUNT(show_all));
			break;
		}
		one = text_column(s->u.show.name);
		utility_columns(a, p, &one, 1);
		break;
	case SQL_STMT_SHOW_LIST:
		list_columns(a, s->u.show_list, p);
		break;
	case SQL_STMT_DESCRIBE:
		utility_columns(a, p, describe, COUNT(describe));
		break;
	default:
		break;
	}
}

/* The query is planned when it runs; its parameters have types before. */
static struct err *
cursor_params(struct sql_bind *b, const struct sql_select *query)
{
	struct sql_query *q;

	b->top_with = query->with;
	TRY(sql_bind_select(b, NULL, query, &q));
	return sql_params_settle(b);
}

/* The SELECT of CREATE TABLE AS; NULL for any other statement. */
static const struct sql_select *
table_query(const struct sql_stmt *s)
{
	const struct sql_table_as *as =
	    s->kind == SQL_STMT_CREATE_TABLE ? s->u.create_table->as : NULL;

	return as && as->query->kind == SQL_STMT_SELECT ? as->query->u.select
							: NULL;
}

/* Does $1 in it stand for what a client sends with it? PREPARE has its own. */
static bool
takes_params(const struct sql_stmt *s)
{
	return is_query(s) || s->kind == SQL_STMT_EXPLAIN || table_query(s) ||
	       s->kind == SQL_STMT_TRANSACTION || s->kind == SQL_STMT_DECLARE ||
	       s->kind == SQL_STMT_CALL || s->as_of;
}

/* CALL returns one row if the procedure has output arguments. */
static struct err *
prepare_call(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_prepared *p)
{
	const struct sql_callable *f;

	TRY(sql_bind_procedure(b, s->u.call, &p->call));
	f = sql_callable_of(p->call);
	p->needs = b->needs;
	p->columns =
	    NEW_N(b->arena, struct sql_column_out, f->routine->n_args + 1);
	for (uint32_t i = 0; i < f->routine->n_args; i++) {
		const struct cl_routine_arg *arg = &f->routine->args[i];
		uint32_t n = p->n_columns;

		if (!cl_arg_is_output(arg))
			continue;
		p->columns[p->n_columns++] = (struct sql_column_out){
		    .name = arg->name.len
				? arena_cstr(b->arena, arg->name)
				: arena_printf(b->arena, "column%u", n + 1),
		    .type = f->args[i].type,
		    .typmod = -1};
	}
	p->returns_rows = p->n_columns > 0;
	return NULL;
}

static struct err *
prepare_utility(
    struct sql_bind *b, const struct sql_stmt *s, struct sql_prepared *p)
{
	struct arena *a = b->arena;

	if (s->kind == SQL_STMT_UNSUPPORTED)
		return err_copy(a, s->u.unsupported.error);
	if (s->kind == SQL_STMT_TRANSACTION)
		TRY(sql_bind_pins(b, &s->u.txn, &p->pins));
	if (s->kind == SQL_STMT_CALL)
		TRY(prepare_call(b, s, p));
	if (s->kind == SQL_STMT_DECLARE)
		TRY(cursor_params(b, s->u.declare.query));
	if (table_query(s) && b->n_params)
		TRY(cursor_params(b, table_query(s)));
	p->utility = true;
	p->calls_routines |= b->calls_routines;
	p->n_params = b->n_params;
	p->params = NEW_N(a, uint32_t, b->n_params + 1);
	for (uint32_t i = 0; i < b->n_params; i++)
		p->params[i] = b->params[i].type ? b->params[i].type : EX_TEXT;
	describe_utility(a, s, p);
	return NULL;
}

struct err *
sql_prepare(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, const uint32_t *given, uint32_t n_given,
    struct sql_prepared **out)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_prepared *p = NEW(a, struct sql_prepared);
	const struct sql_stmt *inner = stmt;
	const struct sql_select *updated = sql_catalog_update(a, env, stmt);

	*out = p;
	p->stmt = stmt;
	p->tag = sql_tag(stmt);
	p->catalog = cl_catalog_version(env->catalog);
	if (stmt->n_params > SQL_PARAMS_MAX || n_given > SQL_PARAMS_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "number of parameters must be between 0 and %u",
		    SQL_PARAMS_MAX);
	TRY(check_given(a, env->catalog, given, n_given));
	init_params(&b,
	    env->no_params || !takes_params(stmt) ? 0 : stmt->n_params, given,
	    n_given);
	if (updated) {
		p->verb = p->tag;
		TRY(cursor_params(&b, updated));
		return prepare_utility(&b, stmt, p);
	}
	if (stmt->kind == SQL_STMT_EXPLAIN)
		inner = stmt->u.explain.stmt;
	if (inner->as_of) {
		struct sql_env *past = arena_dup(a, env, sizeof *env);

		past->old_snapshot = true;
		b.env = past;
		TRY(sql_bind_system_time(&b, inner->as_of, &p->as_of));
	}
	if (inner->kind == SQL_STMT_UNSUPPORTED || !is_query(inner)) {
		if (inner != stmt && inner->kind != SQL_STMT_UNSUPPORTED &&
		    inner->kind != SQL_STMT_EXECUTE)
			return err_at(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
					  "EXPLAIN of %s is not supported",
					  sql_tag(inner)),
			    stmt->position);
		return prepare_utility(&b, inner, p);
	}
	p->plan = NEW(a, struct sql_plan);
	return inner == stmt ? prepare_query(&b, stmt, p)
			     : prepare_explain(&b, stmt, p);
}

/* ---- cursors ---- */

struct sql_cursor {
	struct arena *arena;
	struct sql_exec *exec;
	struct sql_node *root;
	const struct sql_prepared *prepared;
	uint64_t rows;
	struct err *failed;
	bool done;
};

static struct err *
start(struct sql_exec *x, const struct sql_prepared *p, struct sql_node **out)
{
	if (x->plan->products) {
		*out = sql_products_node(x, p);
		return NULL;
	}
	x->explain = x->plan->explain && !x->plan->analyze;
	return x->plan->explain ? sql_explain_node(x, p, out)
				: sql_plan_root(x, out);
}

struct err *
sql_open(struct arena *a, const struct sql_env *env,
    const struct sql_prepared *p, const struct val *params, uint32_t n,
    struct sql_source *src, struct sql_cursor **out)
{
	struct sql_cursor *c = NEW(a, struct sql_cursor);
	struct err *e;

	*out = NULL;
	ASSERT(p->plan && !p->n_new);
	if (n != p->n_params)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "bind message supplies %u parameters, but prepared "
		    "statement requires %u",
		    n, p->n_params);
	TRY(sql_needs_check(a, env, p->needs));
	if (p->plan->bad_constant && !sql_session_is_for_11(a, env))
		return err_copy(a, p->plan->bad_constant);
	c->arena = a;
	c->prepared = p;
	TRY(sql_exec_new(a, env, p->plan, params, src, &c->exec));
	c->exec->is_cursor = p->row_keys != NULL;
	sql_prediction_watch(c->exec, p->needs);
	e = sql_check_searches(c->exec);
	/* Key ranges take the parameters of the first fetch. */
	if (!e && (p->writes || !(p->plan->effects & SQL_OTHERS_SET_CONFIG)))
		e = start(c->exec, p, &c->root);
	if (e) {
		e = err_copy(a, e);
		sql_exec_close(c->exec);
		return e;
	}
	*out = c;
	return NULL;
}

void
sql_ask(struct sql_cursor *c, uint64_t n)
{
	c->exec->asked = n;
}

bool
sql_has_read_input(const struct sql_cursor *c)
{
	for (const struct sql_node *n = c->root; n; n = n->left) {
		const struct sql_plan_node *p = n->plan;

		if (p && ((p->kind == SQL_PLAN_SORT && !p->u.sort.presorted) ||
			     (p->kind == SQL_PLAN_AGG && !p->u.agg.n_run_keys)))
			return true;
	}
	return false;
}

struct err *
sql_next(struct sql_cursor *c, struct arena *row, struct val **vals)
{
	struct err *e;

	(void)row;
	*vals = NULL;
	if (c->failed)
		return c->failed;
	if (c->done)
		return NULL;
	e = c->root ? NULL : start(c->exec, c->prepared, &c->root);
	if (!e)
		e = sql_pull_some(c->root, c->exec->asked, vals);
	if (e) {
		c->failed = err_copy(c->arena, e);
		return c->failed;
	}
	c->done = *vals == NULL;
	c->rows += *vals != NULL;
	if (c->exec->asked > 1)
		c->exec->asked--;
	return NULL;
}

uint64_t
sql_rows(const struct sql_cursor *c)
{
	return c->root && c->root->changed ? *c->root->changed : c->rows;
}

bool
sql_cursor_skipped(const struct sql_cursor *c)
{
	return c->exec && sql_triggers_skipped(c->exec);
}

/* A second mention of the table, a routine or a write may reach any partition.
 */
bool
sql_cursor_prunes(const struct sql_cursor *c, uint32_t oid,
    bool (*wanted)(const void *arg, const struct cl_table *t), const void *arg)
{
	const struct sql_leaves *all = c->exec->leaves;
	const struct sql_prepared *p = c->prepared;
	uint32_t mentions = 0;

	if (!all || p->writes || p->calls_routines ||
	    cl_table_oid(all->rel->table) != oid)
		return false;
	for (const struct sql_need *n = p->needs; n; n = n->next)
		mentions += !n->system && n->id == all->rel->table->id;
	for (uint32_t i = 0; i < all->n; i++)
		if (wanted(arg, all->items[i].table))
			return false;
	return mentions == 1;
}

void
sql_close(struct sql_cursor *c)
{
	if (!c || !c->exec)
		return;
	sql_exec_close(c->exec);
	c->exec = NULL;
}
