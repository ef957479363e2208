/* Makes the rows of a system relation. */
#include <stdlib.h>

#include "base/order.h"
#include "cluster/catalog_link.h"
#include "expr/array/array.h"
#include "expr/scalar/system_types.h"
#include "gateway/session/context.h"
#include "gateway/session/txn/txn_definitions.h"
#include "gateway/system/caller.h"
#include "gateway/system/relation.h"
#include "gateway/system/versions.h"
#include "sql/access/need.h"
#include "sql/bind/compatibility.h"

#define ROWS_PER_BREATH 256u
#define NAMED_FEW       16u /* objects; a scan has a higher fixed cost */

/* ---- columns ---- */

static uint32_t
position_in(const struct gw_system *s, struct str name)
{
	uint32_t i = 0;

	while (i < s->table.n_columns &&
	       !str_eq(str_c(s->table.columns[i].name), name))
		i++;
	return i;
}

/* Finds a renamed column. For one that only another form has, returns the spare
 * place after the row. */
static uint32_t
other_column(struct gw_fill *f, const char *name)
{
	const struct gw_system *s = f->system,
			       *other = gw_system_by_oid(s->table.oid);
	const struct gw_column_change *c =
	    gw_column_change(17, s->table.name, name);

	if (c && c->edit == GW_RENAME)
		return f->at = position_in(
			   s, str_of(c->columns, strcspn(c->columns, " ")));
	while (position_in(other, str_c(name)) == other->table.n_columns) {
		other = other->newer;
		ASSERT(other);
	}
	return s->table.n_columns;
}

/* The search starts at the column that was named last. */
static uint32_t
column_named(struct gw_fill *f, const char *name)
{
	const struct sql_virtual *t = &f->system->table;

	for (uint32_t tried = 0; strcmp(t->columns[f->at].name, name) != 0;
	     tried++) {
		if (tried == t->n_columns)
			return other_column(f, name);
		f->at = f->at + 1 < t->n_columns ? f->at + 1 : 0;
	}
	return f->at;
}

static const struct val *
key_of(const struct gw_fill *f, const char *column)
{
	const struct sql_virtual *t = &f->system->table;

	return f->key && strcmp(t->columns[f->key->column].name, column) == 0
		   ? &f->key->value
		   : NULL;
}

bool
gw_key_oid(const struct gw_fill *f, const char *column, uint32_t *oid)
{
	const struct val *key = key_of(f, column);

	*oid = key ? (uint32_t)key->u.i : 0;
	return key != NULL;
}

bool
gw_key_name(const struct gw_fill *f, const char *column, struct str *name)
{
	const struct val *key = key_of(f, column);

	*name = key ? key->u.s : STR_NONE;
	return key != NULL;
}

bool
gw_wants(struct gw_fill *f, const char *column)
{
	uint32_t i = column_named(f, column);

	return i < f->system->table.n_columns && sql_virtual_wants(f->out, i);
}

/* ---- values ---- */

void
gw_set(struct gw_fill *f, const char *column, struct val v)
{
	struct val *to = &f->row[column_named(f, column)];

	v.type = to->type;
	*to = v;
}

void
gw_set_int(struct gw_fill *f, const char *column, int64_t i)
{
	struct val *to = &f->row[column_named(f, column)];

	*to = to->type == EX_FLOAT4   ? val_double(EX_FLOAT4, (float)i)
	      : to->type == EX_FLOAT8 ? val_double(EX_FLOAT8, (double)i)
				      : val_int(to->type, i);
}

void
gw_set_bool(struct gw_fill *f, const char *column, bool b)
{
	gw_set(f, column, val_bool(b));
}

void
gw_set_char(struct gw_fill *f, const char *column, char c)
{
	if (gw_wants(f, column))
		gw_set_str(
		    f, column, arena_str(f->scratch, str_of(&c, c != 0)));
}

void
gw_set_str(struct gw_fill *f, const char *column, struct str s)
{
	gw_set(f, column, val_str(EX_TEXT, s));
}

void
gw_set_text(struct gw_fill *f, const char *column, const char *s)
{
	if (s)
		gw_set_str(f, column, str_c(s));
}

/* Leaves an array that exceeds the statement's memory NULL; gw_emit fails. */
static void
set_array(struct gw_fill *f, struct val *values, uint32_t n)
{
	struct val *to = &f->row[f->at];
	uint32_t elem = ex_type_elem(to->type);

	for (uint32_t i = 0; i < n; i++)
		values[i].type = elem;
	if (ex_type_is_vector(to->type)
		? ex_vector_make(f->scratch, to->type, values, n, to)
		: ex_array_make(f->scratch, elem, values, n, to))
		*to = f->blank[f->at];
}

void
gw_set_ints(
    struct gw_fill *f, const char *column, const uint32_t *v, uint32_t n)
{
	struct val *values;

	if (!gw_wants(f, column))
		return;
	values = NEW_N(f->scratch, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		values[i].u.i = v[i];
	set_array(f, values, n);
}

void
gw_set_strs(
    struct gw_fill *f, const char *column, const struct str *v, uint32_t n)
{
	struct val *values;

	if (!gw_wants(f, column))
		return;
	values = NEW_N(f->scratch, struct val, n + 1);
	for (uint32_t i = 0; i < n; i++)
		values[i].u.s = v[i];
	set_array(f, values, n);
}

/* ---- rows ---- */

static bool
same_key(struct val x, struct val y)
{
	return !x.null && !y.null &&
	       (val_has_bytes(x.type) ? str_eq(x.u.s, y.u.s) : x.u.i == y.u.i);
}

/* A row that has several of the keys belongs to the first of them. */
static bool
belongs_to_key(const struct gw_fill *f)
{
	for (const struct sql_virtual_key *k = f->keys; k < f->key; k++)
		if (k->column != f->key->column &&
		    same_key(k->value, f->row[k->column]))
			return false;
	return same_key(f->key->value, f->row[f->key->column]);
}

struct err *
gw_emit(struct gw_fill *f)
{
	const struct ex_env *ex = f->env->ex;

	if (!f->key || belongs_to_key(f))
		sql_virtual_put(f->out, f->row);
	memcpy(f->row, f->blank, f->system->table.n_columns * sizeof *f->row);
	f->at = 0;
	TRY(arena_check(f->arena));
	arena_reset(f->scratch);
	if (++f->emitted % ROWS_PER_BREATH)
		return NULL;
	return ex->breathe(ex->arg, f->arena);
}

static struct val *
blank_row(struct arena *a, const struct gw_system *s)
{
	struct val *row = NEW_N(a, struct val, s->table.n_columns + 1);

	for (uint32_t i = 0; i < s->table.n_columns; i++) {
		uint32_t type = s->table.columns[i].type;

		row[i].type = type;
		row[i].null = i >= 64 || !(s->not_null >> i & 1) ||
			      ex_type(type)->tag == CL_TAG_ARRAY;
		if (val_has_bytes(type))
			row[i].u.s = STR("");
	}
	return row;
}

/* ---- schemas ---- */

bool
gw_wants_schema(const struct gw_fill *f, uint32_t schema)
{
	return !f->schemas || bsearch(&schema, f->schemas, f->n_schemas,
				  sizeof schema, order_u32);
}

/* Sets f->schemas. The present search path counts beside that of the snapshot,
 * because only some pg_*_is_visible functions read the snapshot. */
static void
find_schemas(struct gw_fill *f, const struct sql_env *present)
{
	const struct sql_schemas paths[] = {
	    sql_schemas_for(f->env, NULL), sql_schemas_for(present, NULL)};
	const struct sql_virtual_key *keys;
	uint32_t n = sql_virtual_schemas(f->out, &keys), *ids;
	bool on_path = false;

	if (!n)
		return;
	ids = NEW_N(f->arena, uint32_t, n + paths[0].n + paths[1].n);
	for (const struct sql_virtual_key *k = keys; k < keys + n; k++) {
		on_path |= k->column == SQL_VIRTUAL_PATH;
		if (!k->value.null)
			ids[f->n_schemas++] =
			    val_has_bytes(k->value.type)
				? sql_schema_id(f->catalog, f->env->database,
				      k->value.u.s)
				: (uint32_t)k->value.u.i;
	}
	for (uint32_t i = 0; on_path && i < 2; i++)
		for (uint32_t k = 0; k < paths[i].n; k++)
			ids[f->n_schemas++] = sql_schema_at(&paths[i], k);
	qsort(ids, f->n_schemas, sizeof *ids, order_u32);
	f->schemas = ids;
}

/* Whether the schemas have fewer objects than have the n keys, as they do if
 * each of many tenants has a table of that name. */
static bool
schemas_beat_keys(const struct gw_fill *f, uint32_t n)
{
	size_t named = 0, inside = 0;

	if (!f->schemas)
		return false;
	for (const struct sql_virtual_key *k = f->keys; k < f->keys + n; k++)
		if (!k->value.null && val_has_bytes(k->value.type))
			named += cl_count_with_name(f->catalog, k->value.u.s);
	for (uint32_t i = 0; i < f->n_schemas; i++)
		inside += cl_linked_count(
		    f->catalog, CL_LINK_CHILDREN, f->schemas[i]);
	return inside + NAMED_FEW < named;
}

/* ---- lookups ---- */

static struct err *
fill_keys(struct gw_fill *f, const struct sql_env *present)
{
	uint32_t n = sql_virtual_keys(f->out, &f->keys);

	find_schemas(f, present);
	if (!n || schemas_beat_keys(f, n))
		return f->system->def->fill(f);
	for (f->key = f->keys; f->key < f->keys + n; f->key++) {
		bool skip = f->key->value.null;

		for (const struct sql_virtual_key *k = f->keys;
		     k < f->key && !skip; k++)
			skip = k->column == f->key->column &&
			       same_key(k->value, f->key->value);
		if (!skip)
			TRY(f->system->def->fill(f));
	}
	return NULL;
}

/* Whether the relation has only definitions. Those that show data or activity
 * by the role's privileges must use the present ones. */
static bool
is_read_in_snapshot(const struct gw_system *s)
{
	struct str views = STR("pg_group, pg_indexes, pg_roles, pg_sequences, "
			       "pg_shadow, pg_user"),
		   view;

	if (s->def->is_table)
		return strcmp(s->def->name, "pg_statistic_ext_data") != 0;
	while ((view = str_next_item(&views)).len)
		if (str_eq(view, str_c(s->def->name)))
			return true;
	return s->schema == SQL_SCHEMA_INFORMATION;
}

static struct err *
fill_rows(struct gw_fill *f)
{
	const struct sql_env *present = f->env;
	struct gw_env *room;
	bool begun = false;
	struct err *e;

	if (is_read_in_snapshot(f->system))
		TRY(gw_describing_begin(f->session, f->arena, &begun));
	if (!begun)
		return fill_keys(f, present);
	room = NEW(f->arena, struct gw_env);
	gw_names_env(f->session, room)->role = f->env->role;
	f->env = &room->sql;
	f->catalog = f->env->catalog;
	e = fill_keys(f, present);
	gw_describing_end(f->session);
	return e;
}

struct err *
gw_system_fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *source, struct arena *a, struct sql_virtual_rows *out)
{
	struct gw_fill f = {.session = gw_session_of(env->ex->arg),
	    .env = env,
	    .catalog = env->catalog,
	    .source = source,
	    .arena = a,
	    .system = gw_system_by_oid(t->oid),
	    .out = out};
	struct err *e;

	while (f.system->newer && t->columns != f.system->table.columns)
		f.system = f.system->newer;
	/* In PostgreSQL these views call a restricted function, and a view does
	 * not lend its owner's EXECUTE privilege. */
	if (t->restricted && !t->is_table && !t->secret)
		TRY(sql_require_virtual(a, env->catalog, env->role, t));
	if (!f.system->def->fill)
		return NULL;
	f.scratch = arena_new(a, "catalog row");
	f.blank = blank_row(a, f.system);
	f.row = arena_dup(a, f.blank, (t->n_columns + 1) * sizeof *f.row);
	e = fill_rows(&f);
	if (e)
		e = err_copy(a, e);
	arena_free(f.scratch);
	return e;
}

/* ---- functions ---- */

struct err *
gw_caller_of(const struct ex_ctx *ctx, struct gw_caller *out)
{
	struct gw_session *s;

	if (!ctx->env || !ctx->env->names)
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "system functions cannot be used in this context");
	s = gw_session_of(ctx->env->arg);
	out->session = s;
	out->catalog = gw_session_catalog(s);
	gw_session_env(s, out->catalog, &out->ex, out->path, &out->env);
	/* pg_dump hides warnings, so it must get no placeholders. */
	if (gw_query_dumps(s) &&
	    !sql_written_for(ctx->arena, &out->env, SQL_RELEASE_11))
		out->env.notice = NULL;
	return NULL;
}

void
gw_set_nonempty(struct gw_fill *f, const char *column, struct str text)
{
	if (text.len)
		gw_set_str(f, column, text);
}

void
gw_set_time(struct gw_fill *f, const char *column, uint64_t wall_us)
{
	if (wall_us)
		gw_set_int(f, column, gw_timestamp_of(wall_us));
}
