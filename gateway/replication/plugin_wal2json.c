/* The output format of wal2json. Version 1 has a JSON document for each
 * transaction, and version 2 has one for each change. */
#include "base/map.h"
#include "base/utf8.h"
#include "cluster/oid.h"
#include "expr/json/to_json.h"
#include "gateway/replication/wal2json.h"
#include "gateway/system/caller.h"
#include "sql/bind/system.h"
#include "wire/replication.h"

#define DOCUMENT_MAX (256u << 20)
#define CHANGE_DEPTH 2u /* in the document of version 1 */

struct state {
	struct gw_json_options options;
	struct map *tables; /* struct gw_json_table, by the table's OID */
	bool has_begun;     /* the consumer is in a transaction */
	/* Version 1: the transaction so far, unless it is sent in chunks. */
	struct arena *arena;
	struct buf document;
	bool has_change;
};

static struct err *
start(struct gw_output *o, struct arena *a,
    const struct wire_param_pair *options, uint32_t n)
{
	struct state *s = o->state = NEW(o->arena, struct state);

	s->tables = map_new(o->arena);
	s->arena = arena_new(o->arena, "document");
	o->wants_messages = true;
	return gw_json_options_read(a, o->arena, options, n, &s->options);
}

/* ---- members ---- */

static struct gw_json_writer
new_writer(const struct gw_output *o, struct arena *a, uint32_t depth)
{
	const struct state *s = o->state;
	struct gw_json_writer w = {
	    .options = &s->options, .ex = o->ex, .depth = depth};

	buf_init(&w.text, a);
	return w;
}

static void
put_string(struct gw_json_writer *w, const char *key, struct str text)
{
	gw_json_member(w, key, STR(""));
	json_quote(&w->text, text);
}

static void
put_number(struct gw_json_writer *w, const char *key, uint32_t number)
{
	gw_json_member(w, key, STR(""));
	buf_printf(&w->text, "%u", number);
}

static void
put_lsn(struct gw_json_writer *w, const char *key, uint64_t lsn)
{
	if (!w->options->lsn)
		return;
	gw_json_member(w, key, STR(""));
	buf_printf(&w->text, "\"%X/%X\"", WIRE_LSN(lsn));
}

/* An origin is named pg_ and the OID of its subscription. */
static uint32_t
origin_number(const struct gw_output *o)
{
	uint64_t number = 0;

	if (str_has_prefix(o->origin, STR("pg_")))
		(void)str_u64(str_skip(o->origin, STR("pg_").len), &number);
	return (uint32_t)number;
}

static bool
is_filtered(const struct gw_output *o, struct arena *a)
{
	const struct state *s = o->state;

	return s->options.filtered_origins.n &&
	       gw_json_list_has(&s->options.filtered_origins, STR_NONE,
		   str_c(arena_printf(a, "%u", origin_number(o))));
}

static void
put_transaction(struct gw_json_writer *w, const struct gw_output *o)
{
	if (w->options->xids)
		put_number(w, "xid", gw_output_xid(o));
	if (w->options->version == 1)
		put_lsn(w, "nextlsn", gw_output_end_lsn(o));
	if (w->options->timestamp) {
		gw_json_member(w, "timestamp", STR("\""));
		ex_out(&w->text, o->ex,
		    (struct val){EX_TIMESTAMPTZ,
			.u.i = gw_timestamp_of(cl_stamp_us(o->stamp))});
		buf_u8(&w->text, '"');
	}
	if (w->options->origin)
		put_number(w, "origin", origin_number(o));
}

static void
put_no_transaction(struct gw_json_writer *w)
{
	if (w->options->xids)
		gw_json_member(w, "xid", STR("null"));
	if (w->options->timestamp)
		gw_json_member(w, "timestamp", STR("null"));
	if (w->options->origin)
		gw_json_member(w, "origin", STR("null"));
}

static void
put_table(struct gw_json_writer *w, const struct gw_json_table *t)
{
	if (w->options->schemas)
		gw_json_member(w, "schema", t->schema);
	gw_json_member(w, "table", t->name);
}

/* ---- sending ---- */

static struct err *
send_text(struct gw_output *o, struct arena *a, struct str text, uint64_t lsn)
{
	TRY(ex_charset_encode(a, o->charset, text, &text));
	return o->emit(o->arg, a, lsn, text);
}

/* Sends a part of a transaction, or adds it to the transaction's document. */
static struct err *
add_part(struct gw_output *o, struct gw_json_writer *w, uint64_t lsn)
{
	struct state *s = o->state;
	struct arena *a = w->text.arena;
	struct str text = buf_view(&w->text);
	struct err *e;

	if (s->options.version > 1 || s->options.in_chunks) {
		/* A chunk stands for the line break before it. */
		return send_text(
		    o, a, str_skip(text, str_has_prefix(text, STR("\n"))), lsn);
	}
	if (s->document.len + text.len > DOCUMENT_MAX)
		return err_hint(
		    ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			"the JSON document of a transaction exceeds %u MB",
			DOCUMENT_MAX >> 20),
		    "Use the option format-version 2, or write-in-chunks.");
	buf_str(&s->document, text);
	e = arena_check(s->arena);
	return e ? err_copy(a, e) : NULL;
}

/* Opens the object of a change. */
static void
open_change(struct gw_json_writer *w, const struct gw_output *o,
    const char *kind, bool in_transaction)
{
	struct state *s = o->state;
	/* Version 2 has only the initial. */
	const char initial = (char)(*kind - 'a' + 'A');

	gw_json_new_line(w);
	if (s->options.version == 1 && in_transaction && s->has_change)
		buf_u8(&w->text, ',');
	s->has_change |= in_transaction;
	gw_json_open(w, '{');
	if (s->options.version == 1) {
		put_string(w, "kind", str_c(kind));
		return;
	}
	put_string(w, "action", str_of(&initial, 1));
	if (in_transaction)
		put_transaction(w, o);
	else
		put_no_transaction(w);
}

/* ---- transactions ---- */

static void
open_document(struct gw_json_writer *w, const struct gw_output *of_transaction)
{
	gw_json_open(w, '{');
	if (of_transaction)
		put_transaction(w, of_transaction);
	gw_json_member(w, "change", STR(""));
	gw_json_open(w, '[');
}

static void
close_document(struct gw_json_writer *w)
{
	gw_json_close(w, ']');
	gw_json_close(w, '}');
}

/* Version 2. */
static struct err *
send_boundary(
    struct gw_output *o, struct arena *a, const char *kind, uint64_t lsn)
{
	struct gw_json_writer w = new_writer(o, a, 0);

	if (!w.options->transaction)
		return NULL;
	open_change(&w, o, kind, true);
	put_lsn(&w, "lsn", o->commit_lsn);
	put_lsn(&w, "nextlsn", gw_output_end_lsn(o));
	gw_json_close(&w, '}');
	return add_part(o, &w, lsn);
}

/* Each change calls this too. Transactions that share a commit LSN may differ
 * in origin, so the first one may have been left out. */
static struct err *
begin(struct gw_output *o, struct arena *a)
{
	struct state *s = o->state;
	struct gw_json_writer w = new_writer(o, a, 0);

	if (s->has_begun || is_filtered(o, a))
		return NULL;
	s->has_begun = true;
	if (s->options.version > 1)
		return send_boundary(o, a, "begin", gw_output_lsn(o));
	buf_init(&s->document, s->arena);
	s->has_change = false;
	open_document(&w, o);
	return add_part(o, &w, gw_output_lsn(o));
}

static struct err *
commit(struct gw_output *o, struct arena *a)
{
	struct state *s = o->state;
	struct gw_json_writer w = new_writer(o, a, CHANGE_DEPTH);
	uint64_t lsn = gw_output_end_lsn(o);
	struct err *e;

	if (!s->has_begun)
		return NULL;
	s->has_begun = false;
	if (s->options.version > 1)
		return send_boundary(o, a, "commit", lsn);
	close_document(&w);
	e = add_part(o, &w, lsn);
	if (!e && !s->options.in_chunks)
		e = send_text(o, a, buf_view(&s->document), lsn);
	arena_reset(s->arena);
	return e;
}

/* ---- changes ---- */

/* *out is NULL if the options leave this change out. */
static struct err *
find_table(struct gw_output *o, struct arena *a, struct gw_shown_table *shown,
    const char *action, const struct gw_json_table **out)
{
	struct state *s = o->state;
	const struct gw_json_list *actions = &s->options.actions;
	uint32_t oid = cl_table_oid(shown->table);
	struct gw_json_table *t = map_get(s->tables, MAP_KEY(&oid));

	*out = NULL;
	if (is_filtered(o, a) ||
	    (actions->given &&
		!gw_json_list_has(actions, STR_NONE, str_c(action))))
		return NULL;
	if (!t || t->shown != shown || !shown->described) {
		struct arena *own = arena_new(o->arena, "table");

		if (t)
			arena_free(t->arena);
		t = NEW(own, struct gw_json_table);
		*t = (struct gw_json_table){.arena = own, .shown = shown};
		map_put(s->tables, MAP_KEY(&oid), t);
		shown->described = false;
		TRY(gw_json_describe(o, a, &s->options, t));
		shown->described = true;
	}
	*out = t->wanted ? t : NULL;
	return NULL;
}

/* The format cannot name a row of a table without a replica identity. Consumers
 * match these texts of the original plugin. */
static struct err *
warn_omitted(struct gw_output *o, struct arena *a, const struct gw_row_event *e)
{
	const struct state *s = o->state;
	const struct cl_table *t = e->shown->table;
	struct str schema = sql_schema_name(e->shown->env->catalog, t->schema);
	struct err *warning;

	if (s->options.version == 1)
		warning = ERR(a, ERRCODE_WARNING,
		    "table \"%.*s\" without primary key or replica identity is "
		    "nothing",
		    STR_FMT(t->name));
	else
		warning = ERR(a, ERRCODE_WARNING,
		    "no tuple identifier for %s in table \"%.*s\".\"%.*s\"",
		    e->kind == GW_EVENT_UPDATE ? "UPDATE" : "DELETE",
		    STR_FMT(schema), STR_FMT(t->name));
	warning->severity = ERR_WARNING;
	return o->warn(o->arg, a, warning);
}

/* `e` is NULL for a TRUNCATE. */
static struct err *
add_change(struct gw_output *o, struct arena *a, struct gw_shown_table *shown,
    const char *kind, const struct gw_row_event *e)
{
	struct gw_json_writer w = new_writer(o, a, CHANGE_DEPTH);
	const struct gw_json_table *t;

	TRY(find_table(o, a, shown, kind, &t));
	if (!t)
		return NULL;
	if (e && e->kind != GW_EVENT_INSERT && !shown->has_identity)
		return warn_omitted(o, a, e);
	TRY(begin(o, a));
	open_change(&w, o, kind, true);
	if (w.options->version > 1)
		put_lsn(&w, "lsn", gw_output_lsn(o));
	put_table(&w, t);
	if (e)
		gw_json_put_row(&w, t, e);
	gw_json_close(&w, '}');
	return add_part(o, &w, gw_output_lsn(o));
}

static struct err *
change(struct gw_output *o, struct arena *a, const struct gw_row_event *e)
{
	static const char *const kinds[] = {[GW_EVENT_INSERT] = "insert",
	    [GW_EVENT_UPDATE] = "update",
	    [GW_EVENT_DELETE] = "delete"};

	return add_change(o, a, e->shown, kinds[e->kind], e);
}

/* Version 1 has no form for it. */
static struct err *
truncate_tables(struct gw_output *o, struct arena *a,
    struct gw_shown_table *const *tables, uint32_t n, uint32_t flags)
{
	const struct state *s = o->state;

	(void)flags;
	for (uint32_t i = 0; s->options.version > 1 && i < n; i++)
		TRY(add_change(o, a, tables[i], "truncate", NULL));
	return NULL;
}

static bool
wants_prefix(const struct gw_json_options *o, struct str prefix)
{
	return !gw_json_list_has(&o->filtered_prefixes, STR_NONE, prefix) &&
	       (!o->added_prefixes.n ||
		   gw_json_list_has(&o->added_prefixes, STR_NONE, prefix));
}

static struct err *
message(struct gw_output *o, struct arena *a, const struct gw_message_event *m)
{
	const struct state *s = o->state;
	bool has_document = s->options.version == 1 && !m->transactional;
	struct gw_json_writer w =
	    new_writer(o, a, has_document ? 0 : CHANGE_DEPTH);

	if (is_filtered(o, a) || !wants_prefix(&s->options, m->prefix))
		return NULL;
	if (m->transactional)
		TRY(begin(o, a));
	if (has_document)
		open_document(&w, NULL);
	open_change(&w, o, "message", m->transactional);
	if (s->options.version > 1)
		put_lsn(&w, "lsn", gw_output_lsn(o));
	gw_json_member(
	    &w, "transactional", m->transactional ? STR("true") : STR("false"));
	put_string(&w, "prefix", m->prefix);
	put_string(&w, "content",
	    utf8_repair(
		arena_dup(a, m->content.p, m->content.len), m->content.len));
	gw_json_close(&w, '}');
	if (!has_document)
		return add_part(o, &w, gw_output_lsn(o));
	close_document(&w);
	return send_text(o, a, buf_view(&w.text), gw_output_lsn(o));
}

const struct gw_plugin gw_wal2json = {
    "wal2json", true, start, begin, change, truncate_tables, commit, message};
