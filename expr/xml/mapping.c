/* The mapping of SQL identifiers and values to XML. */
#include <libxml/chvalid.h>
#include <libxml/xmlstring.h>
#include <strings.h>

#include "base/guard.h"
#include "base/verifier.h"
#include "expr/array/array.h"
#include "expr/func_define.h"
#include "expr/json/to_json.h"
#include "expr/xml/xml.h"

#define BASE64_LINE_BYTES 54

/* Takes the first character off a text that is not empty. */
static unsigned
take_char(struct str *s)
{
	int len = s->len < 4 ? (int)s->len : 4;
	int c = xmlGetUTF8Char((const xmlChar *)s->p, &len);

	*s = str_skip(*s, c < 0 ? 1 : len);
	return c < 0 ? 0xfffd : c;
}

static bool
is_name_char(unsigned c, bool first)
{
	if (xmlIsBaseCharQ(c) || xmlIsIdeographicQ(c) || c == '_')
		return true;
	return !first &&
	       (xmlIsDigitQ(c) || xmlIsCombiningQ(c) || xmlIsExtenderQ(c) ||
		   c == '.' || c == '-' || c == ':');
}

const char *
ex_xml_name(struct arena *a, const char *identifier, bool fully)
{
	struct buf b;

	buf_init(&b, a);
	for (struct str s = str_c(identifier); s.len;) {
		const char *at = s.p;
		unsigned c = take_char(&s);
		bool reserved =
		    c == ':' || (!b.len && !strncasecmp(at, "xml", 3));

		if (!is_name_char(c, !b.len) || !strncmp(at, "_x", 2) ||
		    (fully && reserved))
			buf_printf(&b, "_x%04X_", c);
		else
			buf_put(&b, at, s.p - at);
	}
	return buf_cstr(&b);
}

static void
put_escaped(struct buf *b, uint8_t c)
{
	static const char *const references[] = {
	    ['\r'] = "&#x0d;", ['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;"};

	if (c <= '>' && references[c])
		buf_str(b, str_c(references[c]));
	else
		buf_u8(b, c);
}

void
ex_xml_escape(struct buf *b, struct str text)
{
	/* The caller refuses a longer result. */
	for (size_t i = 0; i < text.len && b->len <= EX_VALUE_MAX; i++) {
		guard_poll();
		put_escaped(b, text.p[i]);
	}
}

void
ex_xml_put_attribute(struct buf *b, struct str name, struct str value)
{
	buf_printf(b, " %.*s=\"", STR_FMT(name));
	for (; value.len && b->len <= EX_VALUE_MAX; guard_poll()) {
		unsigned c = take_char(&value);

		if (c == '"')
			buf_str(b, STR("&quot;"));
		else if (c == '\n' || c == '\r' || c == '\t')
			buf_printf(b, "&#%u;", c);
		else if (c >= 0x80)
			buf_printf(b, "&#x%X;", c);
		else
			put_escaped(b, (uint8_t)c);
	}
	buf_u8(b, '"');
}

bool
ex_xml_setting_is(struct arena *a, const struct ex_env *env, const char *name,
    const char *value)
{
	struct ex_setting s = {.name = name};

	return env && env->setting && !env->setting(env->arg, a, &s) &&
	       s.value && strcmp(s.value, value) == 0;
}

static void
put_binary(const struct ex_ctx *ctx, struct buf *b, struct str s)
{
	if (ex_xml_setting_is(ctx->arena, ctx->env, "xmlbinary", "hex")) {
		for (size_t i = 0; i < s.len; i++, guard_poll())
			buf_printf(b, "%02X", (uint8_t)s.p[i]);
		return;
	}
	for (; s.len; guard_poll()) {
		size_t n =
		    s.len < BASE64_LINE_BYTES ? s.len : BASE64_LINE_BYTES;

		buf_str(b, verifier_base64(ctx->arena, s.p, n));
		s = str_skip(s, n);
		if (s.len)
			buf_str(b, STR("\r\n"));
	}
}

/* JSON has the same form of dates and timestamps, in quotes. */
static struct err *
put_moment(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	const char *what = v.type == EX_DATE ? "date" : "timestamp";
	struct buf json;

	if (v.type == EX_DATE ? v.u.i == EX_DATE_MIN || v.u.i == EX_DATE_MAX
			      : v.u.i == INT64_MIN || v.u.i == INT64_MAX)
		return err_detail(
		    ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
			"%s out of range", what),
		    "XML does not support infinite %s values.", what);
	buf_init(&json, ctx->arena);
	TRY(ex_json_put(ctx, &json, v));
	buf_put(b, json.p + 1, json.len - 2);
	return NULL;
}

static struct err *
put_array(const struct ex_ctx *ctx, struct buf *b, struct val v)
{
	for (struct ex_array r = ex_array_open(v); ex_array_next(&r, &v);
	     guard_poll()) {
		if (v.null)
			continue;
		buf_str(b, STR("<element>"));
		TRY(ex_xml_put_value(ctx, b, v, true));
		buf_str(b, STR("</element>"));
	}
	return NULL;
}

struct err *
ex_xml_put_value(
    const struct ex_ctx *ctx, struct buf *b, struct val v, bool escape)
{
	const struct ex_env *env = ex_env_of(ctx);
	struct buf text;

	if (ex_type_elem(v.type)) {
		TRY(put_array(ctx, b, v));
	} else if (v.type == EX_BOOL) {
		buf_str(b, v.u.b ? STR("true") : STR("false"));
	} else if (v.type == EX_BYTEA) {
		put_binary(ctx, b, v.u.s);
	} else if (v.type == EX_DATE || v.type == EX_TIMESTAMP ||
		   v.type == EX_TIMESTAMPTZ) {
		TRY(put_moment(ctx, b, v));
	} else if (v.type == EX_XML || !escape) {
		ex_out(b, env, v);
	} else {
		buf_init(&text, ctx->arena);
		ex_out(&text, env, v);
		ex_xml_escape(b, buf_view(&text));
	}
	return b->len > EX_VALUE_MAX ? ex_room(ctx, b->len) : NULL;
}
