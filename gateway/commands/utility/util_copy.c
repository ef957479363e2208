/* COPY table FROM STDIN, COPY table or (query) TO STDOUT. */
#include "base/guard_copy.h"
#include "base/utf8.h"
#include "cluster/oid.h"
#include "cluster/roles.h"
#include "expr/datetime/func_bucket.h"
#include "expr/domain.h"
#include "expr/guarded.h"
#include "expr/input.h"
#include "expr/input_error.h"
#include "expr/val_set.h"
#include "expr/xml/xml.h"
#include "gateway/commands/utility/copy_options.h"
#include "gateway/commands/utility/direct_load.h"
#include "gateway/commands/utility/utility.h"
#include "gateway/session/activity.h"
#include "gateway/session/audit.h"
#include "gateway/session/audit_line.h"
#include "gateway/session/identity.h"
#include "gateway/session/layout.h"
#include "gateway/session/nested.h"
#include "gateway/session/session_io.h"
#include "gateway/session/txn/txn_series.h"
#include "sql/access/need.h"
#include "sql/bind/modify/exact_cast.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/system.h"
#include "sql/rewrite/policy.h"
#include "sql/rewrite/target.h"
#include "sql/rewrite/value_types.h"

/* COPY writes to a view only through an INSTEAD OF trigger. */
static struct err *
copy_view(struct gw_portal *p, const struct sql_copy *copy,
    const struct cl_view *v, const struct cl_table **out)
{
	*out = sql_view_as_table(p->arena, v);
	if (copy->from &&
	    sql_instead_events(p->env.catalog, v) & CL_TRIGGER_INSERT)
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			    "cannot copy %s view \"%s\"",
			    copy->from ? "to" : "from", copy->table.name),
	    "%s",
	    copy->from ? "To enable copying to a view, provide an INSTEAD OF "
			 "INSERT trigger."
		       : "Try the COPY (SELECT ...) TO variant.");
}

/* PostgreSQL gives COPY's table no position. */
static struct err *
find_table(struct gw_portal *p, const struct sql_copy *copy,
    const struct cl_table **out)
{
	const struct cl_object *o;
	struct err *e;

	e = sql_find_command_relation(
	    p->arena, &p->env, &copy->table, false, &o);
	if (err_is(e, ERRCODE_INVALID_SCHEMA_NAME))
		return e;
	if (!e && o->kind == CL_VIEW)
		return copy_view(p, copy, &o->u.view, out);
	e = sql_find_table(p->arena, &p->env, &copy->table, out);
	if (e)
		e->position = 0;
	if (e || !(*out)->query)
		return e;
	e = ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
	    "cannot copy %s materialized view \"%s\"",
	    copy->from ? "to" : "from", copy->table.name);
	return copy->from
		   ? e
		   : err_hint(e, "Try the COPY (SELECT ...) TO variant.");
}

/* As sql_copy_columns; *with_types is set if the types column follows them. */
static struct err *
stored_columns(struct arena *a, const struct cl_table *t, struct sql_copy copy,
    uint32_t **ids, uint32_t *n, bool *with_types)
{
	*with_types = sql_ends_with_types(t, copy.columns, copy.n_columns);
	copy.n_columns -= *with_types;
	return sql_copy_columns(a, t, &copy, ids, n);
}

/* ---- from the client ---- */

/* How a field becomes a value of its column. */
struct field_plan {
	uint32_t type;
	int32_t input_typmod;
	const struct ex_type *fitter; /* applies the column's typmod; or NULL */
	const struct sql_exact_column *exact; /* or NULL */
	bool is_sample_time;
	bool unregistered; /* register_text has yet to run */
};

struct copy_from {
	struct gw_session *s;
	struct gw_portal *p;
	const struct sql_copy *copy;
	const struct cl_table *table;
	struct gw_copy_format format;
	/* The start of a character that the last message ended in. */
	char partial[4];
	size_t n_partial;
	uint32_t *ids;
	const struct cl_column **cols;
	uint32_t n;
	struct wire_copy_in *in;
	struct sql_inserter *ins;
	struct arena *line;
	bool header_checked;
	struct cl_copy_progress *progress;
	uint64_t offered; /* rows, to the inserter */
	bool with_types;  /* each line ends with the types column */
	uint32_t *types;  /* which it lists, by column of the table; or NULL */
	struct field_plan *fields;
	struct val *vals; /* of the line, by field */
	struct str raw;   /* the line as it came */
	/* What an error would be about: a column's text, or (NULL) a line's. */
	const struct cl_column *column;
	struct str text;
};

#define CONTEXT_TEXT_MAX 100

/* As much of it as an error shows. */
static const char *
shown(struct arena *a, struct str text)
{
	size_t n = utf8_clip(text, CONTEXT_TEXT_MAX).len;

	return arena_printf(a, ": \"%.*s%s\"", STR_FMT(str_of(text.p, n)),
	    n < text.len ? "..." : "");
}

static struct err *
at_line(struct copy_from *c, struct err *e)
{
	struct buf b;

	if (!wire_copy_in_line(c->in))
		return e;
	buf_init(&b, c->p->arena);
	buf_printf(&b, "COPY %.*s, line %llu", STR_FMT(c->table->name),
	    (unsigned long long)wire_copy_in_line(c->in));
	if (c->column)
		buf_printf(&b, ", column %.*s", STR_FMT(c->column->name));
	if (c->text.p)
		buf_str(&b, str_c(shown(c->p->arena, c->text)));
	return err_context(e, "%s", buf_cstr(&b));
}

static void
about_line(struct copy_from *c)
{
	c->column = NULL;
	c->text = c->raw;
}

static struct err *
check_header(struct copy_from *c, const struct wire_copy_field *f, uint32_t n)
{
	if (n != c->n)
		return ERR(c->line, ERRCODE_BAD_COPY_FILE_FORMAT,
		    "wrong number of fields in header line: got %u, expected "
		    "%u",
		    n, c->n);
	for (uint32_t i = 0; i < n; i++) {
		if (f[i].null)
			return ERR(c->line, ERRCODE_BAD_COPY_FILE_FORMAT,
			    "column name mismatch in header line field %u: "
			    "got null value (\"%.*s\"), expected \"%.*s\"",
			    i + 1, STR_FMT(c->format.opts.null),
			    STR_FMT(c->cols[i]->name));
		if (!str_eq(f[i].bytes, c->cols[i]->name))
			return ERR(c->line, ERRCODE_BAD_COPY_FILE_FORMAT,
			    "column name mismatch in header line field %u: "
			    "got \"%.*s\", expected \"%.*s\"",
			    i + 1, STR_FMT(f[i].bytes),
			    STR_FMT(c->cols[i]->name));
	}
	return NULL;
}

static bool
is_integer(struct str s)
{
	size_t i = s.len > 1 && s.p[0] == '-';

	while (i < s.len && s.p[i] >= '0' && s.p[i] <= '9')
		i++;
	return i && i == s.len;
}

/* The time of a sample may be a number of milliseconds since 1970. */
static struct err *
sample_time(struct copy_from *c, uint32_t type, struct val *out)
{
	TRY(ex_in(c->line, &c->p->ex, EX_INT8, -1, c->text, out));
	out->type = type;
	return ex_time_of_unix_ms(c->line, out->u.i, &out->u.i);
}

/* copy_data has checked the encoding of the input, but an escape sequence may
 * stand for any byte. */
static struct err *
check_escapes(struct copy_from *c, struct str text)
{
	return ex_charset_decode(
	    c->line, ex_charset_find(STR("UTF8")), text, &text);
}

/* An open table's column without a type becomes text with its first value. */
static struct err *
register_text(struct copy_from *c, uint32_t i)
{
	struct sql_new_column column = {
	    c->table->id, arena_cstr(c->p->arena, c->cols[i]->name), EX_TEXT};

	c->fields[i].unregistered = false;
	return gw_txn_columns_add(c->s, c->p,
	    &(struct sql_prepared){.new_columns = &column, .n_new = 1});
}

/* A program of release 0.5.0 gets one warning for each column. */
static struct err *
check_exact(struct copy_from *c, struct field_plan *plan, struct val v)
{
	struct err *e =
	    sql_check_exact_text(c->line, &c->p->ex, plan->exact, c->text, v);

	if (!e)
		return NULL;
	TRY(sql_refuse_or_warn(c->line, &c->p->env, e));
	plan->exact = NULL;
	return NULL;
}

static struct err *
field_value(struct copy_from *c, uint32_t i, const struct wire_copy_field *f,
    struct val *out)
{
	const struct cl_column *col = c->cols[i];
	const struct field_plan *plan = &c->fields[i];

	val_set_null(out, plan->type);
	if (!c->format.opts.binary)
		about_line(c);
	if (f->is_default)
		return sql_insert_default(c->ins, c->line, i, out);
	if (f->null)
		return NULL;
	if (plan->unregistered)
		TRY(register_text(c, i));
	if (c->format.opts.binary) {
		c->column = col;
		TRY(gw_charset_recv(
		    c->line, c->format.charset, plan->type, f->bytes, out));
		TRY(ex_xml_check_received(c->line, &c->p->ex, *out));
	} else {
		if (f->escaped)
			TRY(check_escapes(c, f->bytes));
		c->column = col;
		c->text = f->bytes;
		TRY(plan->is_sample_time && is_integer(f->bytes)
			? sample_time(c, plan->type, out)
			: ex_in(c->line, &c->p->ex, plan->type,
			      plan->input_typmod, f->bytes, out));
		if (plan->exact)
			TRY(check_exact(c, &c->fields[i], *out));
	}
	if (c->types && c->types[col - c->table->columns])
		return ex_in(c->line, &c->p->ex,
		    c->types[col - c->table->columns], -1, out->u.s, out);
	if (!plan->fitter)
		return NULL;
	return plan->fitter->apply_typmod(
	    c->line, *out, col->typmod, false, out);
}

/* ON_ERROR ignore: sets *skips if the column's type or domain rejects the
 * field. Errors in its encoding or in a default still end the COPY. */
static struct err *
try_field(struct copy_from *c, uint32_t i, const struct wire_copy_field *f,
    struct val *out, bool *skips)
{
	const struct cl_column *col = c->cols[i];
	struct err *e = field_value(c, i, f, out);

	if (f->is_default || (e && !c->column))
		return e;
	if (!e && col->domain)
		e = ex_domain_check(c->line, col->domain, *out);
	*skips = e && ex_is_input_error(e);
	if (!*skips)
		return e;
	c->progress->skipped++;
	if (c->format.reject_limit &&
	    c->progress->skipped > (uint64_t)c->format.reject_limit)
		return ERR(c->line, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "skipped more than REJECT_LIMIT (%lld) rows due to data "
		    "type incompatibility",
		    (long long)c->format.reject_limit);
	if (!c->format.reports_skipped)
		return NULL;
	e = ERR(c->line, ERRCODE_SUCCESSFUL_COMPLETION,
	    "skipping row due to data type incompatibility at line %llu for "
	    "column \"%.*s\"%s",
	    (unsigned long long)wire_copy_in_line(c->in), STR_FMT(col->name),
	    f->null ? ": null input" : shown(c->line, f->bytes));
	e->severity = ERR_NOTICE;
	gw_session_notice(c->s, e);
	return NULL;
}

static struct err *
insert_line(struct copy_from *c, const struct wire_copy_field *f, uint32_t n)
{
	struct val *vals = c->vals;
	bool skips = false;
	struct err *e;

	c->types = NULL;
	if (c->with_types && n == c->n + 1 && !f[--n].null)
		TRY(sql_read_types(
		    c->line, &c->p->env, c->table, f[n].bytes, &c->types));
	if (n > c->n)
		return ERR(c->line, ERRCODE_BAD_COPY_FILE_FORMAT,
		    "extra data after last expected column");
	for (uint32_t i = 0; i < n && !skips; i++)
		TRY(c->format.skips_bad_rows
			? try_field(c, i, &f[i], &vals[i], &skips)
			: field_value(c, i, &f[i], &vals[i]));
	if (skips)
		return gw_session_push(c->s, c->line);
	about_line(c);
	if (n < c->n)
		return ERR(c->line, ERRCODE_BAD_COPY_FILE_FORMAT,
		    "missing data for column \"%.*s\"",
		    STR_FMT(c->cols[n]->name));
	c->offered++;
	e = sql_insert_row(c->ins, vals);
	/* Rows are written together: others may be about an earlier line. */
	if (e && !err_is(e, ERRCODE_NOT_NULL_VIOLATION))
		c->text = STR_NONE;
	return e;
}

/* All whole lines that have come. */
static struct err *
drain_lines(struct copy_from *c)
{
	for (;;) {
		struct wire_copy_field *f;
		uint32_t n;
		bool have;
		struct err *e;

		arena_reset(c->line);
		e = wire_copy_in_next(c->in, c->line, &f, &n, &have);
		c->raw = wire_copy_in_raw(c->in);
		about_line(c);
		if (e)
			return at_line(c, err_copy(c->p->arena, e));
		if (!have)
			return NULL;
		/* A table without columns takes empty lines. */
		if (!c->n && n == 1 && !f[0].bytes.len)
			n = 0;
		if (c->format.opts.header_match && !c->header_checked) {
			c->header_checked = true;
			e = check_header(c, f, n);
		} else {
			e = insert_line(c, f, n);
		}
		if (e)
			return at_line(c, err_copy(c->p->arena, e));
	}
}

/* Text is converted before it is split: in some encodings the second byte of a
 * character may look like a delimiter or a backslash. */
static struct err *
copy_data(struct copy_from *c, struct gw_copy_input in)
{
	const struct ex_charset *charset = c->format.charset;
	struct arena *a = in.arena;
	struct str data = in.data, text = data;
	struct err *bad = NULL;

	if (!c->format.opts.binary) {
		struct buf b;

		buf_init(&b, a);
		if (c->n_partial) {
			buf_put(&b, c->partial, c->n_partial);
			buf_str(&b, data);
			data = buf_view(&b);
		}
		bad = ex_charset_decode_piece(a, charset, &data, &text);
		c->n_partial = bad ? 0 : data.len;
		ASSERT(c->n_partial <= sizeof c->partial);
		if (c->n_partial)
			memcpy(c->partial, data.p, data.len);
		if (c->n_partial && in.last)
			bad = ex_charset_decode(a, charset, data, &data);
	}
	wire_copy_in_feed(c->in, text);
	if (in.last && !bad)
		wire_copy_in_end(c->in);
	TRY(drain_lines(c));
	return bad && !wire_copy_in_finished(c->in)
		   ? at_line(c, err_copy(c->p->arena, bad))
		   : NULL;
}

static struct field_plan
plan_field(
    struct arena *a, const struct cl_table *t, const struct cl_column *col)
{
	uint32_t type = col->type == EX_UNKNOWN ? EX_TEXT : col->type;
	const struct ex_type *def = ex_type(type);
	bool fits = !t->open && col->typmod >= 0 && def && def->apply_typmod;

	return (struct field_plan){.type = type,
	    .input_typmod = ex_input_typmod(type, col->typmod),
	    .fitter = fits ? def : NULL,
	    .exact = sql_exact_column(a, t, col->name, type),
	    .is_sample_time = sql_series_is_time(t, col),
	    .unregistered = col->type == EX_UNKNOWN};
}

static struct err *
copy_columns(struct copy_from *c)
{
	const char **names;

	TRY(stored_columns(
	    c->p->arena, c->table, *c->copy, &c->ids, &c->n, &c->with_types));
	c->fields = NEW_N(c->p->arena, struct field_plan, c->n + 1);
	c->vals = NEW_N(c->p->arena, struct val, c->n + 1);
	names = NEW_N(c->p->arena, const char *, c->n + 1);
	c->cols = NEW_N(c->p->arena, const struct cl_column *, c->n + 1);
	for (uint32_t i = 0; i < c->n; i++) {
		c->cols[i] = cl_table_column_id(c->table, c->ids[i]);
		c->fields[i] = plan_field(c->p->arena, c->table, c->cols[i]);
		names[i] = arena_cstr(c->p->arena, c->cols[i]->name);
	}
	c->format.charset = gw_session_charset(c->s);
	c->format.postgres = c->p->env.postgres;
	return gw_copy_options(c->p->arena, c->copy,
	    &(struct gw_copy_columns){c->table, names, c->n}, &c->format);
}

static struct err *
check_row_security(struct gw_portal *p, const struct cl_table *t)
{
	struct sql_bind b = {.arena = p->arena, .env = &p->env};
	struct sql_secured *secured;

	TRY(sql_policies_apply(&b, t, 0, &secured));
	if (!secured)
		return NULL;
	return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "COPY FROM not supported with row-level security"),
	    "Use INSERT statements instead.");
}

/* PostgreSQL refuses a view only after it has asked for the data. psql then
 * skips the data in a script, instead of running it as SQL. */
static struct err *
refuse_input(struct copy_from *c, struct err *why)
{
	TRY(copy_columns(c));
	wire_copy_in(gw_session_output(c->s), c->format.opts.binary, c->n);
	return why;
}

static struct err *
insert_input(struct copy_from *c, uint64_t *rows)
{
	struct cl_copy_progress *progress = c->progress;
	struct gw_copy_input in = {0};

	while (!in.last) {
		TRY(gw_session_copy_read(c->p, &in));
		if (in.data.len || in.last)
			TRY(copy_data(c, in));
		progress->bytes += in.data.len;
		progress->excluded = sql_insert_excluded(c->ins);
		progress->rows = c->offered - progress->excluded;
	}
	return sql_insert_end(c->ins, rows);
}

static struct err *
copy_from(struct gw_session *s, struct gw_portal *p,
    const struct sql_copy *copy, struct cl_copy_progress *progress)
{
	struct copy_from c = {
	    .s = s, .p = p, .copy = copy, .progress = progress};
	struct gw_layout_scope scope = {p->env.catalog, .portal = p};
	struct arena *a = p->arena;
	struct gw_direct_load *direct;
	uint64_t rows = 0;
	struct err *e;

	e = find_table(p, copy, &c.table);
	if (err_is(e, ERRCODE_WRONG_OBJECT_TYPE) && c.table)
		return refuse_input(&c, e);
	TRY(e);
	progress->relation = cl_table_oid(c.table);
	TRY(gw_txn_may_write(s, a, c.table));
	TRY(copy_columns(&c));
	TRY(sql_require_columns(
	    a, &p->env, c.table->id, c.ids, c.n, CL_INSERT));
	TRY(check_row_security(p, c.table));
	TRY(gw_audit_copy(p, c.table, c.ids, c.n));
	/* A subscription's initial copy fires statement triggers too. */
	p->env.applies = false;
	c.in = wire_copy_in_new(a, &c.format.opts, c.n);
	c.line = arena_new(a, "copy line");
	if (sql_triggers_run_sql(a, &p->env, c.table, CL_TRIGGER_INSERT) ||
	    gw_audit_mark(s).delayed)
		TRY(gw_nested_enter(s, a));
	p->source = gw_txn_source(s, p, true);
	TRY(sql_insert_begin(
	    a, &p->env, c.table, c.ids, c.n, p->source, &c.ins));
	if (copy->where)
		TRY(sql_insert_where(c.ins, copy->where));
	p->spent = true;
	gw_audit_send_notices(s);
	wire_copy_in(
	    gw_session_output(s), c.format.opts.binary, c.n + c.with_types);
	gw_session_flush(s);
	direct = gw_direct_load_offer(p, &p->env, c.ins, NULL);
	gw_layout_enter(s, &scope);
	e = insert_input(&c, &rows);
	gw_layout_leave(s);
	TRY(gw_direct_load_end(direct, e));
	if (progress->skipped && !c.format.silent)
		gw_util_notice(p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "%llu %s skipped due to data type incompatibility",
		    (unsigned long long)progress->skipped,
		    progress->skipped == 1 ? "row was" : "rows were");
	p->tag = arena_printf(a, "COPY %llu", (unsigned long long)rows);
	return NULL;
}

/* ---- to the client ---- */

/* Most lines fit, and so need no buffer to grow. */
#define LINE_ROOM 256u

struct copy_to {
	struct gw_session *s;
	struct gw_portal *p;
	struct gw_copy_format format;
	struct arena *row;
	struct wire_copy_field *fields; /* of the row */
	uint64_t count;
	struct cl_copy_progress *progress;
};

struct line {
	struct copy_to *to;
	const struct wire_copy_field *fields;
	uint32_t n;
};

static struct err *
encode_line(void *arg)
{
	const struct line *l = arg;
	struct copy_to *c = l->to;
	const struct wire_copy_opts *o = &c->format.opts;
	struct str data;
	struct buf b;
	size_t at;

	buf_init(&b, c->row);
	buf_reserve(&b, LINE_ROOM);
	if (!c->count)
		wire_copy_out_begin(&b, o);
	if (l->fields)
		wire_copy_out_line(&b, o, l->fields, l->n);
	else
		wire_copy_out_end(&b, o);
	data = buf_view(&b);
	if (!data.len)
		return NULL;
	if (!o->binary)
		TRY(ex_charset_encode(c->row, c->format.charset, data, &data));
	at = wire_begin(gw_session_output(c->s), 'd');
	guard_append(gw_session_output(c->s), data);
	wire_end(gw_session_output(c->s), at);
	c->progress->bytes += data.len;
	return NULL;
}

/* Sends one CopyData message. The header of the binary format goes with the
 * first one, as PostgreSQL sends it; `f` is NULL for the trailer. */
static struct err *
put_line(struct copy_to *c, const struct wire_copy_field *f, uint32_t n)
{
	struct buf *out = gw_session_output(c->s);
	size_t start = out->len;
	struct err *e =
	    guard_run_ambient(c->row, encode_line, &(struct line){c, f, n});

	if (e)
		out->len = start;
	return e ? e : gw_session_push(c->s, c->row);
}

/* As late as can be: until then the query may be run again. */
static struct err *
put_start(struct copy_to *c)
{
	const struct gw_plan *plan = c->p->inner->plan;
	struct wire_copy_field *f = c->fields =
	    NEW_N(c->p->arena, struct wire_copy_field, plan->n_columns + 1);
	const bool *force_quote = c->format.opts.force_quote;

	c->p->spent = true;
	gw_audit_send_notices(c->s);
	wire_copy_out(
	    gw_session_output(c->s), c->format.opts.binary, plan->n_columns);
	if (!c->format.opts.header)
		return NULL;
	for (uint32_t i = 0; i < plan->n_columns; i++)
		f[i].bytes = str_c(plan->columns[i].name);
	c->format.opts.force_quote = NULL;
	TRY(put_line(c, f, plan->n_columns));
	c->format.opts.force_quote = force_quote;
	return NULL;
}

static struct err *
put_row(struct copy_to *c, const struct val *vals)
{
	struct gw_portal *in = c->p->inner;
	uint32_t n = in->plan->n_columns;
	struct wire_copy_field *f = c->fields;
	struct buf b;
	size_t at = 0;

	buf_init(&b, c->row);
	buf_reserve(&b, LINE_ROOM);
	for (uint32_t i = 0; i < n; i++) {
		size_t start = b.len;

		f[i].null = vals[i].null;
		if (!vals[i].null && c->format.opts.binary)
			TRY(gw_charset_put(&b, c->row, c->format.charset,
			    &in->ex, vals[i], true));
		else if (!vals[i].null)
			TRY(ex_output(&b, c->row, &in->ex, vals[i], false));
		f[i].bytes.len = b.len - start;
	}
	/* The buffer may have moved while it grew. */
	for (uint32_t i = 0; i < n; at += f[i++].bytes.len)
		f[i].bytes.p = (const char *)b.p + at;
	return put_line(c, f, n);
}

static struct err *
put_rows(struct copy_to *c)
{
	for (;; c->count++) {
		struct val *vals;

		c->progress->rows = c->count;
		arena_reset(c->row);
		TRY(gw_portal_next(c->p->inner, c->row, &vals));
		if (!c->count)
			TRY(put_start(c));
		if (!vals)
			return put_line(c, NULL, 0);
		TRY(put_row(c, vals));
	}
}

/* COPY t (a, b) TO is SELECT a, b FROM t. */
static struct sql_select *
select_of(struct arena *a, const struct sql_copy *copy,
    const struct cl_table *t, const uint32_t *ids, uint32_t n)
{
	struct sql_select *q = NEW(a, struct sql_select);
	struct sql_from *f = NEW(a, struct sql_from);

	f->kind = SQL_FROM_TABLE;
	f->u.table.name = copy->table;
	q->kind = SQL_SELECT_PLAIN;
	q->from = NEW(a, struct sql_from *);
	f->u.table.only = true;
	q->from[0] = f;
	q->n_from = 1;
	q->targets.items = NEW_N(a, struct sql_target, n + 1);
	q->targets.n = n;
	for (uint32_t i = 0; i < n; i++) {
		struct sql_expr *e = NEW(a, struct sql_expr);

		e->kind = SQL_E_COLUMN;
		e->u.column.parts = NEW(a, const char *);
		e->u.column.parts[0] =
		    copy->n_columns
			? arena_strdup(a, copy->columns[i].name)
			: arena_cstr(a, cl_table_column_id(t, ids[i])->name);
		e->u.column.n = 1;
		q->targets.items[i].expr = e;
	}
	return q;
}

static struct err *
query_of(
    struct gw_portal *p, const struct sql_copy *copy, struct gw_statement *st)
{
	const struct cl_table *t;
	struct sql_stmt *q;
	uint32_t *ids, n;
	bool with_types;

	if (copy->query) {
		st->stmt = copy->query;
		return NULL;
	}
	TRY(find_table(p, copy, &t));
	/* Under policies PostgreSQL runs a query, which leaves out partitions.
	 */
	if (t->partitioning.strategy &&
	    !sql_row_security_active(p->env.catalog, p->env.role, t))
		return err_hint(
		    ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
			"cannot copy from partitioned table \"%.*s\"",
			STR_FMT(t->name)),
		    "Try the COPY (SELECT ...) TO variant.");
	TRY(stored_columns(p->arena, t, *copy, &ids, &n, &with_types));
	q = NEW(st->arena, struct sql_stmt);
	q->kind = SQL_STMT_SELECT;
	q->text = p->st->stmt->text;
	q->u.select = select_of(st->arena, copy, t, ids, n + with_types);
	st->stmt = q;
	return NULL;
}

static struct err *
copy_out(struct gw_session *s, struct gw_portal *p, const struct sql_copy *copy,
    struct cl_copy_progress *progress)
{
	struct gw_portal *in = p->inner;
	struct copy_to c = {.s = s,
	    .p = p,
	    .format.charset = gw_session_charset(s),
	    .progress = progress};
	struct gw_copy_columns cols = {0};

	if (!copy->query)
		TRY(find_table(p, copy, &cols.table));
	if (cols.table)
		progress->relation = cl_table_oid(cols.table);
	TRY(gw_portal_open(s, in));
	cols.n = in->plan->n_columns;
	cols.names = NEW_N(p->arena, const char *, cols.n + 1);
	for (uint32_t i = 0; i < cols.n; i++)
		cols.names[i] = in->plan->columns[i].name;
	c.format.postgres = p->env.postgres;
	TRY(gw_copy_options(p->arena, copy, &cols, &c.format));
	TRY(gw_settings_check_charset(
	    gw_session_settings(s), p->arena, c.format.charset));
	c.row = arena_new(in->arena, "copy row");
	TRY(put_rows(&c));
	wire_copy_done(gw_session_output(s));
	p->tag =
	    arena_printf(p->arena, "COPY %llu", (unsigned long long)c.count);
	return NULL;
}

static struct err *
copy_to(struct gw_session *s, struct gw_portal *p, const struct sql_copy *copy,
    struct cl_copy_progress *progress)
{
	struct gw_statement *st = gw_statement_new(s);
	struct err *e = query_of(p, copy, st);

	if (!e)
		e = gw_statement_plan(s, st, p->arena);
	if (!e && !st->plan->columns)
		e = ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "COPY query must have a RETURNING clause");
	if (!e) {
		gw_portal_add_inner(p, st);
		e = copy_out(s, p, copy, progress);
	}
	if (e)
		e = err_copy(p->arena, e);
	/* Otherwise it has failed, and knows whether another try would help. */
	if (p->spent)
		gw_portal_drop_inner(p);
	gw_statement_unref(st);
	return e;
}

static struct err *
may_use_server(
    struct gw_session *s, struct arena *a, const struct sql_copy *copy)
{
	uint32_t role = copy->is_program ? CL_ROLE_EXECUTE_SERVER_PROGRAM
			: copy->from     ? CL_ROLE_READ_SERVER_FILES
					 : CL_ROLE_WRITE_SERVER_FILES;

	if (gw_identity_has(s, role))
		return NULL;
	return err_hint(ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
			    "must be superuser or have privileges of the %.*s "
			    "role to COPY %s",
			    STR_FMT(cl_predefined_role(role)->u.role.name),
			    copy->is_program ? "to or from an external program"
			    : copy->from     ? "from a file"
					     : "to a file"),
	    "Use COPY FROM STDIN, COPY TO STDOUT, or psql's \\copy.");
}

struct err *
gw_util_copy(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_copy *copy = &p->st->stmt->u.copy;
	struct cl_copy_progress progress = {.from = copy->from};
	struct err *e;

	if (copy->file || copy->is_program)
		TRY(may_use_server(s, p->arena, copy));
	if (copy->file || copy->is_program)
		return err_hint(ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "COPY to or from a file on the server is "
				    "not supported"),
		    "Use COPY FROM STDIN, COPY TO STDOUT, or psql's \\copy.");
	gw_activity_copy(s, &progress);
	e = (copy->from ? copy_from : copy_to)(s, p, copy, &progress);
	gw_activity_copy(s, NULL);
	return e;
}
