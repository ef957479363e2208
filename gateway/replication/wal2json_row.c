/* The columns of a change in wal2json. Version 1 has an array for each property
 * of the columns, and version 2 has an object for each column. */
#include <ctype.h>

#include "expr/json/to_json.h"
#include "gateway/replication/wal2json.h"

/* ---- JSON ---- */

void
gw_json_new_line(struct gw_json_writer *w)
{
	if (!w->options->pretty)
		return;
	buf_u8(&w->text, '\n');
	for (uint32_t i = 0; i < w->depth; i++)
		buf_u8(&w->text, '\t');
}

void
gw_json_open(struct gw_json_writer *w, char bracket)
{
	buf_u8(&w->text, (uint8_t)bracket);
	w->depth++;
	w->has_member = false;
}

void
gw_json_close(struct gw_json_writer *w, char bracket)
{
	w->depth--;
	gw_json_new_line(w);
	buf_u8(&w->text, (uint8_t)bracket);
	w->has_member = true;
}

void
gw_json_member(struct gw_json_writer *w, const char *key, struct str json)
{
	if (w->has_member)
		buf_u8(&w->text, ',');
	w->has_member = true;
	gw_json_new_line(w);
	buf_u8(&w->text, '"');
	buf_str(&w->text, str_c(key));
	buf_str(&w->text, w->options->pretty ? STR("\": ") : STR("\":"));
	buf_str(&w->text, json);
}

/* ---- values ---- */

static void
put_hex(struct buf *b, struct str bytes)
{
	static const uint8_t digits[] = "0123456789abcdef";

	buf_u8(b, '"');
	for (size_t i = 0; i < bytes.len; i++) {
		buf_u8(b, digits[(uint8_t)bytes.p[i] >> 4]);
		buf_u8(b, digits[(uint8_t)bytes.p[i] & 15]);
	}
	buf_u8(b, '"');
}

static bool
is_numeric(uint32_t type)
{
	return type == EX_INT2 || type == EX_INT4 || type == EX_INT8 ||
	       type == EX_OID || type == EX_FLOAT4 || type == EX_FLOAT8 ||
	       type == EX_NUMERIC;
}

/* A column of an open table can have values of several types. */
static void
put_value(struct gw_json_writer *w, uint32_t type, struct val v)
{
	struct buf text;

	if (v.null || (type == EX_BOOL && v.type == type)) {
		buf_str(&w->text, v.null  ? STR("null")
				  : v.u.b ? STR("true")
					  : STR("false"));
		return;
	}
	if (type == EX_BYTEA && v.type == type) {
		put_hex(&w->text, v.u.s);
		return;
	}
	buf_init(&text, w->text.arena);
	ex_out(&text, w->ex, v);
	if (!is_numeric(type) || !is_numeric(v.type) ||
	    w->options->numbers_as_strings)
		json_quote(&w->text, buf_view(&text));
	else if (isdigit(text.p[text.len - 1]))
		buf_str(&w->text, buf_view(&text));
	else /* JSON has neither NaN nor infinity */
		buf_str(&w->text, STR("null"));
}

/* ---- columns ---- */

enum part { NEW_ROW, IDENTITY, PRIMARY_KEY, N_PARTS };
enum property { NAME, TYPE, OID, POSITION, OPTIONAL, DEFAULT, VALUE, N_KEYS };

struct row {
	struct gw_json_writer *writer;
	const struct gw_json_table *table;
	const struct gw_row_event *event;
};

/* An update that keeps its key need not have the old row. */
static struct val
value_of(const struct row *r, enum part part, const struct gw_json_column *c)
{
	const struct gw_row_event *e = r->event;
	bool is_old = part == IDENTITY && e->before &&
		      (!e->after || e->key_changed || e->shown->full_identity ||
			  e->unchanged[c->at]);

	return (is_old ? e->before : e->after)[c->at];
}

static bool
has_column(const struct row *r, enum part part, const struct gw_json_column *c)
{
	if (part == NEW_ROW)
		return !r->event->unchanged[c->at];
	if (part == PRIMARY_KEY)
		return c->in_primary_key;
	return r->event->shown->is_key[c->at] &&
	       (r->writer->options->version > 1 || !value_of(r, part, c).null);
}

static bool
is_wanted(const struct gw_json_options *o, enum part part, enum property p)
{
	const bool of_new = part == NEW_ROW;
	const bool wanted[N_KEYS] = {true, o->types, o->type_oids,
	    of_new && o->positions, of_new && o->not_null,
	    of_new && o->defaults, part != PRIMARY_KEY};

	return wanted[p];
}

static void
put_property(const struct row *r, enum part part, enum property p,
    const struct gw_json_column *c)
{
	struct buf *b = &r->writer->text;

	if (p == VALUE)
		put_value(r->writer, c->value_type, value_of(r, part, c));
	else if (p == OID || p == POSITION)
		buf_printf(b, "%u", p == OID ? c->type_oid : c->position);
	else if (p == OPTIONAL)
		buf_str(b, c->optional ? STR("true") : STR("false"));
	else
		buf_str(b, p == NAME   ? c->name
			   : p == TYPE ? c->type
				       : c->default_value);
}

/* ---- version 1 ---- */

static void
put_array(const struct row *r, enum part part, enum property p)
{
	struct gw_json_writer *w = r->writer;
	struct str separator = STR("");

	for (uint32_t i = 0; i < r->table->n_columns; i++) {
		if (!has_column(r, part, &r->table->columns[i]))
			continue;
		buf_str(&w->text, separator);
		separator = w->options->pretty ? STR(", ") : STR(",");
		put_property(r, part, p, &r->table->columns[i]);
	}
}

static void
put_arrays(const struct row *r, enum part part, const char *object)
{
	static const char *const keys[N_PARTS][N_KEYS] = {
	    [NEW_ROW] = {"columnnames", "columntypes", "columntypeoids",
		"columnpositions", "columnoptionals", "columndefaults",
		"columnvalues"},
	    [IDENTITY] = {"keynames", "keytypes",
		"keytypeoids", [VALUE] = "keyvalues"},
	    [PRIMARY_KEY] = {"pknames", "pktypes"}};
	struct gw_json_writer *w = r->writer;

	if (object) {
		gw_json_member(w, object, STR(""));
		gw_json_open(w, '{');
	}
	for (enum property p = NAME; p < N_KEYS; p++) {
		bool wanted = is_wanted(w->options, part, p);

		/* The key has its array of types even if that stays empty. */
		if (!keys[part][p] || (!wanted && part != PRIMARY_KEY))
			continue;
		gw_json_member(w, keys[part][p], STR("["));
		if (wanted)
			put_array(r, part, p);
		buf_u8(&w->text, ']');
	}
	if (object)
		gw_json_close(w, '}');
}

/* ---- version 2 ---- */

static void
put_objects(const struct row *r, enum part part, const char *key)
{
	static const struct {
		const char *key;
		enum property property;
	} members[N_KEYS] = {{"name", NAME}, {"type", TYPE}, {"typeoid", OID},
	    {"value", VALUE}, {"optional", OPTIONAL}, {"position", POSITION},
	    {"default", DEFAULT}};
	struct gw_json_writer *w = r->writer;

	gw_json_member(w, key, STR(""));
	gw_json_open(w, '[');
	for (uint32_t i = 0; i < r->table->n_columns; i++) {
		const struct gw_json_column *c = &r->table->columns[i];

		if (!has_column(r, part, c))
			continue;
		if (w->has_member)
			buf_u8(&w->text, ',');
		gw_json_open(w, '{');
		for (size_t k = 0; k < N_KEYS; k++) {
			if (!is_wanted(w->options, part, members[k].property))
				continue;
			gw_json_member(w, members[k].key, STR(""));
			put_property(r, part, members[k].property, c);
		}
		gw_json_close(w, '}');
	}
	gw_json_close(w, ']');
}

void
gw_json_put_row(struct gw_json_writer *w, const struct gw_json_table *t,
    const struct gw_row_event *e)
{
	const struct row r = {w, t, e};

	if (w->options->version == 1) {
		if (e->kind != GW_EVENT_DELETE)
			put_arrays(&r, NEW_ROW, NULL);
		if (w->options->primary_key && t->has_primary_key)
			put_arrays(&r, PRIMARY_KEY, "pk");
		if (e->kind != GW_EVENT_INSERT)
			put_arrays(&r, IDENTITY, "oldkeys");
		return;
	}
	if (e->kind != GW_EVENT_DELETE)
		put_objects(&r, NEW_ROW, "columns");
	if (e->kind != GW_EVENT_INSERT)
		put_objects(&r, IDENTITY, "identity");
	if (w->options->primary_key)
		put_objects(&r, PRIMARY_KEY, "pk");
}
