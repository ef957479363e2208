/* SHOW TABLES, INDEXES, DATABASES, CLUSTER; DESCRIBE. Columns are only ever
 * appended: scripts rely on their order. */
#include "cluster/move_phase.h"
#include "expr/index_libraries.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/inverted.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/relation.h"
#include "gateway/system/skaidb/counts.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/index_status.h"
#include "gateway/system/skaidb/problems.h"
#include "sql/access/need.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/virtual.h"

#define T(name)                                                                \
	{                                                                      \
		name, EX_TEXT, -1, 0, 0, 0                                     \
	}
#define I(name)                                                                \
	{                                                                      \
		name, EX_INT8, -1, 0, 0, 0                                     \
	}
#define F(name)                                                                \
	{                                                                      \
		name, EX_FLOAT8, -1, 0, 0, 0                                   \
	}
#define B(name)                                                                \
	{                                                                      \
		name, EX_BOOL, -1, 0, 0, 0                                     \
	}

static const struct sql_column_out tables_columns[] = {T("name"), T("schema"),
    T("primary_key"), I("replication"), T("nodes"), T("distribute_by"),
    I("copies"), I("rows"), I("bytes"), B("transition"), T("kind"),
    T("series_key"), T("retention")};
static const struct sql_column_out indexes_columns[] = {T("name"), T("table"),
    T("schema"), T("columns"), B("unique"), B("primary"), T("state"),
    T("predicate"), T("failure"), B("global")};
static const struct sql_column_out databases_columns[] = {
    T("name"), T("owner")};
static const struct sql_column_out cluster_columns[] = {I("id"), T("alias"),
    T("address"), T("zone"), I("level"), T("state"), I("groups"), I("leading"),
    I("lag_entries"), F("lag_seconds"), I("rows"), I("bytes"),
    I("last_heard_ms"), I("moves"), T("problem")};
static const struct sql_column_out describe_columns[] = {
    T("column"), T("type"), B("nullable"), T("default"), T("key")};

#undef T
#undef I
#undef F
#undef B

#define LEN(a) (uint32_t)(sizeof(a) / sizeof *(a))

const struct sql_column_out *
gw_list_columns(const struct sql_stmt *stmt, uint32_t *n)
{
	if (stmt->kind == SQL_STMT_DESCRIBE) {
		*n = LEN(describe_columns);
		return describe_columns;
	}
	switch (stmt->u.show_list) {
	case SQL_SHOW_TABLES:
		*n = LEN(tables_columns);
		return tables_columns;
	case SQL_SHOW_INDEXES:
		*n = LEN(indexes_columns);
		return indexes_columns;
	case SQL_SHOW_CLUSTER:
		*n = LEN(cluster_columns);
		return cluster_columns;
	case SQL_SHOW_DATABASES:
		*n = LEN(databases_columns);
		return databases_columns;
	}
	UNREACHABLE();
}

/* One listing, for SHOW or for the view of the same name. */
struct listing {
	struct gw_session *session;
	struct gw_stmt *stmt;
	const struct sql_env *env;
	struct arena *arena;
	struct gw_rows *rows;
};

static struct val
text(struct listing *p, struct str s)
{
	return val_str(EX_TEXT, arena_str(p->arena, s));
}

/* Names of columns, comma-separated; NULL without any. */
static struct val
column_names(struct listing *p, const struct cl_table *t, const uint32_t *ids,
    uint32_t n)
{
	struct buf b;

	if (!n)
		return val_null(EX_TEXT);
	buf_init(&b, p->arena);
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&b, i ? STR(", ") : STR(""));
		buf_str(&b, cl_table_column_id(t, ids[i])->name);
	}
	return val_str(EX_TEXT, buf_view(&b));
}

/* ---- tables ---- */

static struct val
pin_names(struct listing *p, const struct cl_placement *pl)
{
	struct buf b;

	if (pl->kind != CL_PLACE_PINS)
		return val_null(EX_TEXT);
	buf_init(&b, p->arena);
	for (uint32_t i = 0; i < pl->n_pins; i++) {
		const struct cl_object *m =
		    cl_find(p->env->catalog, CL_MEMBER, pl->pins[i]);

		buf_str(&b, i ? STR(", ") : STR(""));
		if (m)
			buf_str(&b, m->u.member.alias);
		else
			buf_printf(&b, "%u", pl->pins[i]);
	}
	return val_str(EX_TEXT, buf_view(&b));
}

static uint64_t
replication_of(struct listing *p, const struct cl_placement *pl)
{
	const struct cl_cluster *c = cl_catalog_cluster(p->env->catalog);

	switch (pl->kind) {
	case CL_PLACE_REPLICATION:
		return pl->replication;
	case CL_PLACE_PINS:
		return pl->n_pins;
	case CL_PLACE_CLUSTER:
		break;
	}
	return c ? c->replication : 1;
}

static void
table_row(
    struct listing *p, const struct cl_table *t, struct gw_table_count count)
{
	const struct cl_placement *pl =
	    cl_catalog_placement(p->env->catalog, t->placement);
	const struct cl_placement *wanted =
	    cl_table_destination(p->env->catalog, t);
	const struct cl_object *schema =
	    cl_find(p->env->catalog, CL_SCHEMA, t->schema);
	const char *retention =
	    sql_series_duration(p->arena, t->series.retention_us);
	struct val *v = gw_rows_add(p->rows);
	uint32_t members[CL_COPIES_MAX];
	struct cl_primary key;

	(void)cl_table_primary(p->env->catalog, t, &key);
	v[0] = text(p, t->name);
	v[1] = text(p, schema ? schema->u.schema.name : STR_NONE);
	v[2] = column_names(p, t, key.columns, key.n);
	v[3] = val_count(replication_of(p, wanted));
	v[4] = pin_names(p, wanted);
	v[5] = column_names(p, t, t->pkey, t->n_distribute);
	v[6] = val_count(pl->n_slots ? cl_slot_to(&pl->slots[0], members) : 0);
	v[7] = val_count(count.rows);
	v[8] = val_count(count.bytes);
	v[9] = val_bool(
	    t->goes_to || (cl_placement_moves_tables(pl) && !pl->finalized));
	v[10] = val_str(EX_TEXT, str_c(sql_table_kind(t)));
	v[11] = t->series.window_us ? v[5] : val_null(EX_TEXT);
	v[12] =
	    retention ? val_str(EX_TEXT, str_c(retention)) : val_null(EX_TEXT);
}

static struct err *
list_tables(struct listing *p)
{
	struct gw_table_count *counts;
	uint32_t n, missing;
	const struct cl_object *o;
	size_t at = 0;

	TRY(gw_counts(p->stmt, p->arena, &counts, &n, &missing));
	if (missing)
		gw_session_warn(p->session, p->arena, ERRCODE_WARNING,
		    "row counts and sizes do not include %u unreachable nodes",
		    missing);
	while ((o = cl_each(p->env->catalog, CL_TABLE, &at)))
		if (gw_schema_is_local(p->env, o->u.table.schema) &&
		    o->u.table.placement != CL_PLACEMENT_NOWHERE &&
		    !cl_id_is_temp(o->id))
			table_row(
			    p, &o->u.table, gw_counts_find(counts, n, o->id));
	return NULL;
}

static struct val *
index_row(struct listing *p, const struct cl_table *t, struct str name)
{
	const struct cl_object *schema =
	    cl_find(p->env->catalog, CL_SCHEMA, t->schema);
	struct val *v = gw_rows_add(p->rows);

	v[0] = text(p, name);
	v[1] = text(p, t->name);
	v[2] = text(p, schema ? schema->u.schema.name : STR_NONE);
	v[4] = v[5] = v[9] = val_bool(false);
	v[6] = text(p, STR("public"));
	v[7] = v[8] = val_null(EX_TEXT);
	return v;
}

static void
primary_row(struct listing *p, const struct cl_table *t)
{
	struct val *v;

	if (!cl_table_has_key(t))
		return;
	v = index_row(p, t, t->pkey_name);
	v[3] = column_names(p, t, t->pkey, t->n_pkey);
	v[4] = v[5] = v[9] = val_bool(true);
}

/* Whether an earlier feature level only recorded an index that can have
 * entries. */
static bool
lacks_entries(
    struct arena *a, const struct cl_table *t, const struct cl_index *x)
{
	struct cl_index rebuilt = *x;

	ex_inverted_define(a, t, &rebuilt);
	return ((rebuilt.inverted && !x->inverted) ||
		   ex_gist_lacks_entries(x)) &&
	       !t->open && !t->partitioning.strategy;
}

/* Any reason but a changed library may quote a row. */
static bool
may_see_failure(
    struct listing *p, const struct cl_table *t, const struct cl_index *x)
{
	return (x->state == CL_INDEX_PUBLIC &&
		   ex_index_check_libraries(p->arena, x)) ||
	       (sql_may_see(p->env, t->id, NULL, 0) &&
		   cl_may(p->env->catalog, p->env->role, CL_SCHEMA, t->schema,
		       CL_USAGE));
}

static void
secondary_row(
    struct listing *p, const struct cl_table *t, const struct cl_index *x)
{
	struct gw_index_status status =
	    gw_index_status(p->stmt->worker, p->arena, x);
	struct val *v = index_row(p, t, x->name);

	v[3] = text(p, sql_index_columns(p->arena, t, x));
	v[4] = val_bool(x->unique);
	v[5] = val_bool(x->primary);
	v[6] = text(p, str_c(gw_index_state_name(status.state)));
	if (x->where_sql.len)
		v[7] = text(p, x->where_sql);
	if (status.failure.len && !may_see_failure(p, t, x))
		v[8] = text(p, STR("<insufficient privilege>"));
	else if (status.failure.len)
		v[8] = text(p, status.failure);
	else if (lacks_entries(p->arena, t, x))
		v[8] = text(p, STR("index has no entries; run REINDEX at the "
				   "latest feature level"));
	v[9] = val_bool(x->unique || x->global);
}

static void
list_indexes(struct listing *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(p->env->catalog, CL_TABLE, &at))) {
		const struct cl_table *t = &o->u.table;
		const struct cl_index *x;
		size_t k = 0;

		if (!gw_schema_is_local(p->env, t->schema) ||
		    cl_id_is_temp(t->id))
			continue;
		primary_row(p, t);
		while ((x = cl_index_each(p->env->catalog, t->id, &k)))
			secondary_row(p, t, x);
	}
}

static void
list_databases(struct listing *p)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(p->env->catalog, CL_DATABASE, &at))) {
		const struct cl_object *role =
		    cl_find(p->env->catalog, CL_ROLE, o->u.database.owner);
		struct val *v;

		if (o->u.database.is_template)
			continue;
		v = gw_rows_add(p->rows);
		v[0] = text(p, o->u.database.name);
		v[1] = role ? text(p, role->u.role.name) : val_null(EX_TEXT);
	}
}

/* Groups of which a member has a copy, over all placements. */
static uint64_t
groups_held(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o;
	size_t at = 0;
	uint64_t n = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++)
			n += cl_slot_has(&o->u.placement.slots[i], member);
	return n;
}

/* Copies that a member is about to get, or to give up. */
static uint64_t
copies_moving(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_object *o;
	size_t at = 0;
	uint64_t n = 0;

	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		for (uint32_t i = 0; i < o->u.placement.n_slots; i++) {
			const struct cl_slot_map *s = &o->u.placement.slots[i];

			for (unsigned k = 0; k < s->n; k++)
				n += s->members[k] == member &&
				     ((s->from ^ s->to) >> k & 1);
		}
	/* A split comes before a move, whose nodes are not chosen yet. */
	at = 0;
	while ((o = cl_each(c, CL_PLACEMENT, &at)))
		if (o->u.placement.splits_to &&
		    cl_member_stays(&cl_find(c, CL_MEMBER, member)->u.member))
			n += o->u.placement.splits_to -
			     cl_hash_groups(&o->u.placement);
	return n;
}

static const struct cl_member_info *
info_of(const struct gw_member_info *infos, uint32_t n, uint32_t member)
{
	for (uint32_t i = 0; i < n; i++) {
		if (infos[i].member == member)
			return infos[i].info;
	}
	return NULL;
}

/* What only the member itself knows is NULL when it does not answer; so is what
 * nobody knows. */
static void
member_row(struct listing *p, const struct cl_member *m,
    const struct cl_member_info *info, const struct cl_member_seen *seen,
    struct str problem)
{
	struct val none = val_null(EX_INT8);
	struct val *v = gw_rows_add(p->rows);
	bool known = info || seen->follows;

	v[0] = val_count(m->id);
	v[1] = text(p, m->alias);
	v[2] = text(p, m->addr);
	v[3] = m->zone.len ? text(p, m->zone) : val_null(EX_TEXT);
	v[4] = val_count(m->level);
	v[5] = text(p, !info            ? STR("down")
		       : !info->serving ? STR("joining")
		       : m->leaves      ? STR("leaving")
		       : m->witness     ? STR("witness")
					: STR("up"));
	v[6] =
	    val_count(m->witness && info ? info->held
					 : groups_held(p->env->catalog, m->id));
	v[7] = info ? val_count(info->leading) : none;
	v[8] = known ? val_count(seen->lag) : none;
	v[9] = known
		   ? val_double(EX_FLOAT8, (double)(seen->lag_us / 1000) / 1e3)
		   : val_null(EX_FLOAT8);
	v[10] = info ? val_count(info->rows) : none;
	v[11] = info ? val_count(info->bytes) : none;
	v[12] = seen->heard_us == UINT64_MAX ? none
					     : val_count(seen->heard_us / 1000);
	v[13] = val_count(copies_moving(p->env->catalog, m->id));
	v[14] = problem.len ? text(p, problem) : val_null(EX_TEXT);
}

static struct err *
list_cluster(struct listing *p)
{
	const struct gw_problems *problems;
	struct gw_member_info *infos;
	const struct cl_object *o;
	uint32_t n;
	size_t at = 0;

	gw_facts_infos(gw_session_worker(p->session), p->arena,
	    gw_facts_deadline(p->stmt), &infos, &n);
	problems = gw_problems_ask(p->stmt, p->arena, infos, n);
	TRY(gw_stmt_check(p->stmt, p->arena));
	while ((o = cl_each(p->env->catalog, CL_MEMBER, &at))) {
		struct cl_member_seen seen;

		gw_facts_seen(infos, n, o->id, &seen);
		member_row(p, &o->u.member, info_of(infos, n, o->id), &seen,
		    gw_problems_of(
			problems, p->arena, p->env->catalog, &o->u.member));
	}
	return NULL;
}

static struct val
default_text(struct listing *p, const struct cl_column *c)
{
	if (c->flags & CL_COL_ALWAYS)
		return text(p, STR("generated always as identity"));
	if (c->flags & CL_COL_IDENTITY)
		return text(p, STR("generated by default as identity"));
	if (c->generated)
		return text(p, str_c(arena_printf(p->arena,
				   "generated always as (%.*s) stored",
				   STR_FMT(c->generated->text))));
	if (!c->default_sql.len)
		return val_null(EX_TEXT);
	return val_str(
	    EX_TEXT, sql_default_shown(p->arena, p->env, c->default_sql));
}

static struct err *
describe_virtual(struct listing *p, const struct sql_virtual *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++) {
		struct val *v = gw_rows_add(p->rows);

		v[0] = text(p, str_c(t->columns[i].name));
		v[1] = text(
		    p, str_c(ex_type_format(p->arena, t->columns[i].type, -1)));
		v[2] = val_bool(true);
		v[3] = v[4] = val_null(EX_TEXT);
	}
	return NULL;
}

static struct err *
describe(struct listing *p, const struct sql_name *name)
{
	const struct sql_virtual *system =
	    sql_find_virtual(p->arena, p->env, name);
	struct cl_table view = {.id = 0};
	const struct cl_table *t = &view;
	const struct cl_object *o;
	struct cl_primary key;

	if (system)
		return describe_virtual(p, system);
	TRY(sql_find_relation(p->arena, p->env, name, &o));
	if (o->kind == CL_VIEW) {
		view.columns = o->u.view.columns;
		view.n_columns = o->u.view.n_columns;
	} else {
		TRY(sql_find_table(p->arena, p->env, name, &t));
	}
	(void)cl_table_primary(p->env->catalog, t, &key);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];
		struct val *v;

		if (c->flags & (CL_COL_HIDDEN | CL_COL_DROPPED))
			continue;
		v = gw_rows_add(p->rows);
		v[0] = text(p, c->name);
		v[1] = text(p, str_c(ex_type_format(p->arena,
				   c->domain               ? c->domain
				   : c->type == EX_UNKNOWN ? EX_TEXT
							   : c->type,
				   c->domain ? -1 : c->typmod)));
		v[2] = val_bool(!(c->flags & CL_COL_NOT_NULL));
		v[3] = default_text(p, c);
		v[4] = val_null(EX_TEXT);
		for (uint32_t k = 0; k < key.n; k++)
			if (key.columns[k] == c->id)
				v[4] = text(p, STR("primary"));
	}
	return NULL;
}

static struct err *
list(struct listing *p, enum sql_show_list what)
{
	switch (what) {
	case SQL_SHOW_TABLES:
		return list_tables(p);
	case SQL_SHOW_INDEXES:
		gw_index_reports_refresh(p->stmt, p->arena);
		list_indexes(p);
		return NULL;
	case SQL_SHOW_CLUSTER:
		return list_cluster(p);
	case SQL_SHOW_DATABASES:
		list_databases(p);
		return NULL;
	}
	UNREACHABLE();
}

struct err *
gw_util_list(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_stmt *stmt = p->st->stmt;
	struct listing l = {s, &p->stmt, &p->env, p->arena, NULL};
	uint32_t n;

	gw_list_columns(stmt, &n);
	p->rows = l.rows = gw_rows_new(p->arena, n);
	return stmt->kind == SQL_STMT_DESCRIBE ? describe(&l, &stmt->u.describe)
					       : list(&l, stmt->u.show_list);
}

/* ---- the same as views in schema skaidb ---- */

static struct err *
fill_view(struct gw_fill *f, enum sql_show_list what)
{
	const struct sql_stmt show = {
	    .kind = SQL_STMT_SHOW_LIST, .u.show_list = what};
	uint32_t n;
	const struct sql_column_out *columns = gw_list_columns(&show, &n);
	struct listing l = {f->session, gw_session_stmt(f->session), f->env,
	    f->arena, gw_rows_new(f->arena, n)};

	ASSERT(l.stmt && n == f->system->table.n_columns);
	TRY(list(&l, what));
	for (size_t i = 0; i < l.rows->n; i++) {
		for (uint32_t k = 0; k < n; k++)
			gw_set(f, columns[k].name, l.rows->rows[i][k]);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_tables(struct gw_fill *f)
{
	return fill_view(f, SQL_SHOW_TABLES);
}

static struct err *
fill_indexes(struct gw_fill *f)
{
	return fill_view(f, SQL_SHOW_INDEXES);
}

static struct err *
fill_cluster(struct gw_fill *f)
{
	return fill_view(f, SQL_SHOW_CLUSTER);
}

static struct err *
fill_databases(struct gw_fill *f)
{
	return fill_view(f, SQL_SHOW_DATABASES);
}

static const struct gw_relation relations[] = {
    {.oid = 14731,
	.schema = "skaidb",
	.name = "tables",
	.columns = "name text, schema text, primary_key text, "
		   "replication int8, nodes text, distribute_by text, "
		   "copies int8, rows int8, bytes int8, transition bool, "
		   "kind text, series_key text, retention text",
	.fill = fill_tables},
    {.oid = 14732,
	.schema = "skaidb",
	.name = "indexes",
	.columns = "name text, table text, schema text, columns text, "
		   "unique bool, primary bool, state text, predicate text, "
		   "failure text, global bool",
	.fill = fill_indexes},
    {.oid = 14733,
	.schema = "skaidb",
	.name = "cluster",
	.columns = "id int8, alias text, address text, zone text, "
		   "level int8, state text, groups int8, leading int8, "
		   "lag_entries int8, lag_seconds float8, rows int8, "
		   "bytes int8, last_heard_ms int8, moves int8, problem text",
	.fill = fill_cluster},
    {.oid = 14734,
	.schema = "skaidb",
	.name = "databases",
	.columns = "name text, owner text",
	.fill = fill_databases},
};
GW_RELATIONS(show);
