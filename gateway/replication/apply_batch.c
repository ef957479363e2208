/* Gathers changes, so that one statement writes many rows of a table.
 *
 * The changes of one key are combined into at most one of each step: a delete,
 * an update, an insert, and a delete of what was inserted. The steps run in
 * that order. A change that does not fit ends the batch first.
 *
 * A slot of this database must see the publisher's changes as they were. There,
 * a batch has one kind of change to one table, and each key once. */
#include "base/utf8.h"
#include "gateway/replication/apply_int.h"

#define BATCH_ROWS  10000u
#define BATCH_BYTES (8u << 20)
#define KEY_SHOWN   100u /* bytes of a value in an error */

enum step { DELETE_FIRST = 1, UPDATE = 2, INSERT = 4, DELETE_LAST = 8 };

struct gw_batched {
	unsigned steps;
	struct wire_field *fields;
};

/* ---- running ---- */

static bool
same_unchanged(const struct gw_apply_table *t, const struct wire_field *x,
    const struct wire_field *y)
{
	for (uint32_t i = 0; i < t->remote.n_columns; i++)
		if ((x[i].kind == WIRE_FIELD_UNCHANGED) !=
		    (y[i].kind == WIRE_FIELD_UNCHANGED))
			return false;
	return true;
}

static struct err *
run_step(struct gw_apply *x, struct arena *a, struct gw_apply_table *t,
    enum step step)
{
	struct gw_apply_row *rows =
	    NEW_N(x->batch, struct gw_apply_row, t->n_rows);
	enum wire_logical_type type = step == UPDATE   ? WIRE_LOGICAL_UPDATE
				      : step == INSERT ? WIRE_LOGICAL_INSERT
						       : WIRE_LOGICAL_DELETE;

	for (;;) {
		uint32_t n = 0;

		for (uint32_t i = 0; i < t->n_rows; i++) {
			struct gw_batched *b = t->rows[i];

			if (!(b->steps & step) ||
			    (n && step == UPDATE &&
				!same_unchanged(t, rows->values, b->fields)))
				continue;
			b->steps &= ~(unsigned)step;
			rows[n++] = (struct gw_apply_row){b->fields, b->fields};
		}
		if (!n)
			return NULL;
		TRY(gw_apply_rows(x, a, t, type, rows, n));
	}
}

struct err *
gw_apply_flush(struct gw_apply *x, struct arena *a)
{
	struct gw_apply_table *t;

	if (!x->batched)
		return NULL;
	while ((t = x->batched)) {
		for (unsigned step = DELETE_FIRST; step <= DELETE_LAST;
		     step <<= 1)
			TRY(run_step(x, a, t, (enum step)step));
		x->batched = t->next_batched;
		t->rows = NULL;
		t->by_key = NULL;
		t->n_rows = t->cap_rows = 0;
	}
	x->n_batched = 0;
	arena_reset(x->batch);
	return NULL;
}

/* ---- one change alone ---- */

static struct err *
name_row(struct err *e, const struct gw_apply_table *t,
    enum wire_logical_type type, const struct wire_field *key)
{
	struct buf names, values;

	buf_init(&names, e->arena);
	buf_init(&values, e->arena);
	for (uint32_t i = 0; i < t->remote.n_columns; i++) {
		const char *comma = names.len ? ", " : "";
		struct str shown = key[i].kind != WIRE_FIELD_TEXT ? STR("null")
				   : str_utf8(key[i].text, NULL)
				       ? utf8_clip(key[i].text, KEY_SHOWN)
				       : STR("?");

		if (!t->columns[i].finds)
			continue;
		buf_printf(&names, "%s%.*s", comma,
		    STR_FMT(t->remote.columns[i].name));
		buf_printf(&values, "%s%.*s", comma, STR_FMT(shown));
	}
	return err_context(e, "applying %s to table \"%.*s.%.*s\"%s",
	    type == WIRE_LOGICAL_INSERT   ? "INSERT"
	    : type == WIRE_LOGICAL_UPDATE ? "UPDATE"
					  : "DELETE",
	    STR_FMT(t->remote.schema), STR_FMT(t->remote.name),
	    names.len ? arena_printf(e->arena, ", key (%s)=(%s)",
			    buf_cstr(&names), buf_cstr(&values))
		      : "");
}

static struct err *
run_alone(struct gw_apply *x, struct arena *a, const struct gw_apply_table *t,
    enum wire_logical_type type, const struct gw_apply_row *row)
{
	struct err *e;

	TRY(gw_apply_flush(x, a));
	e = gw_apply_rows(x, a, t, type, row, 1);
	return e ? name_row(e, t, type, row->key) : NULL;
}

/* ---- gathering ---- */

static struct str
key_of(struct arena *a, const struct gw_apply_table *t,
    const struct wire_field *fields)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < t->remote.n_columns; i++) {
		if (!t->columns[i].finds)
			continue;
		buf_u8(&b, (uint8_t)fields[i].kind);
		buf_lenstr(&b, fields[i].text);
	}
	return buf_view(&b);
}

static struct gw_batched *
new_row(struct gw_apply *x, struct gw_apply_table *t, struct str key)
{
	struct gw_batched *b = NEW(x->batch, struct gw_batched);

	if (!t->n_rows) {
		t->by_key = map_new(x->batch);
		t->next_batched = x->batched;
		x->batched = t;
	}
	b->fields = NEW_N(x->batch, struct wire_field, t->remote.n_columns + 1);
	for (uint32_t i = 0; i < t->remote.n_columns; i++)
		b->fields[i].kind = WIRE_FIELD_UNCHANGED;
	t->rows = arena_more(x->batch, t->rows, t->n_rows, &t->cap_rows,
	    sizeof(struct gw_batched *));
	t->rows[t->n_rows++] = b;
	if (t->has_key)
		map_put(t->by_key, key, b);
	x->n_batched++;
	return b;
}

/* An unchanged field keeps what an earlier change has given it. */
static void
take_fields(struct gw_apply *x, const struct gw_apply_table *t,
    struct gw_batched *b, const struct wire_field *fields)
{
	for (uint32_t i = 0; i < t->remote.n_columns; i++)
		if (fields[i].kind != WIRE_FIELD_UNCHANGED)
			b->fields[i] = (struct wire_field){fields[i].kind,
			    arena_str(x->batch, fields[i].text)};
}

/* Returns the steps after one more change, or 0 if it does not fit. */
static unsigned
combine(
    const struct gw_apply_table *t, unsigned steps, enum wire_logical_type type)
{
	bool is_gone = steps == DELETE_FIRST || steps & DELETE_LAST;

	if (type == WIRE_LOGICAL_INSERT)
		return !steps || is_gone ? (steps & DELETE_FIRST) | INSERT : 0;
	if (is_gone)
		return 0;
	if (type == WIRE_LOGICAL_UPDATE)
		return steps ? steps : UPDATE;
	if (!(steps & INSERT))
		return DELETE_FIRST;
	/* Another insert may need the unique values that this delete frees. */
	return t->has_uniques ? 0 : steps | DELETE_LAST;
}

static struct err *
gather(struct gw_apply *x, struct arena *a, struct gw_apply_table *t,
    enum wire_logical_type type, const struct gw_apply_row *row)
{
	struct str key = key_of(a, t, row->key);
	struct gw_batched *b = t->n_rows ? map_get(t->by_key, key) : NULL;

	if (t->is_streamed ? b || x->batched != t || x->batched_type != type
			   : b && !combine(t, b->steps, type)) {
		TRY(gw_apply_flush(x, a));
		b = NULL;
	}
	/* The inserted values are still needed, so a late delete adds none. */
	if (!b)
		take_fields(x, t, b = new_row(x, t, key),
		    row->values ? row->values : row->key);
	else if (row->values)
		take_fields(x, t, b, row->values);
	b->steps = combine(t, b->steps, type);
	x->batched_type = type;
	return x->n_batched >= BATCH_ROWS ||
		       arena_bytes(x->batch) >= BATCH_BYTES
		   ? gw_apply_flush(x, a)
		   : NULL;
}

/* An unchanged large value of the key is only in the old tuple. */
static struct err *
check_tuples(struct arena *a, const struct gw_apply_table *t,
    const struct wire_logical *m)
{
	uint32_t n = t->remote.n_columns;
	bool sound = (!m->before.fields || m->before.n == n) &&
		     (!m->after.fields || m->after.n == n);

	for (uint32_t i = 0; sound && m->after.fields && i < n; i++) {
		struct wire_field *f = &m->after.fields[i];

		if (f->kind == WIRE_FIELD_UNCHANGED && m->before.fields &&
		    t->columns[i].finds)
			*f = m->before.fields[i];
		sound = f->kind != WIRE_FIELD_UNCHANGED || !t->columns[i].finds;
		/* A row filter makes an insert of an update, even of such a
		 * one. */
		if (f->kind == WIRE_FIELD_UNCHANGED &&
		    m->type == WIRE_LOGICAL_INSERT)
			return err_hint(
			    ERR(a, ERRCODE_DATA_EXCEPTION,
				"the publisher sent an insert into table %s "
				"without the value of column %s",
				t->name, t->columns[i].name),
			    "Give the publisher's table REPLICA IDENTITY "
			    "FULL.");
	}
	return sound ? NULL
		     : ERR(a, ERRCODE_PROTOCOL_VIOLATION,
			   "the publisher sent a row that does not match its "
			   "table %s",
			   t->name);
}

struct err *
gw_apply_change(struct gw_apply *x, struct arena *a, struct gw_apply_table *t,
    const struct wire_logical *m)
{
	struct gw_apply_row row = {
	    m->before.fields ? m->before.fields : m->after.fields,
	    m->after.fields};
	bool inserts = m->type == WIRE_LOGICAL_INSERT;

	TRY(check_tuples(a, t, m));
	if (!inserts && !t->has_key && !t->remote.full)
		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "the publisher's table %s has no replica identity",
		    t->name);
	x->status->rows++;
	if (x->commit_lsn <= x->careful_lsn || t->has_triggers ||
	    t->has_text_casts || !t->remote.n_columns ||
	    (!inserts && !t->has_key) ||
	    (row.values && row.key != row.values &&
		!str_eq(key_of(a, t, row.key), key_of(a, t, row.values))))
		return run_alone(x, a, t, m->type, &row);
	return gather(x, a, t, m->type, &row);
}
