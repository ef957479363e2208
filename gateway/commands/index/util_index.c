/* CREATE INDEX and ALTER INDEX. */
#include "cluster/options.h"
#include "expr/inverted/gist.h"
#include "expr/inverted/inverted.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/index/index.h"
#include "gateway/commands/index/open_columns.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/target.h"
#include "gateway/worker/access.h"

/* ---- CREATE ---- */
#include "cluster/privilege.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/index/index_statistics.h"
#include "gateway/routine/as_owner.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/system.h"

static struct err *
find_table(
    struct gw_portal *p, const struct sql_name *n, const struct cl_table **out)
{
	const struct cl_object *o;
	struct err *e =
	    sql_find_command_relation(p->arena, &p->env, n, false, &o);

	*out = NULL;
	if (e) {
		e->position = 0;
		return e;
	}
	if (o->kind != CL_TABLE)
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot create index on relation \"%s\"", n->name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(o->kind));
	*out = &o->u.table;
	return gw_must_own(
	    &p->stmt, p->arena, (*out)->owner, "table", (*out)->name);
}

/* Earlier feature levels accept these clauses and cannot store them. */
static void
drop_unstorable(struct arena *a, struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(a, x->columns, x->n_columns * sizeof *columns);

	for (uint32_t i = 0; i < x->n_columns; i++) {
		columns[i].opclass = STR_NONE;
		columns[i].collation = 0;
	}
	x->columns = columns;
	x->options = STR_NONE;
}

static struct err *
define_search(struct gw_portal *p, const struct cl_table *t,
    const struct sql_create_index *ci, struct cl_index *x)
{
	if (t->series.window_us)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "search indexes on time-series tables are not supported");
	x->inverted = true;
	return gw_search_index_options(p->arena, t, &ci->options,
	    cl_catalog_cluster(p->env.catalog)->level, x);
}

struct binding {
	struct gw_portal *p;
	struct sql_env env;
	const struct cl_table *table;
	struct cl_index *index;
	struct str **parts;
	const struct sql_create_index *stmt;
};

static struct err *
bind_ev(void *arg)
{
	const struct binding *b = arg;

	return sql_bind_index(
	    b->p->arena, &b->env, b->table, b->stmt, b->index, b->parts);
}

/* Names are looked up as the caller. Evaluating a constant may run a domain's
 * constraint, which gets the privileges of the table's owner. */
struct err *
gw_index_bind(struct gw_portal *p, const struct cl_table *t,
    const struct sql_create_index *ci, struct cl_index *x, struct str **parts)
{
	struct binding b = {p, p->env, t, x, parts, ci};

	TRY(gw_run_restricted(p, t->owner, bind_ev, &b));
	for (uint32_t i = 0; i < x->n_references; i++)
		if (x->references[i].kind == CL_ROUTINE)
			TRY(cl_require(p->arena, p->env.catalog, t->owner,
			    CL_ROUTINE, x->references[i].id, CL_EXECUTE));
	return str_eq(x->method, STR("search"))
		   ? define_search(p, t, ci, x)
		   : gw_index_options_set(
			 p->arena, x->method, &ci->options, &x->options);
}

struct err *
gw_util_index(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_index *ci = p->st->stmt->u.create_index;
	struct cl_index index = {.id = 0};
	struct gw_index_def def = {
	    .index = &index, .if_not_exists = ci->if_not_exists};
	const struct cl_table *t;
	struct str *parts;
	bool created;

	(void)s;
	TRY(find_table(p, &ci->table, &t));
	TRY(sql_series_refuse(p->arena, t, "CREATE INDEX"));
	TRY(gw_check_tablespace(p->arena, ci->tablespace));
	TRY(gw_check_method(p->arena, ci->method, "INDEX"));
	TRY(gw_register_index_columns(p, ci, &t));
	TRY(gw_index_bind(p, t, ci, &index, &parts));
	if (!cl_has_level(p->env.catalog, CL_FEATURE_OPTIONAL_FIELDS))
		drop_unstorable(p->arena, &index);
	if (cl_has_level(p->env.catalog, CL_FEATURE_INVERTED_INDEXES))
		ex_inverted_define(p->arena, t, &index);
	ex_gist_define(
	    p->arena, t, cl_catalog_cluster(p->env.catalog)->level, &index);
	def.parts = parts;
	def.name = ci->name ? str_c(ci->name) : STR_NONE;
	TRY(t->partitioning.strategy
		? gw_partition_create_index(p, t, &def, &created)
		: gw_index_create(p, t, &def, &created));
	if (!created)
		gw_util_notice(p, ERRCODE_DUPLICATE_TABLE,
		    "relation \"%s\" already exists, skipping", ci->name);
	else if (!ex_index_is_stored(&index) && !index.inverted)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "the %s index is recorded, but queries do not use it",
		    ci->method);
	return NULL;
}

/* ---- finding one ---- */

struct err *
gw_index_find(struct gw_portal *p, const struct sql_name *name, bool if_exists,
    struct gw_named_index *out)
{
	struct gw_target t;

	*out = (struct gw_named_index){.table = NULL};
	TRY(gw_target_relation(p, name, if_exists, &t));
	if (!t.object)
		return NULL;
	TRY(gw_target_check_kind(p, &t, name->name, SQL_OBJ_INDEX));
	if (t.part == GW_TARGET_KEY_INDEX) {
		out->table = &t.object->u.table;
	} else {
		out->index = &t.object->u.index;
		out->table =
		    cl_catalog_table(p->env.catalog, out->index->table);
	}
	return p->st->stmt->kind == SQL_STMT_REINDEX
		   ? gw_target_must_maintain(p, &t)
		   : gw_target_must_own(p, &t);
}

/* ---- ALTER INDEX ---- */

struct altering {
	const struct sql_alter_table *stmt;
	struct str method;
};

static struct err *
edit_options(struct arena *a, struct str *options, void *arg)
{
	const struct altering *x = arg;

	for (uint32_t i = 0; i < x->stmt->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &x->stmt->cmds[i];

		if (str_eq(x->method, STR("search")))
			TRY(gw_search_index_check_change(a, &cmd->options));
		if (cmd->kind == SQL_ALTER_SET_OPTIONS)
			TRY(gw_index_options_set(
			    a, x->method, &cmd->options, options));
		if (cmd->kind != SQL_ALTER_RESET_OPTIONS)
			continue;
		for (uint32_t k = 0; k < cmd->options.n; k++) {
			const struct sql_option *o = &cmd->options.items[k];

			if (o->kind != SQL_OPT_NONE)
				return ERR(a, ERRCODE_SYNTAX_ERROR,
				    "RESET must not include values for "
				    "parameters");
			*options =
			    cl_options_reset(a, *options, str_c(o->name));
		}
	}
	return NULL;
}

static struct err *
check_command(
    struct gw_portal *p, const struct sql_alter_cmd *cmd, bool *changes)
{
	switch (cmd->kind) {
	case SQL_ALTER_SET_OPTIONS:
	case SQL_ALTER_RESET_OPTIONS:
	case SQL_ALTER_STATISTICS:
		*changes = true;
		return NULL;
	case SQL_ALTER_TABLESPACE:
		return gw_check_tablespace(p->arena, cmd->name);
	case SQL_ALTER_OWNER:
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER INDEX ... OWNER TO cannot be combined with other "
		    "actions");
	case SQL_ALTER_OTHER:
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "ALTER INDEX ... %s is not supported yet", cmd->name);
	default:
		return err_detail(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"this ALTER action cannot be performed on relation "
			"\"%s\"",
			p->st->stmt->u.alter_table.table.name),
		    "This operation is not supported for indexes.");
	}
}

struct err *
gw_util_alter_index(struct gw_session *s, struct gw_portal *p)
{
	struct altering x = {.stmt = &p->st->stmt->u.alter_table};
	struct gw_options_change change = {.edit = edit_options, .arg = &x};
	struct gw_named_index found;
	bool changes = false;

	(void)s;
	TRY(gw_index_find(p, &x.stmt->table, x.stmt->if_exists, &found));
	if (!found.table)
		return NULL;
	if (x.stmt->cmds[0].kind == SQL_ALTER_ATTACH)
		return gw_partition_attach_index(
		    p, &found, &x.stmt->cmds[0].partition->table);
	change.targets =
	    NEW_N(p->arena, struct gw_index_target, x.stmt->n_cmds);
	for (uint32_t i = 0; i < x.stmt->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &x.stmt->cmds[i];

		TRY(check_command(p, cmd, &changes));
		if (cmd->kind == SQL_ALTER_STATISTICS)
			TRY(gw_index_statistics_target(p, &found, cmd,
			    &change.targets[change.n_targets++]));
	}
	change.table = found.table->id;
	if (found.index) {
		change.index = found.index->id;
		x.method = found.index->method;
	}
	return changes ? gw_ddl_index_options(&p->stmt, p->arena, &change)
		       : NULL;
}
