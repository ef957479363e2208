/* Settings for storage and statistics. Those of PostgreSQL's heap have no
 * effect here, but are checked and kept, so that tools read back what they set.
 */
#include <float.h>
#include <limits.h>

#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "cluster/options.h"
#include "cluster/publication.h"
#include "gateway/commands/table/alter.h"
#include "gateway/schema/table_options.h"
#include "sql/bind/system.h"

#define STATISTICS_MAX 10000

/* ---- parameters ---- */

enum parameter_type { BOOLEAN, INTEGER, REAL, BOOLEAN_OR_AUTO };
enum { OF_TABLE = 1, OF_TOAST = 2, OF_BOTH = 3, OF_COLUMN = 4 };

static const struct parameter {
	const char *name;
	unsigned of;
	enum parameter_type type;
	double min, max;
} parameters[] = {
    {"autovacuum_analyze_scale_factor", OF_TABLE, REAL, 0, 100},
    {"autovacuum_analyze_threshold", OF_TABLE, INTEGER, 0, INT_MAX},
    {"autovacuum_enabled", OF_BOTH, BOOLEAN, 0, 0},
    {"autovacuum_freeze_max_age", OF_BOTH, INTEGER, 1e5, 2e9},
    {"autovacuum_freeze_min_age", OF_BOTH, INTEGER, 0, 1e9},
    {"autovacuum_freeze_table_age", OF_BOTH, INTEGER, 0, 2e9},
    {"autovacuum_multixact_freeze_max_age", OF_BOTH, INTEGER, 1e4, 2e9},
    {"autovacuum_multixact_freeze_min_age", OF_BOTH, INTEGER, 0, 1e9},
    {"autovacuum_multixact_freeze_table_age", OF_BOTH, INTEGER, 0, 2e9},
    {"autovacuum_vacuum_cost_delay", OF_BOTH, REAL, 0, 100},
    {"autovacuum_vacuum_cost_limit", OF_BOTH, INTEGER, 1, 1e4},
    {"autovacuum_vacuum_insert_scale_factor", OF_BOTH, REAL, 0, 100},
    {"autovacuum_vacuum_insert_threshold", OF_BOTH, INTEGER, -1, INT_MAX},
    {"autovacuum_vacuum_scale_factor", OF_BOTH, REAL, 0, 100},
    {"autovacuum_vacuum_threshold", OF_BOTH, INTEGER, 0, INT_MAX},
    {"fillfactor", OF_TABLE, INTEGER, 10, 100},
    {"log_autovacuum_min_duration", OF_BOTH, INTEGER, -1, INT_MAX},
    {"n_distinct", OF_COLUMN, REAL, -1, DBL_MAX},
    {"n_distinct_inherited", OF_COLUMN, REAL, -1, DBL_MAX},
    {"parallel_workers", OF_TABLE, INTEGER, 0, 1024},
    {"toast_tuple_target", OF_TABLE, INTEGER, 128, 8160},
    {"user_catalog_table", OF_TABLE, BOOLEAN, 0, 0},
    {"vacuum_index_cleanup", OF_BOTH, BOOLEAN_OR_AUTO, 0, 0},
    {"vacuum_truncate", OF_BOTH, BOOLEAN, 0, 0},
};

static const struct parameter *
find_parameter(const struct sql_option *o, unsigned of)
{
	if (o->space && (of != OF_TABLE || strcmp(o->space, "toast") != 0))
		return NULL;
	for (size_t i = 0; i < sizeof parameters / sizeof *parameters; i++)
		if (strcmp(o->name, parameters[i].name) == 0 &&
		    parameters[i].of & (o->space ? OF_TOAST : of))
			return &parameters[i];
	return NULL;
}

bool
gw_is_storage_parameter(const struct sql_option *o)
{
	return find_parameter(o, OF_TABLE);
}

static struct err *
check_value(struct arena *a, const struct parameter *p, const char *text)
{
	static const char *const names[] = {
	    "boolean", "integer", "floating point", "enum"};
	bool numeric = p->type == INTEGER || p->type == REAL;
	int digits = p->type == REAL ? 6 : 0;
	struct val v;

	if (p->type == BOOLEAN_OR_AUTO && strcmp(text, "auto") == 0)
		return NULL;
	if (ex_in(a, &ex_env_default, numeric ? EX_FLOAT8 : EX_BOOL, -1,
		str_c(text), &v))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for %s option \"%s\": %s", names[p->type],
		    p->name, text);
	if (!numeric || (v.u.d >= p->min && v.u.d <= p->max))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		"value %s out of bounds for option \"%s\"", text, p->name),
	    "Valid values are between \"%.*f\" and \"%.*f\".", digits, p->min,
	    digits, p->max);
}

static struct err *
check_once(
    struct arena *a, const struct sql_options *all, const struct sql_option *o)
{
	for (const struct sql_option *k = all->items; k < o; k++)
		if (!k->space == !o->space && strcmp(k->name, o->name) == 0)
			return gw_without_position(gw_option_repeated(a, o));
	return NULL;
}

/* There are no TOAST tables that could keep their parameters. */
static struct err *
set_parameters(struct arena *a, const struct sql_options *all, unsigned of,
    struct str *list)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct sql_option *o = &all->items[i];
		const struct parameter *p = find_parameter(o, of);
		const char *text = "true";

		if (!p && of == OF_COLUMN)
			return gw_without_position(gw_option_unknown(a, o));
		if (!p)
			continue;
		if (o->kind != SQL_OPT_NONE)
			TRY(sql_option_text(a, o, &text));
		TRY(check_once(a, all, o));
		TRY(check_value(a, p, text));
		if (!o->space)
			*list = cl_options_set(
			    a, *list, str_c(o->name), str_c(text));
	}
	return NULL;
}

struct err *
gw_storage_parameters(
    struct arena *a, const struct sql_options *options, struct str *list)
{
	return set_parameters(a, options, OF_TABLE, list);
}

static struct err *
reset_parameters(
    struct arena *a, const struct sql_options *all, struct str *list)
{
	for (uint32_t i = 0; i < all->n; i++) {
		const struct sql_option *o = &all->items[i];

		if (o->kind != SQL_OPT_NONE)
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "RESET must not include values for parameters");
		if (!o->space)
			*list = cl_options_reset(a, *list, str_c(o->name));
	}
	return NULL;
}

/* ---- columns ---- */

struct err *
gw_compression_of(struct arena *a, const char *method, struct cl_column *c)
{
	c->compression = 0;
	if (!method || strcmp(method, "default") == 0)
		return NULL;
	if (ex_type(c->type)->len >= 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "column data type %s does not support compression",
		    ex_type_format(a, c->type, -1));
	if (strcmp(method, "pglz") != 0 && strcmp(method, "lz4") != 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid compression method \"%s\"", method);
	c->compression = (uint8_t)method[0];
	return NULL;
}

struct err *
gw_storage_of(struct arena *a, const char *mode, struct cl_column *c)
{
	static const char *const names[] = {
	    "plain", "external", "extended", "main"};
	size_t i = 0, n = sizeof names / sizeof *names;

	c->storage = 0;
	if (!mode || strcasecmp(mode, "default") == 0)
		return NULL;
	while (i < n && strcasecmp(names[i], mode) != 0)
		i++;
	if (i == n)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid storage type \"%s\"", mode);
	if (i && ex_type(c->type)->len >= 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "column data type %s can only have storage PLAIN",
		    ex_type_format(a, c->type, -1));
	c->storage = (uint8_t) "pexm"[i];
	return NULL;
}

static struct err *
set_statistics(struct gw_edit *e)
{
	int32_t target = e->cmd->number;

	if (e->column->is_virtual)
		return ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot alter statistics on virtual generated column "
		    "\"%s\"",
		    e->cmd->name);
	if (target < -1)
		return ERR(e->a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "statistics target %d is too low", target);
	if (target > STATISTICS_MAX) {
		target = STATISTICS_MAX;
		e->notice = ERR(e->a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "lowering statistics target to %d", target);
		e->notice->severity = ERR_WARNING;
	}
	e->column->statistics = (uint32_t)(target + 1);
	return NULL;
}

static struct err *
edit_column(struct gw_edit *e)
{
	const struct sql_alter_cmd *cmd = e->cmd;

	e->cosmetic = true;
	switch (cmd->kind) {
	case SQL_ALTER_STATISTICS:
		return set_statistics(e);
	case SQL_ALTER_STORAGE:
		return gw_storage_of(e->a, cmd->word, e->column);
	case SQL_ALTER_COMPRESSION:
		return gw_compression_of(e->a, cmd->word, e->column);
	case SQL_ALTER_COLUMN_SET:
		return set_parameters(
		    e->a, &cmd->options, OF_COLUMN, &e->column->options);
	default:
		return reset_parameters(
		    e->a, &cmd->options, &e->column->options);
	}
}

struct err *
gw_alter_column_storage(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	if (!cmd->name)
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot refer to non-index column by number");
	return gw_alter_edit_column(x, cmd, edit_column, NULL);
}

/* ---- tables ---- */

/* *index is NULL for the index of the key by which the rows are stored. */
static struct err *
find_index(struct gw_edit *e, const struct cl_index **index, uint32_t *oid)
{
	const struct cl_table *t = e->table;
	const char *name = e->cmd->name;
	const struct cl_object *o =
	    cl_find_relation(e->ch->catalog, t->schema, str_c(name));

	*index = NULL;
	*oid = sql_pkey_oid(cl_table_oid(t));
	if (cl_table_has_key(t) && str_eq(t->pkey_name, str_c(name)))
		return NULL;
	if (!o)
		return ERR(e->a, ERRCODE_UNDEFINED_OBJECT,
		    "index \"%s\" for table \"%.*s\" does not exist", name,
		    STR_FMT(t->name));
	if (o->kind != CL_INDEX)
		return ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not an index", name);
	if (o->u.index.table != t->id)
		return ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not an index for table \"%.*s\"", name,
		    STR_FMT(t->name));
	*index = &o->u.index;
	*oid = cl_object_oid(o);
	return NULL;
}

static struct err *
cluster_on(struct gw_edit *e)
{
	const struct cl_index *index;

	e->table->cluster_index = 0;
	if (!e->cmd->name)
		return NULL;
	TRY(find_index(e, &index, &e->table->cluster_index));
	if (index && index->where.len)
		return ERR(e->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot cluster on partial index \"%s\"", e->cmd->name);
	/* CLUSTER leaves no mark on a partitioned table. */
	e->unchanged = e->table->partitioning.strategy &&
		       e->run->p->st->stmt->kind == SQL_STMT_VACUUM;
	return NULL;
}

static struct err *
unfit_identity(struct gw_edit *e, const char *sqlstate, const char *kind)
{
	return ERR(e->a, sqlstate,
	    "cannot use %s index \"%s\" as replica identity", kind,
	    e->cmd->name);
}

static struct err *
replica_identity(struct gw_edit *e)
{
	struct cl_table *t = e->table;
	const struct cl_index *index;

	t->replica_identity =
	    e->cmd->number == 'd' ? 0 : (uint32_t)e->cmd->number;
	t->replica_index = 0;
	if (!e->cmd->name)
		return NULL;
	TRY(find_index(e, &index, &t->replica_index));
	if (!index)
		return NULL;
	if (!index->unique)
		return unfit_identity(
		    e, ERRCODE_WRONG_OBJECT_TYPE, "non-unique");
	if (index->deferrable)
		return unfit_identity(
		    e, ERRCODE_FEATURE_NOT_SUPPORTED, "non-immediate");
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (!index->columns[i].column)
			return unfit_identity(
			    e, ERRCODE_FEATURE_NOT_SUPPORTED, "expression");
	if (index->where.len)
		return unfit_identity(
		    e, ERRCODE_FEATURE_NOT_SUPPORTED, "partial");
	for (uint32_t i = 0; i < index->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, index->columns[i].column);

		if (!(c->flags & CL_COL_NOT_NULL))
			return ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
			    "index \"%s\" cannot be used as replica identity "
			    "because "
			    "column \"%.*s\" is nullable",
			    e->cmd->name, STR_FMT(c->name));
	}
	return NULL;
}

/* A publication that lists the table would silently stop sending it. */
static struct err *
check_unlisted(struct gw_edit *e)
{
	const struct cl_catalog *c = e->ch->catalog;
	const struct cl_object *pub;

	for (size_t at = 0; (pub = cl_each(c, CL_PUBLICATION, &at));)
		if (cl_publication_entry(c, CL_PUBLICATION_TABLE, pub->id,
			cl_table_oid(e->table)))
			return err_detail(
			    ERR(e->a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
				"cannot change table \"%.*s\" to unlogged "
				"because it is part of a publication",
				STR_FMT(e->table->name)),
			    "Unlogged relations cannot be replicated.");
	return NULL;
}

/* The sequences that the table owns change with it. */
static void
set_unlogged(struct gw_edit *e, bool unlogged)
{
	const struct cl_catalog *c = e->ch->catalog;
	const struct cl_object *o;

	if (e->table->unlogged == unlogged)
		return;
	e->table->unlogged = unlogged;
	if (!cl_has_level(c, CL_FEATURE_OBJECT_DETAILS))
		return;
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_SEQUENCES, e->table->id, &at));) {
		struct cl_object changed = *o;

		if (o->unnamed)
			continue;
		changed.u.sequence.unlogged = unlogged;
		cl_ddl_replace(e->ch->ddl, &changed);
	}
}

/* Version 18 still lets a partitioned table of an earlier one become logged. */
static struct err *
set_persistence(struct gw_edit *e, bool unlogged)
{
	if (e->table->partitioning.strategy && e->env.postgres >= 18 &&
	    (unlogged || !e->table->unlogged))
		return err_detail(
		    ERR(e->a, ERRCODE_WRONG_OBJECT_TYPE,
			"ALTER action SET %s cannot be performed on relation "
			"\"%.*s\"",
			unlogged ? "UNLOGGED" : "LOGGED",
			STR_FMT(e->table->name)),
		    "This operation is not supported for partitioned tables.");
	if (cl_id_is_temp(e->table->id))
		return ERR(e->a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "cannot change logged status of table \"%.*s\" because it "
		    "is "
		    "temporary",
		    STR_FMT(e->table->name));
	if (unlogged)
		TRY(check_unlisted(e));
	set_unlogged(e, unlogged);
	return NULL;
}

static struct err *
edit_table(struct gw_edit *e)
{
	const struct sql_alter_cmd *cmd = e->cmd;

	e->cosmetic = true;
	switch (cmd->kind) {
	case SQL_ALTER_SET_OPTIONS:
		return gw_storage_parameters(
		    e->a, &cmd->options, &e->table->options);
	case SQL_ALTER_RESET_OPTIONS:
		return reset_parameters(
		    e->a, &cmd->options, &e->table->options);
	case SQL_ALTER_CLUSTER_ON:
		return cluster_on(e);
	case SQL_ALTER_REPLICA_IDENTITY:
		return replica_identity(e);
	default:
		return set_persistence(e, cmd->kind == SQL_ALTER_SET_UNLOGGED);
	}
}

struct err *
gw_alter_table_storage(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	switch (cmd->kind) {
	case SQL_ALTER_NOTHING:
		return NULL;
	case SQL_ALTER_ACCESS_METHOD:
		return gw_check_method(x->a, cmd->name, "TABLE");
	case SQL_ALTER_TABLESPACE:
		return gw_check_tablespace(x->a, cmd->name);
	default:
		return gw_alter_edit(x, cmd, edit_table, NULL);
	}
}
