#include "gateway/commands/index/index_statistics.h"

#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/pg_stats.h"

#define TARGET_MAX 10000

struct err *
gw_statistics_target(struct gw_portal *p, int32_t target, uint32_t *stored)
{
	if (target < -1)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "statistics target %d is too low", target);
	if (target > TARGET_MAX) {
		target = TARGET_MAX;
		gw_session_warn(p->session, p->arena,
		    ERRCODE_INVALID_PARAMETER_VALUE,
		    "lowering statistics target to %d", target);
	}
	*stored = (uint32_t)(target + 1);
	return NULL;
}

static struct err *
find_expression(struct arena *a, const struct gw_named_index *x,
    const struct sql_alter_cmd *cmd, uint32_t *out)
{
	const struct gw_pg_class class = {.table = x->table, .index = x->index};
	struct str name = x->index ? x->index->name : x->table->pkey_name;

	for (*out = 0; *out < gw_index_n_columns(&class); ++*out) {
		struct gw_index_column c = gw_index_column(&class, *out);
		bool is_key = *out < gw_index_n_keys(&class);
		struct err *e;

		if (cmd->name
			? !str_eq(gw_index_column_name(c), str_c(cmd->name))
			: cmd->column_number != *out + 1)
			continue;
		if (!c.column)
			return NULL;
		e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot alter statistics on %s column \"%.*s\" of index "
		    "\"%.*s\"",
		    is_key ? "non-expression" : "included",
		    STR_FMT(c.column->name), STR_FMT(name));
		return is_key ? err_hint(e,
				    "Alter statistics on table column instead.")
			      : e;
	}
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column %s of relation \"%.*s\" does not exist",
	    cmd->name ? arena_printf(a, "\"%s\"", cmd->name)
		      : arena_printf(a, "number %u", cmd->column_number),
	    STR_FMT(name));
}

struct err *
gw_index_statistics_target(struct gw_portal *p, const struct gw_named_index *x,
    const struct sql_alter_cmd *cmd, struct gw_index_target *out)
{
	TRY(gw_statistics_target(p, cmd->number, &out->statistics));
	return find_expression(p->arena, x, cmd, &out->column);
}
