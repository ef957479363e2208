#include "gateway/commands/utility/copy_options.h"

#include <strings.h>

enum option {
	FORMAT,
	FREEZE,
	DELIMITER,
	NULL_TEXT,
	HEADER,
	QUOTE,
	ESCAPE,
	FORCE_QUOTE,
	FORCE_NOT_NULL,
	FORCE_NULL,
	ENCODING,
	DEFAULT_TEXT,
	ON_ERROR,
	LOG_VERBOSITY,
	REJECT_LIMIT,
	N_OPTIONS
};

static const char *const option_names[N_OPTIONS] = {"format", "freeze",
    "delimiter", "null", "header", "quote", "escape", "force_quote",
    "force_not_null", "force_null", "encoding", "default", "on_error",
    "log_verbosity", "reject_limit"};

struct reading {
	struct arena *a;
	const struct sql_copy *copy;
	const struct gw_copy_columns *columns;
	struct wire_copy_opts *out;
	struct gw_copy_format *format;
	const struct sql_option *given[N_OPTIONS];
	const char *text[N_OPTIONS]; /* of those that take a string */
};

static struct err *
unsupported(const struct reading *r, const char *message)
{
	return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED, "%s", message);
}

static struct err *
invalid(const struct reading *r, const char *message)
{
	return ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE, "%s", message);
}

static struct err *
bad_argument(
    const struct reading *r, const struct sql_option *o, const char *what)
{
	return err_at(
	    ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
		"argument to option \"%s\" must be %s", o->name, what),
	    o->position);
}

/* ---- each option by itself ---- */

static struct err *
read_format(struct reading *r, const struct sql_option *o, const char *text)
{
	r->out->csv = strcmp(text, "csv") == 0;
	r->out->binary = strcmp(text, "binary") == 0;
	if (r->out->csv || r->out->binary || strcmp(text, "text") == 0)
		return NULL;
	return err_at(ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
			  "COPY format \"%s\" not recognized", text),
	    o->position);
}

static struct err *
read_header(struct reading *r, const struct sql_option *o)
{
	const char *text;

	if (!sql_option_bool(r->a, o, &r->out->header))
		return NULL;
	TRY(sql_option_text(r->a, o, &text));
	if (strcasecmp(text, "match") != 0)
		return ERR(r->a, ERRCODE_SYNTAX_ERROR,
		    "header requires a Boolean value or \"match\"");
	if (!r->copy->from)
		return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot use \"%s\" with HEADER in COPY TO", text);
	r->out->header = r->out->header_match = true;
	return NULL;
}

/* Reads an option that has two values. */
static struct err *
read_choice(const struct reading *r, enum option which, const char *keyword,
    const char *off, const char *on, bool *out)
{
	const char *text = r->text[which];

	*out = strcasecmp(text, on) == 0;
	if (*out || strcasecmp(text, off) == 0)
		return NULL;
	return err_at(ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
			  "COPY %s \"%s\" not recognized", keyword, text),
	    r->given[which]->position);
}

static struct err *
read_verbosity(const struct reading *r)
{
	r->format->silent = strcasecmp(r->text[LOG_VERBOSITY], "silent") == 0;
	return r->format->silent
		   ? NULL
		   : read_choice(r, LOG_VERBOSITY, "LOG_VERBOSITY", "default",
			 "verbose", &r->format->reports_skipped);
}

static struct err *
read_reject_limit(const struct reading *r)
{
	struct val limit;

	TRY(ex_in(r->a, &ex_env_default, EX_INT8, -1,
	    str_c(r->text[REJECT_LIMIT]), &limit));
	r->format->reject_limit = limit.u.i;
	return limit.u.i > 0
		   ? NULL
		   : ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
			 "REJECT_LIMIT (%lld) must be greater than zero",
			 (long long)limit.u.i);
}

static struct err *
read_option(struct reading *r, enum option which, const struct sql_option *o)
{
	bool ignored;

	if (which == FREEZE) /* concerns PostgreSQL's row versions only */
		return sql_option_bool(r->a, o, &ignored);
	if (which == HEADER)
		return read_header(r, o);
	if (which >= FORCE_QUOTE && which <= FORCE_NULL)
		return o->kind == SQL_OPT_LIST || o->kind == SQL_OPT_STAR
			   ? NULL
			   : bad_argument(r, o, "a list of column names");
	TRY(sql_option_text(r->a, o, &r->text[which]));
	if (which == FORMAT)
		return read_format(r, o, r->text[which]);
	if (which == ON_ERROR && !r->copy->from)
		return err_at(
		    invalid(r, "COPY ON_ERROR cannot be used with COPY TO"),
		    o->position);
	if (which == ON_ERROR)
		return read_choice(r, which, "ON_ERROR", "stop", "ignore",
		    &r->format->skips_bad_rows);
	if (which == LOG_VERBOSITY)
		return read_verbosity(r);
	if (which == REJECT_LIMIT)
		return read_reject_limit(r);
	if (which != ENCODING)
		return NULL;
	r->format->charset = ex_charset_find(str_c(r->text[which]));
	return r->format->charset ? ex_charset_usable(r->a, r->format->charset)
				  : bad_argument(r, o, "a valid encoding name");
}

static struct err *
note_option(struct reading *r, const struct sql_option *o)
{
	enum option which = FORMAT;

	while (which < N_OPTIONS && strcmp(o->name, option_names[which]) != 0)
		which++;
	if (which == N_OPTIONS)
		return err_at(ERR(r->a, ERRCODE_SYNTAX_ERROR,
				  "option \"%s\" not recognized", o->name),
		    o->position);
	if (r->given[which])
		return err_at(ERR(r->a, ERRCODE_SYNTAX_ERROR,
				  "conflicting or redundant options"),
		    o->position);
	r->given[which] = o;
	return read_option(r, which, o);
}

/* ---- the options together ---- */

static struct err *
one_byte(const struct reading *r, enum option which, char *out)
{
	const char *text = r->text[which];

	if (!text)
		return NULL;
	if (which != DELIMITER && !r->out->csv)
		return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "COPY %s available only in CSV mode", option_names[which]);
	if (strlen(text) != 1)
		return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "COPY %s must be a single one-byte character",
		    option_names[which]);
	if (*text == '\r' || *text == '\n')
		return ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "COPY %s cannot be newline or carriage return",
		    option_names[which]);
	*out = *text;
	return NULL;
}

static struct err *
settle_syntax(const struct reading *r)
{
	struct wire_copy_opts *o = r->out, defaults;
	const char *null = r->text[NULL_TEXT];

	if (o->binary &&
	    (r->given[DELIMITER] || null || r->given[DEFAULT_TEXT]))
		return ERR(r->a, ERRCODE_SYNTAX_ERROR,
		    "cannot specify %s in BINARY mode",
		    r->given[DELIMITER] ? "DELIMITER"
		    : null              ? "NULL"
					: "DEFAULT");
	if (o->binary && r->format->skips_bad_rows)
		return ERR(r->a, ERRCODE_SYNTAX_ERROR,
		    "only ON_ERROR STOP is allowed in BINARY mode");
	wire_copy_defaults(&defaults, o->csv);
	o->delimiter = defaults.delimiter;
	o->quote = defaults.quote;
	o->null = null ? str_c(null) : defaults.null;
	TRY(one_byte(r, DELIMITER, &o->delimiter));
	if (null && strpbrk(null, "\r\n"))
		return invalid(r, "COPY null representation cannot use newline "
				  "or carriage return");
	if (!o->csv &&
	    strchr("\\.abcdefghijklmnopqrstuvwxyz0123456789", o->delimiter))
		return ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "COPY delimiter cannot be \"%c\"", o->delimiter);
	if (o->binary && o->header)
		return unsupported(r, "cannot specify HEADER in BINARY mode");
	TRY(one_byte(r, QUOTE, &o->quote));
	if (o->csv && o->delimiter == o->quote)
		return invalid(r, "COPY delimiter and quote must be different");
	o->escape = o->quote;
	return one_byte(r, ESCAPE, &o->escape);
}

static struct err *
check_marker(const struct reading *r, struct str marker, const char *keyword)
{
	const struct wire_copy_opts *o = r->out;
	const char *clash = memchr(marker.p, o->delimiter, marker.len)
				? "COPY delimiter"
			    : o->csv && memchr(marker.p, o->quote, marker.len)
				? "CSV quote character"
				: NULL;

	return clash ? ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			   "%s must not appear in the %s specification", clash,
			   keyword)
		     : NULL;
}

static struct err *
settle_default(const struct reading *r)
{
	const char *text = r->text[DEFAULT_TEXT];

	if (!text)
		return NULL;
	if (strpbrk(text, "\r\n"))
		return invalid(r, "COPY default representation cannot use "
				  "newline or carriage return");
	if (!r->copy->from)
		return unsupported(
		    r, "COPY DEFAULT cannot be used with COPY TO");
	r->out->default_marker = str_c(text);
	if (str_eq(r->out->default_marker, r->out->null))
		return unsupported(r, "NULL specification and DEFAULT "
				      "specification cannot be the same");
	return check_marker(r, r->out->default_marker, "DEFAULT");
}

/* ---- FORCE_QUOTE, FORCE_NOT_NULL, FORCE_NULL ---- */

static const struct force {
	enum option option;
	const char *words, *keyword;
	bool from;
} forces[] = {{FORCE_QUOTE, "force quote", "FORCE_QUOTE", false},
    {FORCE_NOT_NULL, "force not null", "FORCE_NOT_NULL", true},
    {FORCE_NULL, "force null", "FORCE_NULL", true}};

static struct err *
mark_column(const struct reading *r, const struct force *f, const char *name,
    bool *marks)
{
	const struct cl_table *t = r->columns->table;

	for (uint32_t i = 0; i < r->columns->n; i++)
		if (strcmp(r->columns->names[i], name) == 0) {
			marks[i] = true;
			return NULL;
		}
	if (!t)
		return ERR(r->a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" does not exist", name);
	if (cl_table_column(t, str_c(name)))
		return ERR(r->a, ERRCODE_INVALID_COLUMN_REFERENCE,
		    "%s column \"%s\" not referenced by COPY", f->keyword,
		    name);
	return ERR(r->a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" of relation \"%.*s\" does not exist", name,
	    STR_FMT(t->name));
}

static struct err *
read_force(const struct reading *r, const struct force *f, const bool **out)
{
	const struct sql_option *o = r->given[f->option];
	bool *marks;

	if (!o)
		return NULL;
	if (!r->out->csv)
		return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "COPY %s available only in CSV mode", f->words);
	if (f->from && !r->copy->from && r->format->postgres >= 17)
		return ERR(r->a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "COPY %s cannot be used with COPY TO", f->keyword);
	if (r->copy->from != f->from)
		return ERR(r->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "COPY %s only available using COPY %s", f->words,
		    f->from ? "FROM" : "TO");
	*out = marks = NEW_N(r->a, bool, r->columns->n + 1);
	if (o->kind == SQL_OPT_STAR) {
		memset(marks, 1, r->columns->n);
		return NULL;
	}
	for (uint32_t i = 0; i < o->list.n; i++) {
		const char *name = sql_option_word(o->list.items[i]);

		if (!name)
			return bad_argument(r, o, "a list of column names");
		TRY(mark_column(r, f, name, marks));
	}
	return NULL;
}

struct err *
gw_copy_options(struct arena *a, const struct sql_copy *copy,
    const struct gw_copy_columns *columns, struct gw_copy_format *out)
{
	const struct ex_charset *client = out->charset;
	struct reading r = {.a = a,
	    .copy = copy,
	    .columns = columns,
	    .out = &out->opts,
	    .format = out};

	out->opts = (struct wire_copy_opts){0};
	for (uint32_t i = 0; i < copy->options.n; i++)
		TRY(note_option(&r, &copy->options.items[i]));
	if (out->reject_limit && !out->skips_bad_rows)
		return invalid(&r,
		    "COPY REJECT_LIMIT requires ON_ERROR to be set to IGNORE");
	/* Binary values are in the client's encoding, as in any message. */
	if (out->opts.binary)
		out->charset = client;
	TRY(settle_syntax(&r));
	out->opts.no_marker = out->opts.csv && out->postgres >= 18;
	TRY(read_force(&r, &forces[0], &out->opts.force_quote));
	TRY(read_force(&r, &forces[1], &out->opts.force_not_null));
	TRY(read_force(&r, &forces[2], &out->opts.force_null));
	TRY(check_marker(&r, out->opts.null, "NULL"));
	return settle_default(&r);
}
