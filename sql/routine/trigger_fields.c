#include "sql/routine/trigger_fields.h"

#include <ctype.h>
#include <strings.h>

#include "cluster/catalog_kind.h"
#include "cluster/oid.h"
#include "sql/parse/lex.h"
#include "sql/partition/cache.h"
#include "sql/sql.h"

/* This runs for each statement, so it looks only at the text after dots. A
 * false match costs nothing but time. */
static uint32_t
named_fields(struct str text)
{
	uint32_t fields = 0;
	const char *dot;

	while (text.len && (dot = memchr(text.p, '.', text.len))) {
		text = str_skip(text, (size_t)(dot - text.p) + 1);
		while (text.len &&
		       (isspace((unsigned char)*text.p) || *text.p == '"'))
			text = str_skip(text, 1);
		for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++) {
			struct str name = cl_system_column(id)->name;

			if (text.len >= name.len &&
			    strncasecmp(text.p, name.p, name.len) == 0)
				fields |= SQL_SYSTEM_FIELD(id);
		}
	}
	return fields;
}

uint32_t
sql_trigger_fields(const struct cl_catalog *c, const struct cl_trigger *t)
{
	const struct cl_object *o = cl_find(c, CL_ROUTINE, t->routine);
	uint32_t fields = o ? named_fields(o->u.routine.body.text) : 0;

	if (!fields || !cl_has_level(c, CL_FEATURE_SYSTEM_TYPES))
		return 0;
	o = cl_relation_by_oid(c, t->relation);
	if (!o || o->kind != CL_TABLE)
		return 0;
	if (o->u.table.open || o->u.table.series.window_us)
		fields &= SQL_SYSTEM_FIELD(CL_COLUMN_TABLEOID);
	for (uint32_t id = CL_COLUMN_CTID; id <= CL_COLUMN_LAST; id++)
		if (cl_table_column(&o->u.table, cl_system_column(id)->name))
			fields &= ~SQL_SYSTEM_FIELD(id);
	return fields;
}

static bool
names_xid(const struct cl_catalog *c, const struct cl_trigger *g)
{
	struct str text =
	    cl_find(c, CL_ROUTINE, g->routine)->u.routine.body.text;
	struct sql_lexer lexer = {.text = text};
	struct sql_token t;

	while ((t = sql_lex_next(&lexer)).kind != SQL_TOK_END)
		if (sql_token_is_word(text, t, "txid_current") ||
		    sql_token_is_word(text, t, "pg_current_xact_id"))
			return true;
	return false;
}

static bool
reads_version(const struct cl_catalog *c, const struct cl_trigger *g)
{
	return sql_trigger_fields(c, g) & SQL_VERSION_FIELDS;
}

bool
sql_trigger_needs_xid(const struct cl_catalog *c, const struct cl_trigger *t)
{
	return reads_version(c, t) && names_xid(c, t);
}

/* Tests the UPDATE and DELETE triggers of t and of the tables below it. */
static bool
any_trigger(struct arena *a, const struct sql_env *env,
    const struct cl_table *t,
    bool (*test)(const struct cl_catalog *, const struct cl_trigger *))
{
	const struct cl_catalog *c = env->catalog;
	const struct cl_table *const *all = &t;
	const struct cl_trigger *g;
	uint32_t n = 1;

	if (!cl_kind_count(c, CL_TRIGGER))
		return false;
	if (t->partitioning.strategy)
		all = sql_part_representatives(a, env, t, &n);
	for (uint32_t i = 0; i < n; i++)
		for (size_t at = 0;
		     (g = cl_trigger_each(c, cl_table_oid(all[i]), &at));)
			if (g->type & (CL_TRIGGER_UPDATE | CL_TRIGGER_DELETE) &&
			    test(c, g))
				return true;
	return false;
}

bool
sql_triggers_need_xmin(
    struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	return any_trigger(a, env, t, reads_version);
}

bool
sql_triggers_need_xid(
    struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	return any_trigger(a, env, t, sql_trigger_needs_xid);
}
