#include "sql/bind/stored_fields.h"

#include "cluster/catalog_kind.h"
#include "cluster/definition.h"
#include "cluster/oid.h"
#include "sql/bind/column_use.h"
#include "sql/bind/stored.h"
#include "sql/bind/user_type.h"
#include "sql/routine/resolve.h"

/* ---- notes ---- */

/* A note on a relation also serves for its row type. The nameless one of a
 * trigger does not: it lists only some columns. */
const struct cl_reference *
sql_noted_fields(
    const struct cl_reference *notes, uint32_t n, const struct cl_object *o)
{
	for (const struct cl_reference *r = notes; n--; r++)
		if (cl_reference_is_fields(r)
			? r->id == sql_type_oid(o)
			: r->kind == o->kind &&
			      (r->id == o->id || r->id == cl_object_oid(o)) &&
			      r->name.len && o->kind != CL_TYPE)
			return r;
	return NULL;
}

static void
take_note(struct sql_stored_names *s, const struct cl_object *o)
{
	struct cl_reference *note =
	    sql_stored_append(s, CL_TYPE, STR(""), STR(""));

	note->id = sql_type_oid(o);
	note->schema = cl_object_parent_id(o);
	sql_stored_list_columns(s->arena, note, o);
}

static const struct cl_object *
record_type(const struct sql_stored_names *s, uint32_t type)
{
	return s && ex_type_is_record(type)
		   ? sql_type_object(s->session->catalog, type)
		   : NULL;
}

/* NULL means that the text sees the present fields, which are then noted. */
static const struct cl_reference *
use_fields(struct sql_stored_names *s, const struct cl_object *o)
{
	const struct cl_reference *r =
	    o ? sql_noted_fields(s->references, s->n, o) : NULL;

	if (o && !r &&
	    (sql_stored_binds(s) || (s->recording && o->kind == CL_VIEW)))
		take_note(s, o);
	return r;
}

/* Earlier releases expect this note. Otherwise only a use of fields takes one.
 */
void
sql_stored_note_result(const struct sql_env *env, uint32_t type)
{
	struct sql_stored_names *s = env->stored;
	const struct cl_object *o = record_type(s, type & ~EX_USER_ARRAY);

	if (!o || !s->recording || sql_stored_binds(s))
		return;
	for (uint32_t i = 0; i < s->n; i++)
		if (cl_reference_is_fields(&s->references[i]) &&
		    s->references[i].id == sql_type_oid(o))
			return;
	take_note(s, o);
}

/* Both lists are sorted by id. */
static const bool *
dropped_of(
    struct arena *a, const struct cl_reference *r, const struct cl_object *o)
{
	bool *dropped = NEW_N(a, bool, r->n_columns + 1);
	uint32_t n, k = 0;
	const struct cl_column *now = cl_object_columns(o, &n);

	for (uint32_t i = 0; i < r->n_columns; i++) {
		while (k < n && now[k].id < r->columns[i].id)
			k++;
		dropped[i] = k == n || now[k].id != r->columns[i].id ||
			     !sql_column_visible(&now[k]);
	}
	return dropped;
}

/* ---- fields by name ---- */

/* `now` as note r on `o` has it; r may be NULL. */
static const struct ex_shape *
as_noted(struct arena *a, const struct cl_reference *r,
    const struct cl_object *o, const struct ex_shape *now)
{
	struct ex_field *fields;
	struct ex_shape seen;
	const bool *dropped;

	if (!r)
		return now;
	dropped = dropped_of(a, r, o);
	fields = NEW_N(a, struct ex_field, now->n + 1);
	seen = (struct ex_shape){0, fields, now->collations};
	for (uint32_t i = 0; i < r->n_columns && seen.n < now->n; i++) {
		if (dropped[i])
			continue;
		fields[seen.n] = now->fields[seen.n];
		fields[seen.n++].name = arena_cstr(a, r->columns[i].name);
	}
	return arena_dup(a, &seen, sizeof seen);
}

/* A whole row with column aliases has a shape of its own, with their names. */
const struct ex_shape *
sql_seen_shape(struct sql_bind *b, const struct expr *e)
{
	const struct cl_object *o = record_type(b->env->stored, e->type);
	const struct ex_shape *now = sql_shape_of(b, e);
	struct ex_shape seen;

	if (!o || !now)
		return now;
	seen = *as_noted(b->arena, use_fields(b->env->stored, o), o, now);
	if (e->shape)
		seen.fields = e->shape->fields;
	return arena_dup(b->arena, &seen, sizeof seen);
}

bool
sql_sees_names(struct sql_bind *b, uint32_t type, const struct ex_shape *s)
{
	const struct sql_stored_names *stored = b->env->stored;
	const struct cl_object *o = record_type(stored, type);
	const struct ex_shape *seen =
	    o ? sql_shape_of(b, &(struct expr){.type = type}) : NULL;

	if (!seen)
		return false;
	seen = as_noted(b->arena,
	    sql_noted_fields(stored->references, stored->n, o), o, seen);
	for (uint32_t i = 0; i < seen->n && i < s->n; i++)
		if (strcmp(seen->fields[i].name, s->fields[i].name) != 0)
			return false;
	return true;
}

const struct cl_column *
sql_field_column(const struct cl_catalog *c, uint32_t type, uint32_t position)
{
	const struct cl_object *o = sql_type_object(c, type);
	uint32_t n = 0;
	const struct cl_column *all = o ? cl_object_columns(o, &n) : NULL;

	for (uint32_t i = 0; i < n; i++)
		if (sql_column_visible(&all[i]) && !position--)
			return &all[i];
	return NULL;
}

const char *
sql_field_name_now(struct sql_bind *b, uint32_t type, const char *written)
{
	const struct ex_shape *seen =
	    sql_seen_shape(b, &(struct expr){.type = type});
	const struct cl_column *c = NULL;

	for (uint32_t i = 0; seen && i < seen->n; i++)
		if (strcmp(seen->fields[i].name, written) == 0)
			c = sql_field_column(b->env->catalog, type, i);
	return c ? arena_cstr(b->arena, c->name) : written;
}

/* ---- fields by position ---- */

const bool *
sql_written_fields(
    struct arena *a, struct sql_stored_names *s, uint32_t type, uint32_t *n)
{
	const struct cl_object *o = record_type(s, type);
	const struct cl_reference *r = use_fields(s, o);

	if (!r)
		return NULL;
	*n = r->n_columns;
	return dropped_of(a, r, o);
}

/* Moves up to n names from one alias to the other, but for the dropped ones. */
static void
move_names(struct sql_alias *from, struct sql_alias *to, const bool *dropped,
    uint32_t n)
{
	for (uint32_t i = 0; i < n && from->n_columns; i++) {
		if (!dropped || !dropped[i])
			to->columns[to->n_columns++] = *from->columns;
		from->columns++;
		from->n_columns--;
	}
}

struct sql_alias
sql_remaining_alias(
    struct sql_bind *b, const struct sql_rel *r, struct sql_alias written)
{
	struct sql_stored_names *s = b->env->stored;
	struct sql_alias left = written;
	const struct cl_reference *note;
	const struct cl_object *o;

	if (!s || s->recording || !written.n_columns)
		return written;
	left.columns = NEW_N(b->arena, const char *, written.n_columns);
	left.n_columns = 0;
	o = r->table ? cl_find(b->env->catalog, CL_TABLE, r->table->id) : NULL;
	note = o ? sql_noted_fields(s->references, s->n, o) : NULL;
	if (note)
		move_names(&written, &left, dropped_of(b->arena, note, o),
		    note->n_columns);
	for (uint32_t i = 0; i < r->n_calls; i++) {
		uint32_t n = r->calls[i].shape ? r->calls[i].shape->n : 1;
		const bool *dropped =
		    sql_written_fields(b->arena, s, r->calls[i].call->type, &n);

		move_names(&written, &left, dropped, n);
	}
	move_names(&written, &left, NULL, written.n_columns);
	return left;
}
