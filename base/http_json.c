/* Strings and errors as JSON, for replies that are written piece by piece. */
#include "base/http.h"

static void
put_escaped(struct buf *b, struct str s)
{
	size_t plain = 0;

	for (size_t i = 0; i < s.len; i++) {
		unsigned char c = (unsigned char)s.p[i];

		if (c >= ' ' && c != '"' && c != '\\')
			continue;
		buf_put(b, s.p + plain, i - plain);
		plain = i + 1;
		if (c == '\n')
			buf_str(b, STR("\\n"));
		else if (c == '\t')
			buf_str(b, STR("\\t"));
		else if (c < ' ')
			buf_printf(b, "\\u%04x", (unsigned)c);
		else
			buf_put(b, (char[]){'\\', (char)c}, 2);
	}
	if (plain < s.len)
		buf_put(b, s.p + plain, s.len - plain);
}

void
http_json_string(struct buf *b, struct str s)
{
	size_t bad;

	buf_u8(b, '"');
	while (!str_utf8(s, &bad)) {
		put_escaped(b, str_of(s.p, bad));
		buf_str(b, s.p[bad] ? STR("\\ufffd") : STR("\\u0000"));
		s = str_skip(s, bad + 1);
	}
	put_escaped(b, s);
	buf_u8(b, '"');
}

static void
put_member(struct buf *b, const char *name, const char *value)
{
	if (!value)
		return;
	buf_printf(b, ",\"%s\":", name);
	http_json_string(b, str_c(value));
}

static bool
outcome_is_unknown(const struct err *e)
{
	return err_is(e, ERRCODE_STATEMENT_COMPLETION_UNKNOWN) ||
	       err_is(e, ERRCODE_TRANSACTION_RESOLUTION_UNKNOWN);
}

void
http_json_error(struct buf *b, const struct err *e)
{
	buf_str(b, STR("\"error\":"));
	http_json_string(b, str_c(e->message));
	put_member(b, "sqlstate", e->sqlstate);
	put_member(b, "detail", e->detail);
	put_member(b, "hint", e->hint);
	put_member(b, "context", e->context);
	put_member(b, "schema", e->schema);
	put_member(b, "table", e->table);
	put_member(b, "column", e->column);
	put_member(b, "constraint", e->constraint);
	if (e->position)
		buf_printf(b, ",\"position\":%d", e->position);
	if (outcome_is_unknown(e))
		put_member(b, "outcome", "unknown");
}

int
http_status_of(const struct err *e)
{
	/* SQLSTATEs and their classes; the first match counts. */
	static const struct {
		const char *prefix;
		int status;
	} table[] = {{"28", 401}, {"42501", 403}, {"3D", 404}, {"23", 409},
	    {"40", 409}, {"55006", 409}, {"55P03", 409}, {"57014", 400},
	    {"08P01", 400}, {"08", 503}, {"53", 503}, {"57", 503}, {"58", 500},
	    {"XX", 500}};

	if (outcome_is_unknown(e))
		return 504;
	for (size_t i = 0; i < sizeof table / sizeof *table; i++)
		if (str_has_prefix(str_c(e->sqlstate), str_c(table[i].prefix)))
			return table[i].status;
	return 400;
}
