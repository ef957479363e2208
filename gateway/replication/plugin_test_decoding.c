/* The test_decoding plugin: one line of text for each change. */
#include "gateway/replication/output.h"
#include "gateway/system/caller.h"
#include "gateway/system/objects.h"

struct state {
	bool xids, timestamps;
};

static struct err *
start(struct gw_output *o, struct arena *a,
    const struct wire_param_pair *options, uint32_t n)
{
	struct state *s = o->state = NEW(o->arena, struct state);
	bool unused;
	const struct {
		const char *name;
		bool *value;
	} known[] = {{"include-xids", &s->xids},
	    {"include-timestamp", &s->timestamps}, {"force-binary", &unused},
	    {"skip-empty-xacts", &unused}, {"include-rewrites", &unused},
	    {"stream-changes", &unused}, {"only-local", &o->only_local}};
	const size_t n_known = sizeof known / sizeof *known;

	s->xids = o->wants_messages = true;
	for (const struct wire_param_pair *p = options; n; p++, n--) {
		size_t k = 0;

		while (k < n_known && !str_eq(p->name, str_c(known[k].name)))
			k++;
		if (k == n_known)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "option \"%.*s\" = \"%.*s\" is unknown",
			    STR_FMT(p->name), STR_FMT(p->value));
		TRY(gw_option_bool(a, p, known[k].value));
	}
	return NULL;
}

static struct err *
send_line(struct gw_output *o, struct buf *b, uint64_t lsn)
{
	struct str line;

	TRY(ex_charset_encode(b->arena, o->charset, buf_view(b), &line));
	return o->emit(o->arg, b->arena, lsn, line);
}

static struct err *
boundary(struct gw_output *o, struct arena *a, bool ends)
{
	const struct state *s = o->state;
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, ends ? STR("COMMIT") : STR("BEGIN"));
	if (s->xids)
		buf_printf(&b, " %u", gw_output_xid(o));
	if (ends && s->timestamps) {
		buf_str(&b, STR(" (at "));
		ex_out(&b, o->ex,
		    (struct val){EX_TIMESTAMPTZ,
			.u.i = gw_timestamp_of(cl_stamp_us(o->stamp))});
		buf_u8(&b, ')');
	}
	return send_line(o, &b, ends ? gw_output_end_lsn(o) : gw_output_lsn(o));
}

static struct err *
begin(struct gw_output *o, struct arena *a)
{
	return boundary(o, a, false);
}

static struct err *
commit(struct gw_output *o, struct arena *a)
{
	return boundary(o, a, true);
}

static void
put_literal(
    const struct gw_output *o, struct buf *b, uint32_t type, struct val v)
{
	struct buf text;

	buf_init(&text, b->arena);
	ex_out(&text, o->ex, v);
	if (type == EX_BOOL) {
		buf_str(b, v.u.b ? STR("true") : STR("false"));
		return;
	}
	if (type == EX_INT2 || type == EX_INT4 || type == EX_INT8 ||
	    type == EX_OID || type == EX_FLOAT4 || type == EX_FLOAT8 ||
	    type == EX_NUMERIC) {
		buf_str(b, buf_view(&text));
		return;
	}
	buf_str(b, type == EX_BIT || type == EX_VARBIT ? STR("B'") : STR("'"));
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '\'')
			buf_u8(b, '\'');
		buf_u8(b, text.p[i]);
	}
	buf_u8(b, '\'');
}

static void
put_tuple(const struct gw_output *o, struct buf *b,
    const struct gw_row_event *e, bool old)
{
	const struct gw_shown_table *t = e->shown;
	const struct val *vals = old ? e->before : e->after;

	for (uint32_t i = 0; i < t->table->n_columns; i++) {
		const struct cl_column *c = &t->table->columns[i];
		uint32_t type = c->domain ? c->domain : c->type;

		if (!t->listed[i] || (old && (vals[i].null || !t->is_key[i])))
			continue;
		buf_printf(b, " %s[%s]:", sql_print_ident(b->arena, c->name),
		    type == EX_BPCHAR ? "character"
		    : type == EX_BIT  ? "bit"
				      : ex_type_format(b->arena, type, -1));
		if (!old && e->unchanged[i])
			buf_str(b, STR("unchanged-toast-datum"));
		else if (vals[i].null)
			buf_str(b, STR("null"));
		else
			put_literal(o, b, type, vals[i]);
	}
}

static struct buf
name_tables(struct arena *a, struct gw_shown_table *const *tables, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++)
		buf_printf(&b, "%s%s", i ? ", " : "table ",
		    gw_qualified_name(a, tables[i]->env->catalog,
			tables[i]->table->schema, tables[i]->table->name));
	return b;
}

static struct err *
change(struct gw_output *o, struct arena *a, const struct gw_row_event *e)
{
	static const char *const verbs[] = {[GW_EVENT_INSERT] = "INSERT",
	    [GW_EVENT_UPDATE] = "UPDATE",
	    [GW_EVENT_DELETE] = "DELETE"};
	const struct gw_shown_table *t = e->shown;
	struct buf b = name_tables(a, &e->shown, 1);

	buf_printf(&b, ": %s:", verbs[e->kind]);
	if (e->kind == GW_EVENT_DELETE && !t->has_identity) {
		buf_str(&b, STR(" (no-tuple-data)"));
	} else if (e->kind == GW_EVENT_DELETE) {
		put_tuple(o, &b, e, true);
	} else if (e->before && t->has_identity &&
		   (t->full_identity || e->key_changed)) {
		buf_str(&b, STR(" old-key:"));
		put_tuple(o, &b, e, true);
		buf_str(&b, STR(" new-tuple:"));
	}
	if (e->after)
		put_tuple(o, &b, e, false);
	return send_line(o, &b, gw_output_lsn(o));
}

static struct err *
truncate_tables(struct gw_output *o, struct arena *a,
    struct gw_shown_table *const *tables, uint32_t n, uint32_t flags)
{
	struct buf b = name_tables(a, tables, n);

	buf_printf(&b, ": TRUNCATE:%s%s%s", flags ? "" : " (no-flags)",
	    flags & GW_TRUNCATE_RESTART ? " restart_seqs" : "",
	    flags & GW_TRUNCATE_CASCADE ? " cascade" : "");
	return send_line(o, &b, gw_output_lsn(o));
}

/* The content may be any bytes, so it is not converted. */
static struct err *
message(struct gw_output *o, struct arena *a, const struct gw_message_event *m)
{
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "message: transactional: %d prefix: ", m->transactional);
	buf_str(&b, ex_charset_encode_lossy(a, o->charset, m->prefix));
	buf_printf(&b, ", sz: %zu content:", m->content.len);
	buf_str(&b, m->content);
	return o->emit(o->arg, a, gw_output_lsn(o), buf_view(&b));
}

const struct gw_plugin gw_test_decoding = {"test_decoding", true, start, begin,
    change, truncate_tables, commit, message};
