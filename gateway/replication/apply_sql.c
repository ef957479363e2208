/* The statements that apply changes. Values travel as parameters of type text:
 * one row as single values, and several rows as one array for each column.
 * Where a user's cast would take the place of a type's input function, rows are
 * applied singly, with untyped parameters in text format. */
#include "gateway/replication/apply_int.h"

#define STATEMENTS_MAX 1000u /* that stay prepared */
#define TAG_WORD       7u    /* "UPDATE " or "DELETE " */

struct statement {
	const struct gw_apply_table *table;
	const struct gw_apply_row *rows;
	uint32_t n_rows;
	struct buf sql;
	struct buf params; /* as in Bind */
	uint32_t n_params;
};

/* ---- parameters ---- */

static void
put_field(struct buf *b, const struct wire_field *f)
{
	buf_be32(
	    b, f->kind == WIRE_FIELD_TEXT ? (uint32_t)f->text.len : UINT32_MAX);
	buf_str(b, f->text);
}

static void
add_param(struct statement *s, uint32_t column, bool of_key)
{
	struct buf *b = &s->params;
	size_t at = 0;

	s->n_params++;
	if (s->n_rows > 1) {
		at = wire_field_begin(b);
		buf_be32(b, 1); /* dimensions */
		buf_be32(b, 1); /* it may have NULLs */
		buf_be32(b, EX_TEXT);
		buf_be32(b, s->n_rows);
		buf_be32(b, 1); /* the lower bound */
	}
	for (uint32_t i = 0; i < s->n_rows; i++)
		put_field(
		    b, &(of_key ? s->rows[i].key : s->rows[i].values)[column]);
	if (s->n_rows > 1)
		wire_field_end(b, at);
}

/* Returns the expression for a column's value. */
static const char *
value(struct statement *s, uint32_t column, bool of_key)
{
	add_param(s, column, of_key);
	return arena_printf(s->sql.arena, "%s%u::%s",
	    s->n_rows > 1 ? "u.c" : "$", s->n_params,
	    of_key ? s->table->columns[column].stored_type
		   : s->table->columns[column].type);
}

/* The rows of the arrays, once all parameters are known. */
static void
put_source(struct statement *s, const char *keyword)
{
	if (s->n_rows == 1)
		return;
	buf_printf(&s->sql, " %s ROWS FROM (", keyword);
	for (uint32_t i = 1; i <= s->n_params; i++)
		buf_printf(
		    &s->sql, "%spg_catalog.unnest($%u)", i > 1 ? ", " : "", i);
	for (uint32_t i = 1; i <= s->n_params; i++)
		buf_printf(&s->sql, "%sc%u", i > 1 ? ", " : ") u (", i);
	buf_u8(&s->sql, ')');
}

/* ---- statements ---- */

static void
put_equality(struct statement *s, struct buf *where, uint32_t i)
{
	const struct gw_apply_column *c = &s->table->columns[i];

	buf_printf(where, " AND t.%s %s %s%s", c->name, c->equals,
	    value(s, i, true), c->collate);
}

/* Some types have no equality, and that of others lets different values pass.
 * So the text decides, and equality only lets an index find the candidates. */
static void
put_sameness(struct statement *s, struct buf *where, uint32_t i)
{
	const struct gw_apply_column *c = &s->table->columns[i];

	if (c->indexed && s->rows->key[i].kind == WIRE_FIELD_TEXT)
		put_equality(s, where, i);
	buf_printf(where,
	    s->table->has_text_casts
		? " AND pg_catalog.format('%%L', t.%s) = "
		  "pg_catalog.format('%%L', %s) COLLATE pg_catalog.\"C\""
		: " AND t.%s::pg_catalog.text IS NOT DISTINCT FROM "
		  "%s::pg_catalog.text COLLATE pg_catalog.\"C\"",
	    c->name, value(s, i, true));
}

/* Without a key, one of the identical rows is chosen. */
static void
put_lookup(struct statement *s, const char *keyword)
{
	const struct gw_apply_table *t = s->table;
	struct buf where;

	buf_init(&where, s->sql.arena);
	buf_str(&where, STR("true"));
	for (uint32_t i = 0; i < t->remote.n_columns; i++) {
		if (t->columns[i].finds && t->has_key)
			put_equality(s, &where, i);
		else if (t->columns[i].finds)
			put_sameness(s, &where, i);
	}
	put_source(s, keyword);
	if (t->has_key)
		buf_printf(&s->sql, " WHERE %s", buf_cstr(&where));
	else
		buf_printf(&s->sql,
		    " WHERE (tableoid, ctid) = (SELECT tableoid, ctid FROM "
		    "%s%s t WHERE %s LIMIT 1)",
		    t->only, t->name, buf_cstr(&where));
}

static void
put_insert(struct statement *s)
{
	const struct gw_apply_table *t = s->table;

	buf_printf(&s->sql, "INSERT INTO %s ", t->name);
	if (!t->remote.n_columns) {
		buf_str(&s->sql, STR("DEFAULT VALUES"));
		return;
	}
	for (uint32_t i = 0; i < t->remote.n_columns; i++)
		buf_printf(&s->sql, "%s%s", i ? ", " : "(", t->columns[i].name);
	buf_printf(&s->sql, ") OVERRIDING SYSTEM VALUE %s",
	    s->n_rows > 1 ? "SELECT " : "VALUES (");
	for (uint32_t i = 0; i < t->remote.n_columns; i++)
		buf_printf(&s->sql, "%s%s", i ? ", " : "", value(s, i, false));
	if (s->n_rows == 1)
		buf_u8(&s->sql, ')');
	put_source(s, "FROM");
}

/* A key that stays is left out, unless a trigger or a slot needs the update
 * anyway. */
static bool
is_assigned(const struct statement *s, uint32_t i)
{
	const struct wire_field *key = &s->rows->key[i],
				*given = &s->rows->values[i];

	return given->kind != WIRE_FIELD_UNCHANGED &&
	       (!s->table->columns[i].finds || s->table->has_triggers ||
		   s->table->is_streamed || key->kind != given->kind ||
		   !str_eq(key->text, given->text));
}

/* Returns false if there is nothing to set. */
static bool
put_update(struct statement *s)
{
	const struct gw_apply_table *t = s->table;

	buf_printf(&s->sql, "UPDATE %s%s t", t->only, t->name);
	for (uint32_t i = 0; i < t->remote.n_columns; i++) {
		const char *before = s->n_params ? "," : " SET";

		if (is_assigned(s, i))
			buf_printf(&s->sql, "%s %s = %s", before,
			    t->columns[i].name, value(s, i, false));
	}
	if (!s->n_params)
		return false;
	put_lookup(s, "FROM");
	return true;
}

/* ---- running ---- */

/* Returns the statement's name, after a Parse if it is new. */
static const char *
prepare(struct gw_apply *x, const struct statement *s)
{
	struct buf *out = &x->local->out;
	char *name = map_get(x->statements, buf_view(&s->sql));
	uint32_t typed = s->table->has_text_casts ? 0 : s->n_params;
	size_t at;

	if (name)
		return name;
	name =
	    arena_printf(x->statements_arena, "s%zu", map_count(x->statements));
	map_put(x->statements, buf_view(&s->sql), name);
	at = wire_begin(out, WIRE_PARSE);
	buf_terminated(out, str_c(name));
	buf_terminated(out, buf_view(&s->sql));
	buf_be16(out, (uint16_t)typed);
	for (uint32_t i = 0; i < typed; i++)
		buf_be32(out, s->n_rows > 1 ? EX_TEXT_ARRAY : EX_TEXT);
	wire_end(out, at);
	return name;
}

static struct err *
make_room(struct gw_apply *x, struct arena *a)
{
	if (x->statements && map_count(x->statements) < STATEMENTS_MAX)
		return NULL;
	arena_free(x->statements_arena);
	x->statements_arena = arena_new(x->arena, "statements");
	x->statements = map_new(x->statements_arena);
	return gw_client_query(x->local, a, "DEALLOCATE ALL", NULL);
}

static void
put_execution(struct gw_apply *x, const struct statement *s)
{
	const char *name = prepare(x, s);
	struct buf *out = &x->local->out;
	size_t at = wire_begin(out, WIRE_BIND);

	buf_terminated(out, STR(""));
	buf_terminated(out, str_c(name));
	buf_be16(out, 1); /* one format for all parameters: */
	buf_be16(out, !s->table->has_text_casts); /* binary */
	buf_be16(out, (uint16_t)s->n_params);
	buf_str(out, buf_view(&s->params));
	buf_be16(out, 0);
	wire_end(out, at);
	wire_message_put(out, WIRE_EXECUTE, STR("\0\0\0\0\0"));
	wire_message_put(out, WIRE_SYNC, STR(""));
}

/* The publisher's identity need not be unique here. PostgreSQL, for one, leaves
 * generated columns out of it. */
static struct err *
finish(struct gw_apply *x, struct arena *a, const struct statement *s,
    enum wire_logical_type type)
{
	uint64_t count = 0;
	struct str body;
	uint8_t got;

	gw_client_send(x->local);
	do {
		TRY(gw_client_read(x->local, a, &got, &body));
		if (got == 'C' && type != WIRE_LOGICAL_INSERT)
			(void)str_u64(
			    str_skip(str_of(body.p, body.len - 1), TAG_WORD),
			    &count);
	} while (got != 'Z');
	return count <= s->n_rows
		   ? NULL
		   : err_hint(ERR(a, ERRCODE_CARDINALITY_VIOLATION,
				  "the publisher's replica identity matches "
				  "several rows of table %s",
				  s->table->name),
			 "Give the publisher's table REPLICA IDENTITY FULL.");
}

struct err *
gw_apply_rows(struct gw_apply *x, struct arena *a,
    const struct gw_apply_table *t, enum wire_logical_type type,
    const struct gw_apply_row *rows, uint32_t n)
{
	struct statement s = {.table = t, .rows = rows, .n_rows = n};
	struct arena *scratch;
	bool needed = true;

	ASSERT(n == 1 || (n && (t->has_key || type == WIRE_LOGICAL_INSERT)));
	ASSERT(n == 1 || !t->has_text_casts);
	TRY(gw_apply_begin(x, a));
	TRY(make_room(x, a));
	scratch = arena_new(a, "statement");
	buf_init(&s.sql, scratch);
	buf_init(&s.params, scratch);
	/* Prepared statements are found by their text. */
	if (t->has_text_casts)
		buf_str(&s.sql, STR("/* untyped */ "));
	if (type == WIRE_LOGICAL_INSERT) {
		put_insert(&s);
	} else if (type == WIRE_LOGICAL_UPDATE) {
		needed = put_update(&s);
	} else {
		buf_printf(&s.sql, "DELETE FROM %s%s t", t->only, t->name);
		put_lookup(&s, "USING");
	}
	if (needed)
		put_execution(x, &s);
	arena_free(scratch);
	return needed ? finish(x, a, &s, type) : NULL;
}
