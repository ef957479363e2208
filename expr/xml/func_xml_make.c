/* Functions that construct XML. The binder has mapped names and values. */
#include "base/guard.h"
#include "base/guard_copy.h"
#include "expr/func_define.h"
#include "expr/xml/xml.h"

static struct err *
finish(const struct ex_ctx *ctx, const struct buf *b, struct val *out)
{
	ex_set_str(out, buf_view(b));
	return ex_room(ctx, b->len);
}

/* Appends a text, if it is not NULL, between two others. */
static struct err *
put(const struct ex_ctx *ctx, struct buf *b, const char *before,
    struct val text, const char *after)
{
	if (text.null)
		return NULL;
	TRY(ex_room(ctx, b->len + text.u.s.len));
	buf_str(b, str_c(before));
	guard_append(b, text.u.s);
	buf_str(b, str_c(after));
	return NULL;
}

static bool
contains(struct str s, const char *part)
{
	return s.len && memmem(s.p, s.len, part, strlen(part));
}

BODY(value)
{
	struct buf b = {.arena = ctx->arena};

	UNUSED(n);
	TRY(ex_xml_put_value(ctx, &b, args[0], args[1].u.b));
	return finish(ctx, &b, out);
}

BODY(element)
{
	struct buf b = {.arena = ctx->arena};
	bool empty = true;
	uint32_t i = 2;

	if (args[0].null || n < 2)
		return NULL;
	TRY(put(ctx, &b, "<", args[1], ""));
	for (; i / 2 <= args[0].u.i && i + 1 < n; i += 2)
		if (!args[i].null && !args[i + 1].null)
			ex_xml_put_attribute(&b, args[i].u.s, args[i + 1].u.s);
	for (; i < n; i++) {
		TRY(put(ctx, &b, empty ? ">" : "", args[i], ""));
		empty &= args[i].null;
	}
	if (empty)
		buf_str(&b, STR("/>"));
	else
		TRY(put(ctx, &b, "</", args[1], ">"));
	return finish(ctx, &b, out);
}

BODY(forest)
{
	struct buf b = {.arena = ctx->arena};

	for (uint32_t i = 0; i + 1 < n; i += 2) {
		if (args[i + 1].null)
			continue;
		TRY(put(ctx, &b, "<", args[i], ">"));
		TRY(put(ctx, &b, "", args[i + 1], ""));
		TRY(put(ctx, &b, "</", args[i], ">"));
	}
	return b.len ? finish(ctx, &b, out) : NULL;
}

BODY(concat)
{
	struct ex_xml_concat c = {0};

	for (uint32_t i = 0; i < n; i++) {
		if (args[i].null)
			continue;
		TRY(ex_room(ctx, c.body.len + args[i].u.s.len));
		ex_xml_concat_add(&c, ctx->arena, args[i].u.s);
	}
	ex_xml_concat_finish(&c, ctx->arena, out);
	return NULL;
}

BODY(concat_two)
{
	*out = args[args[0].null];
	return args[0].null || args[1].null ? NULL : concat(ctx, args, n, out);
}

BODY(comment)
{
	struct buf b = {.arena = ctx->arena};
	struct str s = args[0].u.s;

	UNUSED(n);
	if (contains(s, "--") || (s.len && s.p[s.len - 1] == '-'))
		return ERR(
		    ctx->arena, EX_INVALID_XML_COMMENT, "invalid XML comment");
	TRY(put(ctx, &b, "<!--", args[0], "-->"));
	return finish(ctx, &b, out);
}

BODY(instruction)
{
	struct buf b = {.arena = ctx->arena};
	struct val text = n > 1 ? args[1] : val_null(EX_TEXT);

	if (n > 1 && contains(text.u.s, "?>"))
		return err_detail(ERR(ctx->arena, EX_INVALID_XML_INSTRUCTION,
				      "invalid XML processing instruction"),
		    "XML processing instruction cannot contain \"?>\".");
	for (; n > 1 && str_has_prefix(text.u.s, STR(" ")); guard_poll())
		text.u.s = str_skip(text.u.s, 1);
	TRY(put(ctx, &b, "<?", args[0], ""));
	TRY(put(ctx, &b, " ", text, ""));
	buf_str(&b, STR("?>"));
	return finish(ctx, &b, out);
}

BODY(root)
{
	struct buf b = {.arena = ctx->arena};
	struct ex_xml_parts x;

	UNUSED(n);
	if (args[0].null || args[2].null)
		return NULL;
	x = ex_xml_split(args[0].u.s);
	x.version = args[1].null ? STR_NONE : args[1].u.s;
	x.encoding = STR_NONE;
	if (args[2].u.i >= 0 && args[2].u.i < EX_XML_STANDALONE_UNCHANGED)
		x.standalone = (enum ex_xml_standalone)args[2].u.i;
	ex_xml_join(&b, &x);
	return finish(ctx, &b, out);
}

/* Unlike the content of an element, this also escapes double quotes. */
BODY(text_node)
{
	struct buf b = {.arena = ctx->arena};
	struct str s = args[0].u.s;

	UNUSED(n);
	for (size_t i = 0; i < s.len && b.len <= EX_VALUE_MAX; i++) {
		guard_poll();
		if (s.p[i] == '"')
			buf_str(&b, STR("&quot;"));
		else if (s.p[i] == '\r')
			buf_str(&b, STR("&#13;"));
		else
			ex_xml_escape(&b, str_of(s.p + i, 1));
	}
	return finish(ctx, &b, out);
}

static const struct ex_func funcs[] = {
    FN(2895, "xmlcomment", comment, EX_XML, EX_TEXT),
    FN(3813, "xmltext", text_node, EX_XML, EX_TEXT),
    FN_NULLS(
	2900, "xmlconcat2", concat_two, EX_IMMUTABLE, EX_XML, EX_XML, EX_XML),
    FN(EX_FN_XML_VALUE, "skaidb.xml_value", value, EX_TEXT, EX_ANY, EX_BOOL),
    FN_STABLE(EX_FN_XML_VALUE_STABLE, "skaidb.xml_session_value", value,
	EX_TEXT, EX_ANY, EX_BOOL),
    FN_VARIADIC(EX_FN_XML_CONCAT, "skaidb.xml_concat", concat, EX_IMMUTABLE,
	EX_XML, EX_XML),
    FN_VARIADIC(EX_FN_XML_ELEMENT, "skaidb.xml_element", element, EX_IMMUTABLE,
	EX_XML, EX_INT4, EX_TEXT),
    FN_VARIADIC(EX_FN_XML_FOREST, "skaidb.xml_forest", forest, EX_IMMUTABLE,
	EX_XML, EX_TEXT),
    FN_OPT(EX_FN_XML_PI, "skaidb.xml_pi", instruction, 1, EX_XML, EX_TEXT,
	EX_TEXT),
    FN_NULLS(EX_FN_XML_ROOT, "skaidb.xml_root", root, EX_IMMUTABLE, EX_XML,
	EX_XML, EX_TEXT, EX_INT4),
};
EX_FUNCS(ex_funcs_xml_make);
