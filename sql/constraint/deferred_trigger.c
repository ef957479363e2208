#include "sql/constraint/deferred_trigger.h"

#include "cluster/oid.h"
#include "expr/extension/moddatetime/moddatetime.h"
#include "expr/record/layout.h"
#include "sql/constraint/author.h"

static const struct {
	uint32_t oid;
	const char *name;
} builtins[] = {
    {SQL_SUPPRESS_REDUNDANT_UPDATES, "suppress_redundant_updates_trigger"},
    {SQL_TSVECTOR_UPDATE, "tsvector_update_trigger"},
    {SQL_TSVECTOR_UPDATE_COLUMN, "tsvector_update_trigger_column"},
};

const char *
sql_builtin_trigger_name(uint32_t oid)
{
	for (size_t i = 0; i < sizeof builtins / sizeof *builtins; i++)
		if (builtins[i].oid == oid)
			return builtins[i].name;
	return oid == EX_MODDATETIME_ROUTINE ? "moddatetime" : NULL;
}

uint32_t
sql_builtin_trigger_oid(const char *name)
{
	for (size_t i = 0; i < sizeof builtins / sizeof *builtins; i++)
		if (strcmp(builtins[i].name, name) == 0)
			return builtins[i].oid;
	return 0;
}

struct sql_trigger_data
sql_trigger_data_of(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t event)
{
	const struct cl_object *schema = cl_find(c, CL_SCHEMA, t->schema);
	uint32_t type = EX_USER_TYPE(EX_KIND_TABLE_ROW, cl_table_row_type(t));

	return (struct sql_trigger_data){.event = event,
	    .relation = cl_table_oid(t),
	    .schema = schema ? schema->u.schema.name : STR(""),
	    .name = t->name,
	    .row_type = type,
	    .old_row = val_null(type),
	    .new_row = val_null(type)};
}

static struct err *
run_trigger_as(struct arena *a, const struct sql_env *env, uint32_t role,
    const struct sql_trigger_data *data, struct val *out)
{
	const char *builtin = sql_builtin_trigger_name(data->trigger->routine);
	struct ex_role_switch *entered;
	struct err *e;

	if (builtin)
		return ERR(a, ERRCODE_TRIGGER_PROTOCOL_VIOLATED,
		    "%s: must be fired BEFORE, for each row", builtin);
	if (!env->run_trigger)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "trigger \"%.*s\" cannot be fired by this statement",
		    STR_FMT(data->trigger->name));
	entered = sql_author_enter(a, env->ex, role);
	e = env->run_trigger(env->ex->arg, a, data, out);
	sql_author_leave(env->ex, entered);
	return e;
}

struct err *
sql_trigger_run(struct arena *a, const struct sql_env *env,
    const struct sql_trigger_data *data, struct val *out)
{
	return run_trigger_as(
	    a, env, sql_trigger_author(env, data->trigger), data, out);
}

uint32_t
sql_trigger_constraint(const struct cl_catalog *c, const struct cl_trigger *t)
{
	const struct cl_object *o;

	while ((o = cl_find(c, CL_TRIGGER, t->inherited_from)))
		t = &o->u.trigger;
	return t->id;
}

bool
sql_trigger_waits(const struct sql_env *env, const struct cl_trigger *t)
{
	return t->deferrable && sql_deferred_waits(env->deferred,
				    sql_trigger_constraint(env->catalog, t),
				    t->initially_deferred);
}

/* The check's key is the trigger's id, its role, the event, the layout and the
 * bytes of OLD and NEW, which are empty for NULL. Their system fields follow,
 * if any are read. */
struct err *
sql_trigger_defer(struct arena *a, const struct sql_env *env,
    const struct sql_trigger_data *data)
{
	struct sql_deferred_check c = {.kind = SQL_CHECK_TRIGGER,
	    .constraint = sql_trigger_constraint(env->catalog, data->trigger),
	    .table = data->relation};
	struct buf b;

	buf_init(&b, a);
	buf_le32(&b, data->trigger->id);
	buf_le32(&b, sql_deferring_role(env, data->trigger));
	buf_le32(&b, data->event);
	buf_le32(&b, sql_deferred_keep_catalog(env->deferred, env->catalog));
	buf_lenstr(&b, data->old_row.null ? STR("") : data->old_row.u.s);
	buf_lenstr(&b, data->new_row.null ? STR("") : data->new_row.u.s);
	if (data->system_fields) {
		buf_le32(&b, data->system_fields);
		buf_lenstr(&b, data->old_id);
		buf_lenstr(&b, data->new_id);
	}
	c.key = buf_view(&b);
	return sql_deferred_add(env->deferred, a, &c);
}

static void
read_row(struct cur *in, struct val *row)
{
	struct str bytes = cur_lenstr(in);

	if (bytes.len)
		*row = val_str(row->type, bytes);
}

struct err *
sql_trigger_resume(struct arena *a, const struct sql_env *env,
    const struct sql_deferred *d, const struct sql_deferred_check *c)
{
	/* The function may add to the queue, which moves the key. */
	struct str key = arena_str(a, c->key);
	struct cur in = {(const uint8_t *)key.p, key.len, false};
	const struct cl_object *trigger =
	    cl_find(env->catalog, CL_TRIGGER, cur_le32(&in));
	uint32_t role = cur_le32(&in);
	const struct cl_object *table =
	    cl_relation_by_oid(env->catalog, c->table);
	struct sql_trigger_data data;
	struct ex_refit refit = {.to = env->catalog};
	struct val result;

	if (!trigger || !table)
		return NULL;
	if (role && !cl_find(env->catalog, CL_ROLE, role))
		return ERR(a, ERRCODE_UNDEFINED_OBJECT,
		    "role %u was concurrently dropped", role);
	data =
	    sql_trigger_data_of(env->catalog, &table->u.table, cur_le32(&in));
	data.trigger = &trigger->u.trigger;
	refit.from = sql_deferred_catalog(d, cur_le32(&in));
	read_row(&in, &data.old_row);
	read_row(&in, &data.new_row);
	TRY(ex_refit(a, &refit, &data.old_row));
	TRY(ex_refit(a, &refit, &data.new_row));
	if (in.left) {
		data.system_fields = cur_le32(&in);
		data.old_id = cur_lenstr(&in);
		data.new_id = cur_lenstr(&in);
	}
	return run_trigger_as(a, env, role, &data, &result);
}
