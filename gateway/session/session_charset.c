#include "expr/extension/extension.h"
#include "gateway/session/session_io.h"

#include "expr/guarded.h"
#include "expr/json/jsonpath.h"
#include "expr/xml/xml.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_nested.h"
#include "wire/msg.h"
#include "wire/notice.h"

/* Arrays and records within each other, in one binary value. */
#define NESTING_MAX 64
#define DIMS_MAX    6

struct recoding {
	struct arena *arena;
	const struct ex_charset *charset;
	struct err *(*convert)(struct arena *a, const struct ex_charset *c,
	    struct str in, struct str *out);
	struct buf out;
	unsigned depth;
};

static struct err *recode(struct recoding *r, uint32_t type, struct str bytes);

static uint32_t
copy_word(struct recoding *r, struct cur *c)
{
	uint32_t word = cur_be32(c);

	buf_be32(&r->out, word);
	return word;
}

/* An element or a field: a length word, and a value unless it is NULL. */
static struct err *
recode_item(struct recoding *r, struct cur *c, uint32_t type)
{
	uint32_t len = cur_be32(c);
	struct str bytes;
	size_t at;

	if (len == UINT32_MAX) {
		wire_field_null(&r->out);
		return NULL;
	}
	bytes = cur_bytes(c, len);
	at = wire_field_begin(&r->out);
	TRY(recode(r, type, bytes));
	wire_field_end(&r->out, at);
	return NULL;
}

/* The binary forms of arrays and records name the types of their items. Those
 * of an hstore are texts. */
static struct err *
recode_items(struct recoding *r, uint32_t type, struct str bytes)
{
	struct cur c = cur_of(bytes);
	uint32_t count = copy_word(r, &c);
	uint32_t element = type == EX_HSTORE ? EX_TEXT : 0;
	bool array = ex_type(type)->category == 'A';

	if (++r->depth > NESTING_MAX)
		return ERR(r->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
		    "stack depth limit exceeded");
	if (array) {
		(void)copy_word(r, &c);
		element = copy_word(r, &c);
		for (uint32_t i = 0; count <= DIMS_MAX && i < 2 * count; i++)
			(void)copy_word(r, &c);
	}
	while (cur_ok(&c) && c.left)
		TRY(recode_item(
		    r, &c, array || element ? element : copy_word(r, &c)));
	r->depth--;
	return cur_ok(&c) ? NULL
			  : ERR(r->arena, ERRCODE_INVALID_BINARY_REPRESENTATION,
				"insufficient data left in message");
}

static struct err *
recode(struct recoding *r, uint32_t type, struct str bytes)
{
	const struct ex_type *t = ex_type(type);
	char category = t ? t->category : 'U';

	if (category == 'A' || category == 'C' || type == EX_RECORD ||
	    type == EX_HSTORE)
		return recode_items(r, type, bytes);
	/* XML declares its own encoding, which its input function follows. */
	if (type == EX_XML && r->convert == ex_charset_encode) {
		struct buf declared = {.arena = r->arena};

		ex_xml_output(&declared, bytes, r->charset->name);
		TRY(r->convert(
		    r->arena, r->charset, buf_view(&declared), &bytes));
	}
	/* The version byte of jsonb and jsonpath is the same in all encodings.
	 */
	if (category == 'S' || category == 'E' || type == EX_UNKNOWN ||
	    type == EX_JSON || type == EX_JSONB || type == EX_JSONPATH)
		TRY(r->convert(r->arena, r->charset, bytes, &bytes));
	buf_str(&r->out, bytes);
	return NULL;
}

struct err *
gw_charset_recv(struct arena *a, const struct ex_charset *c, uint32_t type,
    struct str bytes, struct val *out)
{
	struct recoding r = {
	    .arena = a, .charset = c, .convert = ex_charset_decode};

	if (c->form == EX_FORM_UTF8)
		return ex_recv(a, type, -1, bytes, out);
	buf_init(&r.out, a);
	TRY(recode(&r, type, bytes));
	return ex_recv(a, type, -1, buf_view(&r.out), out);
}

struct err *
gw_charset_put(struct buf *b, struct arena *a, const struct ex_charset *c,
    const struct ex_env *env, struct val v, bool binary)
{
	struct recoding r = {
	    .arena = a, .charset = c, .convert = ex_charset_encode};
	struct buf utf8;

	if (binary && !(ex_type(v.type) && ex_type(v.type)->send))
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    "no binary output function available for type %s",
		    ex_type_format(a, v.type, -1));
	if (c->form == EX_FORM_UTF8)
		return ex_output(b, a, env, v, binary);
	buf_init(&utf8, a);
	buf_init(&r.out, a);
	TRY(ex_output(&utf8, a, env, v, binary));
	TRY(recode(&r, binary ? v.type : EX_TEXT, buf_view(&utf8)));
	buf_str(b, buf_view(&r.out));
	return NULL;
}

static struct err
encode_error(struct arena *a, const struct ex_charset *c, const struct err *e)
{
	struct err sent = *e;
	const char **texts[] = {&sent.message, &sent.detail, &sent.hint,
	    &sent.context, &sent.schema, &sent.table, &sent.column,
	    &sent.datatype, &sent.constraint};

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		if (*texts[i])
			*texts[i] = arena_cstr(
			    a, ex_charset_encode_lossy(a, c, str_c(*texts[i])));
	return sent;
}

void
gw_charset_error(struct buf *b, const struct ex_charset *c, const struct err *e)
{
	struct arena *a = arena_new(NULL, "error text");
	struct err sent = encode_error(a, c, e);

	wire_error(b, &sent);
	arena_free(a);
}

void
gw_session_notice_as(struct gw_session *s, struct arena *a, const struct err *e,
    const char *level)
{
	struct err sent = encode_error(a, gw_session_charset(s), e);

	wire_error_as(&s->out, &sent, level);
}
