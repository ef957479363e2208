/* The type xml, its casts, and the functions that parse it. */
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/func_define.h"
#include "expr/text/charset.h"
#include "expr/type_impl.h"
#include "expr/xml/request.h"

static struct err *
parse(struct arena *a, struct str text, bool document, struct val *out)
{
	struct ex_xml_request r = {.text = text,
	    .task = document ? EX_XML_CHECK_DOCUMENT : EX_XML_CHECK_CONTENT};

	*out = val_str(EX_XML, text);
	return ex_xml_run(a, &r, NULL);
}

static bool
wants_document(struct arena *a, const struct ex_env *env)
{
	return ex_xml_setting_is(a, env, "xmloption", "document");
}

static struct err *
xml_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	UNUSED(typmod);
	TRY(ex_check_utf8(a, text));
	TRY(parse(a, text, wants_document(a, env), out));
	*out = val_copy(a, *out);
	return NULL;
}

/* The binary form is in the encoding that it declares. */
static struct err *
xml_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct str name = ex_xml_split(bytes).encoding;

	if (name.p) {
		const struct ex_charset *c = ex_charset_find(name);

		TRY(ex_check_utf8(a, name));
		if (!c)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "invalid encoding name \"%.*s\"", STR_FMT(name));
		TRY(ex_charset_usable(a, c));
		TRY(ex_charset_decode(a, c, bytes, &bytes));
	}
	return xml_in(a, NULL, bytes, typmod, out);
}

struct err *
ex_xml_check_received(struct arena *a, const struct ex_env *env, struct val v)
{
	struct val checked;

	if (v.null || !ex_is_xml_type(v.type) || !wants_document(a, env))
		return NULL;
	if (v.type == EX_XML)
		return ex_in(a, env, EX_XML, -1, v.u.s, &checked);
	for (struct ex_array r = ex_array_open(v); ex_array_next(&r, &v);)
		TRY(ex_xml_check_received(a, env, v));
	return NULL;
}

static void
xml_send(struct buf *b, struct val v)
{
	ex_xml_output(b, v.u.s, NULL);
}

static void
xml_out(struct buf *b, const struct ex_env *env, struct val v)
{
	UNUSED(env);
	xml_send(b, v);
}

/* ---- well-formedness ---- */

BODY(from_text)
{
	UNUSED(n);
	return parse(
	    ctx->arena, args[0].u.s, wants_document(ctx->arena, ctx->env), out);
}

BODY(xmlparse)
{
	UNUSED(n);
	return parse(ctx->arena, args[1].u.s, args[0].u.b, out);
}

/* An exceeded limit stays an error, because the answer is not known. */
static struct err *
test(struct arena *a, struct str text, bool document, struct val *out)
{
	struct err *e = parse(a, text, document, out);

	ex_set_bool(out, !e);
	return err_is(e, EX_INVALID_XML_DOCUMENT) ||
		       err_is(e, EX_INVALID_XML_CONTENT)
		   ? NULL
		   : e;
}

BODY(is_document)
{
	UNUSED(n);
	return test(ctx->arena, args[0].u.s, true, out);
}

BODY(is_content)
{
	UNUSED(n);
	return test(ctx->arena, args[0].u.s, false, out);
}

BODY(is_well_formed)
{
	UNUSED(n);
	return test(
	    ctx->arena, args[0].u.s, wants_document(ctx->arena, ctx->env), out);
}

BODY(serialize)
{
	struct val fits = val_bool(true);

	UNUSED(n);
	if (args[0].u.b)
		TRY(test(ctx->arena, args[1].u.s, true, &fits));
	if (!fits.u.b)
		return ERR(
		    ctx->arena, EX_NOT_AN_XML_DOCUMENT, "not an XML document");
	ex_set_str(out, args[1].u.s);
	return NULL;
}

/* Content may have several roots or none, so it is parsed inside an element. */
BODY(indent)
{
	struct ex_xml_request r = {
	    .task = EX_XML_INDENT_DOCUMENT, .text = args[1].u.s};
	const char *body = arena_cstr(ctx->arena, ex_xml_split(r.text).body);
	struct cur items;
	struct str text;

	TRY(serialize(ctx, args, n, out));
	if (!args[0].u.b && !ex_xml_has_doctype(body)) {
		r.task = EX_XML_INDENT_CHILDREN;
		r.text = str_c(arena_printf(ctx->arena, "<r>%s</r>", body));
	}
	TRY(ex_xml_run(ctx->arena, &r, &items));
	text = ex_xml_next_item(&items).u.s;
	while (args[0].u.b && text.len && text.p[text.len - 1] == '\n')
		text.len--;
	ex_set_str(out, text);
	return NULL;
}

/* ---- XPath ---- */

static struct err *
read_namespaces(struct arena *a, struct val v, struct ex_xml_request *r)
{
	struct ex_array array = ex_array_open(v);

	if (array.n && (array.dims.n != 2 || array.dims.length[1] != 2))
		return err_detail(
		    ERR(a, ERRCODE_DATA_EXCEPTION,
			"invalid array for XML namespace mapping"),
		    "The array must be two-dimensional with length of the "
		    "second axis equal to 2.");
	r->n_namespaces = array.n / 2;
	r->namespaces = NEW_N(a, struct str, array.n + 1);
	for (uint32_t i = 0; ex_array_next(&array, &v); i++, guard_poll()) {
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "neither namespace name nor URI may be null");
		r->namespaces[i] = v.u.s;
	}
	return NULL;
}

static struct err *
run_path(struct arena *a, enum ex_xml_task task, const struct val *args,
    uint32_t n, struct cur *items)
{
	struct ex_xml_request r = {
	    .task = task, .path = args[0].u.s, .text = args[1].u.s};

	if (n > 2)
		TRY(read_namespaces(a, args[2], &r));
	if (!r.path.len)
		return ERR(a, ERRCODE_DATA_EXCEPTION, "empty XPath expression");
	return ex_xml_run(a, &r, items);
}

BODY(xpath)
{
	struct ex_array_builder b;
	struct cur items = {0};

	TRY(run_path(ctx->arena, EX_XML_SELECT, args, n, &items));
	for (ex_array_begin(&b, ctx->arena, EX_XML); items.left; guard_poll())
		TRY(ex_array_add(&b, ex_xml_next_item(&items)));
	return ex_array_finish(&b, ctx->arena, NULL, out);
}

BODY(exists)
{
	struct cur items = {0};

	TRY(run_path(ctx->arena, EX_XML_EXISTS, args, n, &items));
	ex_set_bool(out, items.left > 0);
	return NULL;
}

static const struct ex_type xml = {.oid = EX_XML,
    .name = "xml",
    .sql_name = "xml",
    .len = -1,
    .category = 'U',
    .array = EX_XML_ARRAY,
    .tag = CL_TAG_TEXT,
    .needs_session = true,
    .in = xml_in,
    .out = xml_out,
    .recv = xml_recv,
    .send = xml_send,
    .row_enc = ex_row_enc_bytes,
    .row_dec = ex_row_dec_utf8};

static const struct ex_type *const types[] = {&xml};
static const struct ex_func funcs[] = {
    FN_STABLE(2896, "xml", from_text, EX_XML, EX_TEXT),
    FN_STABLE(3051, "xml_is_well_formed", is_well_formed, EX_BOOL, EX_TEXT),
    FN(3052, "xml_is_well_formed_document", is_document, EX_BOOL, EX_TEXT),
    FN(3053, "xml_is_well_formed_content", is_content, EX_BOOL, EX_TEXT),
    FN(2931, "xpath", xpath, EX_XML_ARRAY, EX_TEXT, EX_XML, EX_TEXT_ARRAY),
    FN(2932, "xpath", xpath, EX_XML_ARRAY, EX_TEXT, EX_XML),
    FN(3049, "xpath_exists", exists, EX_BOOL, EX_TEXT, EX_XML, EX_TEXT_ARRAY),
    FN(3050, "xpath_exists", exists, EX_BOOL, EX_TEXT, EX_XML),
    FN(2614, "xmlexists", exists, EX_BOOL, EX_TEXT, EX_XML),
    FN(EX_FN_XML_PARSE, "skaidb.xml_parse", xmlparse, EX_XML, EX_BOOL, EX_TEXT),
    FN(EX_FN_XML_SERIALIZE, "skaidb.xml_serialize", serialize, EX_TEXT, EX_BOOL,
	EX_XML),
    FN(EX_FN_XML_INDENT, "skaidb.xml_indent", indent, EX_TEXT, EX_BOOL, EX_XML),
    FN(EX_FN_XML_IS_DOCUMENT, "skaidb.xml_is_document", is_document, EX_BOOL,
	EX_XML),
};
static const struct ex_cast casts[] = {
    {EX_XML, EX_TEXT, EX_ASSIGNMENT, 0},
    {EX_XML, EX_VARCHAR, EX_ASSIGNMENT, 0},
    {EX_XML, EX_BPCHAR, EX_ASSIGNMENT, 0},
    {EX_TEXT, EX_XML, EX_EXPLICIT, 2896},
    {EX_VARCHAR, EX_XML, EX_EXPLICIT, 2896},
    {EX_BPCHAR, EX_XML, EX_EXPLICIT, 2896},
};
EX_AREA(ex_funcs_xml, EX_WITH(casts), EX_WITH(types));
