/* Compares what a table's rows store with what the definitions give now.
 *
 * A function may also depend on the session's settings, and hide that in its
 * exception handler. So a difference counts as outdated only if the rules of
 * the former level explain it, or can by a name's meaning. Any other is
 * reported and repairs nothing, and queries do without the indexes and the
 * pruning that are in doubt. */
#include "upgrade/gateway/upgrade.h"

#include "base/log.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/options.h"
#include "expr/domain.h"
#include "expr/user_type.h"
#include "gateway/replication/owner.h"
#include "gateway/routine/maintenance.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/session/identity.h"
#include "gateway/session/internal.h"
#include "gateway/session/nested.h"
#include "gateway/settings/settings_info.h"
#include "sql/bind/check.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/convert.h"
#include "upgrade/catalog/reach.h"

/* The results on which the answers of queries depend. */
#define RELIED_ON (CL_RESULT_INDEXES | CL_RESULT_PARTITIONS)

enum rules { PRESENT, FORMER, N_RULES };

/* One property that each row of a table should have. */
struct probe {
	uint32_t result; /* a CL_RESULT_* */
	const char *what;
	const struct cl_table *table;
	const struct cl_index *index;
	const struct cl_check *check;
	const struct cl_column *column; /* generated, or with domains */
	/* By the rules; NULL until they are needed. */
	struct expr *bound[N_RULES];
	struct sql_computed *indexes[N_RULES];

	bool outdated, unexplained;
	bool by_names; /* see blame_names */
	bool differs;  /* a row has another result, rather than an error */
	struct map *violated; /* the names of constraints */
	struct probe *next;
};

struct verification {
	struct gw_portal *portal;
	const struct cl_table *table;
	const struct cl_table *leaf; /* whose rows are being read */
	uint32_t results;            /* the CL_RESULT_* to verify */
	struct ex_reach *reach;
	struct probe *probes; /* those of `leaf` come first */
	bool tentative;       /* the first doubt ends the scan */
};

bool
gw_upgrade_may_retry(const struct err *e)
{
	static const char *const states[] = {
	    "08", "25", "40", "53", "55006", "55P03", "57", "58", "72"};

	for (size_t i = 0; i < sizeof states / sizeof *states; i++)
		if (str_has_prefix(str_c(e->sqlstate), str_c(states[i])))
			return true;
	return false;
}

/* ---- one row; each test returns an error if the row fails it ---- */

static struct err *
mismatch(struct arena *a)
{
	return ERR(a, ERRCODE_CHECK_VIOLATION, "a stored result differs");
}

static struct err *
compare(struct arena *a, struct val stored, struct val computed)
{
	struct buf one, other;

	if (stored.null || computed.null)
		return stored.null == computed.null ? NULL : mismatch(a);
	buf_init(&one, a);
	buf_init(&other, a);
	ex_type(stored.type)->row_enc(&one, stored);
	ex_type(computed.type)->row_enc(&other, computed);
	return str_eq(buf_view(&one), buf_view(&other)) ? NULL : mismatch(a);
}

static struct err *
test_index(struct gw_portal *p, struct probe *k, enum rules r,
    const struct ex_ctx *ctx)
{
	const struct cl_table *t = k->table;
	struct val *row =
	    arena_dup(ctx->arena, ctx->row, t->n_columns * sizeof *row);

	if (!k->indexes[r])
		TRY(sql_computed_open_index(
		    p->arena, &p->env, t, k->index, &k->indexes[r]));
	TRY(sql_computed_fill(k->indexes[r], *ctx, row, STR("")));
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_is_computed(t, &t->columns[i]))
			TRY(compare(ctx->arena, ctx->row[i], row[i]));
	return NULL;
}

/* The input function checks the domains inside a record or range. */
static struct err *
test_domains(const struct probe *k, const struct ex_ctx *ctx)
{
	struct val v = ctx->row[k->column - k->table->columns];
	struct buf text;

	if (v.null)
		return NULL;
	if (k->column->domain)
		TRY(ex_domain_check(ctx->arena, k->column->domain, v));
	if (ex_type_kind(v.type) == EX_KIND_BUILTIN)
		return NULL;
	buf_init(&text, ctx->arena);
	ex_out(&text, ctx->env, v);
	return ex_in(ctx->arena, ctx->env, v.type, -1, buf_view(&text), &v);
}

static struct err *
bind_probe(struct gw_portal *p, const struct probe *k, struct expr **out)
{
	if (k->check)
		return sql_check_bind(
		    p->arena, &p->env, k->table, k->check, out);
	if (k->column)
		return sql_generated_bind(
		    p->arena, &p->env, k->table, k->column, out);
	return sql_part_constraint(p->arena, &p->env, k->table, out);
}

static struct err *
test(struct gw_portal *p, struct probe *k, enum rules r,
    const struct ex_ctx *ctx)
{
	struct expr *e = k->bound[r];
	bool violated;
	struct val v;

	TRY(gw_maintenance_check(ctx->arena, &p->env));
	if (k->result == CL_RESULT_INDEXES)
		return test_index(p, k, r, ctx);
	if (k->result == CL_RESULT_CHECKS && k->column)
		return test_domains(k, ctx);
	if (!e)
		TRY(bind_probe(p, k, &e));
	k->bound[r] = e;
	if (k->column) {
		TRY(ex_eval(ctx, e, &v));
		return compare(
		    ctx->arena, ctx->row[k->column - k->table->columns], v);
	}
	TRY(sql_check_test(ctx, e, &violated));
	return violated ? mismatch(ctx->arena) : NULL;
}

static uint32_t
former_level_ev(void *arg)
{
	(void)arg;
	return EX_FORMER_VALUES;
}

static struct err *
judge(struct gw_portal *p, struct probe *k, const struct ex_ctx *ctx)
{
	const struct ex_user_types *session = ex_user_types();
	struct err *now = test(p, k, PRESENT, ctx), *then;
	struct ex_user_types former = *session;
	struct str name;

	if (!now || gw_upgrade_may_retry(now))
		return now;
	k->differs |= err_is(now, ERRCODE_CHECK_VIOLATION);
	former.value_level = former.level = former_level_ev;
	ex_user_types_use(&former);
	then = test(p, k, FORMER, ctx);
	ex_user_types_use(session);
	/* A role that only maintains the table must not put it in doubt by
	 * making its code fail. */
	if (then && !k->differs && k->result & RELIED_ON &&
	    gw_identity_maintenance(p->session) &&
	    !gw_session_upgrades(p->session))
		return now;
	k->unexplained |= then != NULL;
	if (then)
		return gw_upgrade_may_retry(then) ? then : NULL;
	k->outdated = true;
	if (k->result != CL_RESULT_CHECKS || !(k->check || now->constraint))
		return NULL;
	name = k->check ? k->check->name : str_c(now->constraint);
	if (!map_get(k->violated, name))
		map_put(k->violated, arena_str(p->arena, name), k);
	return NULL;
}

/* A definition that does not bind is not tried again for each row. */
static bool
is_unbound(const struct probe *k)
{
	return k->unexplained && !k->bound[FORMER] && !k->indexes[FORMER] &&
	       !(k->result == CL_RESULT_CHECKS && k->column);
}

/* Whether queries would have to do without a result that may be sound. */
static bool
leaves_doubt(const struct probe *k)
{
	return k->unexplained && k->result & RELIED_ON;
}

static struct err *
row_ev(void *arg, const struct ex_ctx *ctx)
{
	const struct verification *v = arg;

	for (struct probe *k = v->probes; k && k->table == v->leaf;
	     k = k->next) {
		if (!is_unbound(k))
			TRY(judge(v->portal, k, ctx));
		if (v->tentative && leaves_doubt(k))
			return mismatch(ctx->arena);
	}
	gw_stmt_progress(&v->portal->stmt);
	return NULL;
}

/* ---- one table with rows ---- */

static struct probe *
add_probe(
    struct verification *v, uint32_t result, const char *kind, struct str name)
{
	struct arena *a = v->portal->arena;
	struct probe *k = NEW(a, struct probe);

	*k = (struct probe){.result = result,
	    .what = arena_printf(a, "%s \"%.*s\"", kind, STR_FMT(name)),
	    .table = v->leaf,
	    .violated = map_new(a),
	    .next = v->probes};
	return v->probes = k;
}

static void
add_probes(struct verification *v, uint32_t results)
{
	const struct cl_table *t = v->leaf;
	const struct cl_index *x;

	if (results & CL_RESULT_PARTITIONS)
		add_probe(v, CL_RESULT_PARTITIONS, "partition", t->name);
	for (size_t at = 0;
	     (x = cl_index_each(v->portal->env.catalog, t->id, &at));)
		if (results & CL_RESULT_INDEXES && sql_index_is_computed(x))
			add_probe(v, CL_RESULT_INDEXES, "index", x->name)
			    ->index = x;
	for (const struct cl_column *c = t->columns;
	     c < t->columns + t->n_columns; c++) {
		if (c->flags & (CL_COL_DROPPED | CL_COL_HIDDEN))
			continue;
		if (results & CL_RESULT_GENERATED && c->generated)
			add_probe(
			    v, CL_RESULT_GENERATED, "generated column", c->name)
			    ->column = c;
		if (results & CL_RESULT_CHECKS &&
		    (c->domain || ex_type_kind(c->type) != EX_KIND_BUILTIN))
			add_probe(
			    v, CL_RESULT_CHECKS, "a domain of column", c->name)
			    ->column = c;
	}
	for (uint32_t i = 0; results & CL_RESULT_CHECKS && i < t->n_checks; i++)
		add_probe(
		    v, CL_RESULT_CHECKS, "check constraint", t->checks[i].name)
		    ->check = &t->checks[i];
}

static struct err *
scan_ev(void *arg)
{
	struct verification *v = arg;
	struct gw_portal *p = v->portal;
	const struct sql_validation all = {
	    .table = v->leaf, .visit = row_ev, .arg = v};
	bool violated;

	return gw_validate_rows(&p->stmt, p->arena, &p->env, &all, &violated);
}

/* ---- the verdict ---- */

static const char *
finding(struct arena *a, const struct probe *k)
{
	if (k->by_names)
		return arena_printf(a,
		    "%s has keys that depended on the writing role", k->what);
	if (k->outdated)
		return arena_printf(a,
		    "%s has rows that fit only feature level %u", k->what,
		    EX_FORMER_VALUES);
	if (!k->unexplained || (k->check && !k->check->validated))
		return NULL;
	return arena_printf(a, "%s %s with this session's settings", k->what,
	    k->differs ? "does not match its rows" : "could not be verified");
}

/* A dump declares an inherited check at the ancestor. */
static bool
declares(const struct verification *v, const struct cl_catalog *c,
    const struct probe *k, const struct cl_object *o)
{
	if (!k->check)
		return o->kind == CL_TYPE &&
		       cl_object_database(c, o) == k->table->database &&
		       ex_reach_follows_level(v->reach, o->id);
	return o->kind == CL_TABLE &&
	       (o->id == k->table->id ||
		   cl_descends_from(c, k->table, &o->u.table));
}

static void
set_not_valid(struct gw_change *ch, const struct cl_object *of, struct str name)
{
	struct cl_object o = *cl_ddl_find(ch->ddl, of->kind, of->id);
	const struct cl_check **list =
	    o.kind == CL_TYPE ? &o.u.type.checks : &o.u.table.checks;
	struct cl_check *copy;
	uint32_t n;

	(void)cl_object_checks(&o, &n);
	if (!gw_checks_find(*list, n, name))
		return;
	*list = copy = arena_dup(ch->own, *list, n * sizeof *copy);
	copy[gw_checks_find(copy, n, name) - copy].validated = false;
	cl_ddl_replace(ch->ddl, &o);
}

static void
invalidate_checks(
    struct gw_change *ch, const struct verification *v, const struct probe *k)
{
	const struct cl_object *o;
	struct str name;
	void *unused;

	for (size_t i = 0; map_next(k->violated, &i, &name, &unused);)
		for (size_t at = 0;
		     (o = cl_each_with_name(ch->catalog, name, &at));)
			if (declares(v, ch->catalog, k, o))
				set_not_valid(ch, o, name);
}

static struct err *
decide_verdict(struct gw_change *ch, void *arg)
{
	const struct verification *v = arg;
	uint32_t outdated = 0, unexplained = 0;
	struct cl_object o;

	if (!cl_find(ch->catalog, CL_TABLE, v->table->id))
		return ERR(ch->arena, ERRCODE_SERIALIZATION_FAILURE,
		    "the table was rewritten or dropped while the statement "
		    "ran");
	for (const struct probe *k = v->probes; k; k = k->next) {
		const char *text = finding(ch->own, k);

		outdated |= k->outdated ? k->result : 0;
		unexplained |= text && k->unexplained ? k->result : 0;
		invalidate_checks(ch, v, k);
		if (text && v->table->unverified)
			ex_upgrade_log(ch->own, ch->ddl, ch->catalog,
			    cl_find(ch->catalog, CL_TABLE, v->table->id), text);
	}
	o = *cl_ddl_find(ch->ddl, CL_TABLE, v->table->id);
	o.u.table.outdated =
	    outdated | ((o.u.table.outdated | RELIED_ON) & unexplained);
	/* A rebuild with the wrong settings would store wrong keys. */
	o.u.table.unverified &= outdated & ~unexplained & CL_RESULT_INDEXES;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

/* The functions may have begun a transaction, whose schema changes would abort
 * the table's writers. The verdict concerns none of them. */
static struct err *
record(struct verification *v)
{
	struct gw_portal *p = v->portal;
	struct gw_owner *outside = NEW(p->arena, struct gw_owner);

	gw_owner_init(outside, p->stmt.worker, p->arena, 0);
	TRY(gw_change_run(gw_owner_stmt(outside), p->arena, decide_verdict, v));
	for (const struct probe *k = v->probes; k; k = k->next) {
		const char *text = finding(p->arena, k);

		if (!text)
			continue;
		gw_session_warn(
		    p->session, p->arena, ERRCODE_WARNING, "%s", text);
		LOG(p->stmt.worker->world, LOG_WARN, "upgrade",
		    k->outdated ? "outdated" : "unverified",
		    "database=%u table=%u see=skaidb.events",
		    k->table->database, cl_table_oid(k->table));
	}
	return NULL;
}

/* ---- the statement ---- */

/* A user may have changed any function. The upgrader lacks the users' settings,
 * so it leaves alone what the level cannot have changed. */
static uint32_t
results_to_verify(const struct verification *v)
{
	const struct cl_table *t = v->table;
	uint32_t results =
	    t->unverified | t->outdated | ex_reach_results(v->reach, t->id);

	if (gw_session_upgrades(v->portal->session))
		return results;
	if (t->partitioning.strategy)
		return results | CL_RESULT_PARTITIONS;
	return results | (sql_table_has_computed(t) ? CL_RESULT_INDEXES : 0);
}

static struct err *
scan_leaves_ev(void *arg)
{
	struct verification *v = arg;
	struct gw_portal *p = v->portal;
	uint32_t n;
	const struct cl_table **tree =
	    sql_part_tables(p->arena, p->env.catalog, v->table, &n);

	for (uint32_t i = 0; i < n; i++) {
		v->leaf = tree[i];
		if (v->leaf->partitioning.strategy)
			continue;
		add_probes(v, v->results);
		TRY(gw_run_restricted(p, v->table->owner, scan_ev, v));
	}
	return NULL;
}

static struct err *
scan_leaves(struct verification *v)
{
	struct gw_portal *p = v->portal;

	return gw_maintain(p->arena, &p->env, v->table, scan_leaves_ev, v);
}

static bool
is_in_doubt(const struct verification *v)
{
	for (const struct probe *k = v->probes; k; k = k->next)
		if (leaves_doubt(k))
			return true;
	return false;
}

static struct err *
scan_with(struct verification *v, struct str settings)
{
	struct gw_portal *p = v->portal;
	struct gw_settings *own = gw_session_settings(p->session);
	struct str name, value;
	struct err *e = NULL;

	gw_settings_reset_built_in(own);
	while (!e && cl_options_next(&settings, &name, &value))
		e = gw_setting_set(own, p->arena, arena_cstr(p->arena, name),
		    arena_cstr(p->arena, value), GW_SET_SESSION);
	gw_session_settings_changed(p->session);
	return e ? e : scan_leaves(v);
}

/* The settings that explain all rows stay in force for the rebuild. */
static struct err *
try_writer_settings(struct verification *v)
{
	struct gw_portal *p = v->portal;
	uint32_t n;
	const struct str *all = gw_upgrade_writer_settings(p->arena,
	    p->env.catalog, v->reach, v->table,
	    gw_setting_get(gw_session_settings(p->session), "search_path"), &n);

	for (uint32_t i = 0; i < n && is_in_doubt(v); i++) {
		struct verification again = *v;
		struct err *e;

		again.probes = NULL;
		again.tentative = true;
		e = scan_with(&again, all[i]);
		if (!e)
			*v = again;
		else if (gw_upgrade_may_retry(e))
			return e;
	}
	return NULL;
}

/* Before level 12, the writing role decided what a contested name meant. If no
 * settings explain an index that uses such a name, the name is taken for the
 * cause. The index is then rebuilt, because in doubt it accepts duplicates. */
static void
blame_names(struct verification *v)
{
	struct gw_portal *p = v->portal;
	const struct ex_reach *rivals =
	    ex_reach_of_rivals(p->arena, p->env.catalog, true);

	if (!(ex_reach_results(rivals, v->table->id) & CL_RESULT_INDEXES))
		return;
	for (struct probe *k = v->probes; k; k = k->next)
		if (k->index && k->unexplained && k->differs) {
			k->outdated = k->by_names = true;
			k->unexplained = false;
		}
	gw_settings_reset_built_in(gw_session_settings(p->session));
	gw_session_settings_changed(p->session);
}

struct err *
gw_upgrade_verify(struct gw_portal *p, const struct cl_table *t)
{
	const struct cl_table **tables = &t;
	struct verification *all;
	struct ex_reach *reach;
	uint32_t n = 1;

	TRY(gw_need(p->stmt.worker, p->arena, GW_NEED_VERIFY));
	if (gw_txn_info(p->session).in_block || gw_nested_routine(p->session))
		return ERR(p->arena, ERRCODE_ACTIVE_SQL_TRANSACTION,
		    "REINDEX (VERIFY) cannot run inside a transaction block");
	if (cl_id_is_temp(t->id))
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "verifying a temporary table is not supported");
	/* The upgrader comes to each partition by itself. */
	if (!gw_session_upgrades(p->session))
		tables = sql_part_tables(p->arena, p->env.catalog, t, &n);
	reach = ex_reach_new(p->arena, p->env.catalog);
	all = NEW_N(p->arena, struct verification, n);
	for (uint32_t i = 0; i < n; i++) {
		all[i] = (struct verification){
		    .portal = p, .table = tables[i], .reach = reach};
		all[i].results = results_to_verify(&all[i]);
		if (all[i].results)
			TRY(scan_leaves(&all[i]));
		if (gw_session_upgrades(p->session) && is_in_doubt(&all[i]))
			TRY(try_writer_settings(&all[i]));
		if (gw_session_upgrades(p->session) && is_in_doubt(&all[i]))
			blame_names(&all[i]);
	}
	for (uint32_t i = 0; i < n; i++)
		if (all[i].results)
			TRY(record(&all[i]));
	return NULL;
}
