/* What wal2json says about a table and its columns. It is worked out once for
 * each version of the table. */
#include "cluster/catalog_kind.h"
#include "cluster/publication.h"
#include "expr/func.h"
#include "expr/json/to_json.h"
#include "gateway/replication/wal2json.h"
#include "gateway/system/objects.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"

#define FN_FORMAT_TYPE 1081u

static struct str
quoted(struct arena *a, struct str text)
{
	struct buf b;

	buf_init(&b, a);
	json_quote(&b, text);
	return buf_view(&b);
}

/* The name in pg_type, such as "_int4". */
static struct str
internal_name(struct arena *a, const struct cl_catalog *c, uint32_t type)
{
	const struct cl_object *user = sql_type_object(c, type);
	struct str name;

	if (!user)
		return str_c(ex_type(type)->name);
	name = ex_type_kind(type) == EX_KIND_MULTIRANGE
		   ? user->u.type.multirange
		   : cl_object_label(user);
	return type & EX_USER_ARRAY
		   ? str_c(arena_printf(a, "_%.*s", STR_FMT(name)))
		   : name;
}

/* As format_type, but a name that is one quoted identifier loses its quotes. */
static struct err *
declared_name(const struct gw_output *o, struct arena *a, uint32_t type,
    int32_t typmod, struct str *out)
{
	const struct val args[] = {
	    val_int(EX_OID, type), val_int(EX_INT4, typmod)};
	struct val name = val_null(EX_TEXT);

	TRY(ex_func(FN_FORMAT_TYPE)
		->fn(&(struct ex_ctx){.arena = a, .env = o->ex}, args, 2,
		    &name));
	*out = name.u.s;
	if (*out->p == '"' &&
	    memchr(out->p + 1, '"', out->len - 1) == out->p + out->len - 1)
		*out = str_of(out->p + 1, out->len - 2);
	return NULL;
}

/* Version 2 applies `include-domain-data-type` only to the name. */
static struct err *
describe_type(const struct gw_output *o, struct arena *a,
    const struct gw_json_options *options, const struct gw_json_table *t,
    struct gw_json_column *out)
{
	const struct cl_column *c = &t->shown->table->columns[out->at];
	uint32_t base = c->type == EX_UNKNOWN ? EX_TEXT : c->type;
	uint32_t declared = c->domain ? c->domain : base;
	uint32_t named = options->base_types && !(c->domain & EX_USER_ARRAY)
			     ? base
			     : declared;
	struct str name = internal_name(a, t->shown->env->catalog, named);

	if (options->typmod)
		TRY(declared_name(
		    o, a, named, named == base ? c->typmod : -1, &name));
	out->type = quoted(t->arena, name);
	out->value_type = out->type_oid =
	    options->version == 1 ? named : declared;
	return NULL;
}

static struct err *
describe_default(
    struct arena *a, const struct gw_json_table *t, struct gw_json_column *out)
{
	const struct cl_column *c = &t->shown->table->columns[out->at];
	struct str text;

	out->default_value = STR("null");
	if (!gw_has_default(c) || c->generated)
		return NULL;
	TRY(sql_print_default(&(struct sql_print){a, t->shown->env, false},
	    t->shown->table, c, &text));
	out->default_value = quoted(t->arena, text);
	return NULL;
}

/* Version 1 shows the key only if it is the replica identity by default. */
static struct cl_primary
shown_key(const struct gw_json_options *options, const struct gw_shown_table *t)
{
	struct cl_primary key;

	if (!cl_table_primary(t->env->catalog, t->table, &key) ||
	    (key.index && key.index->deferrable) ||
	    (options->version == 1 && t->table->replica_identity))
		return (struct cl_primary){.n = 0};
	return key;
}

struct err *
gw_json_describe(const struct gw_output *o, struct arena *a,
    const struct gw_json_options *options, struct gw_json_table *t)
{
	const struct cl_table *table = t->shown->table;
	struct str schema =
	    sql_schema_name(t->shown->env->catalog, table->schema);
	const struct cl_primary key = shown_key(options, t->shown);
	uint32_t position = 0;

	t->wanted =
	    !gw_json_list_has(&options->filtered_tables, schema, table->name) &&
	    (!options->added_tables.given ||
		gw_json_list_has(&options->added_tables, schema, table->name));
	t->schema = quoted(t->arena, schema);
	t->name = quoted(t->arena, table->name);
	t->has_primary_key = key.n > 0;
	t->columns =
	    NEW_N(t->arena, struct gw_json_column, table->n_columns + 1);
	for (uint32_t i = 0; t->wanted && i < table->n_columns; i++) {
		const struct cl_column *c = &table->columns[i];
		struct gw_json_column *out = &t->columns[t->n_columns];

		position += !(c->flags & CL_COL_HIDDEN);
		if (!t->shown->listed[i])
			continue;
		t->n_columns++;
		*out = (struct gw_json_column){.at = i,
		    .name = quoted(t->arena, c->name),
		    .position = position,
		    .optional = !(c->flags & CL_COL_NOT_NULL),
		    .in_primary_key = cl_ids_have(key.columns, key.n, c->id)};
		TRY(describe_type(o, a, options, t, out));
		if (options->defaults)
			TRY(describe_default(a, t, out));
	}
	return NULL;
}
