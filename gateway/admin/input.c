/* Jansson checks the body and decodes its strings. It would round numbers, so
 * the values are then cut out of the checked text as they were written. */
#include "gateway/admin/input.h"

#include <jansson.h>

#include "base/http.h"

#define PARAMS_MAX 65535u /* of the protocol */

enum kind { STRING, STRING_OR_NUMBER, BOOLEAN, PID, PARAMS };

#define AT(member) offsetof(struct gw_admin_input, member)
static const struct field {
	const char *name;
	enum kind kind;
	size_t offset;
} fields[] = {
    {"db", STRING, AT(db)},
    {"sql", STRING, AT(sql)},
    {"consistency", STRING, AT(consistency)},
    {"format", STRING, AT(format)},
    {"params", PARAMS, AT(params)},
    {"schema", STRING, AT(schema)},
    {"table", STRING, AT(table)},
    {"address", STRING, AT(address)},
    {"addr", STRING, AT(address)},
    {"alias", STRING, AT(alias)},
    {"node", STRING_OR_NUMBER, AT(node)},
    {"id", STRING_OR_NUMBER, AT(node)},
    {"role", STRING, AT(role)},
    {"code", STRING, AT(code)},
    {"verifier", STRING, AT(verifier)},
    {"redirect_uri", STRING, AT(redirect_uri)},
    {"pid", PID, AT(pid)},
    {"terminate", BOOLEAN, AT(terminate)},
    {"resume", BOOLEAN, AT(resume)},
    {"internal", BOOLEAN, AT(internal)},
};
#undef AT

/* ---- walking through valid JSON ---- */

static bool
is_separator(char c)
{
	return c == ' ' || c == '\t' || c == '\n' || c == '\r' || c == ',' ||
	       c == ':';
}

static size_t
token_length(struct str s)
{
	size_t n = 1;

	if (s.p[0] == '"') {
		while (s.p[n] != '"')
			n += s.p[n] == '\\' ? 2 : 1;
		return n + 1;
	}
	if (strchr("[]{}", s.p[0]))
		return 1;
	while (n < s.len && !is_separator(s.p[n]) && !strchr("]}", s.p[n]))
		n++;
	return n;
}

/* Takes a bracket, a brace or a scalar off the text. */
static struct str
next_token(struct str *text)
{
	struct str token;

	while (is_separator(text->p[0]))
		*text = str_skip(*text, 1);
	token = str_of(text->p, token_length(*text));
	*text = str_skip(*text, token.len);
	return token;
}

static int
nesting(struct str token)
{
	char c = token.p[0];

	return (c == '[' || c == '{') - (c == ']' || c == '}');
}

/* Takes the next key or value. Returns false at the end of its container. */
static bool
next_value(struct str *text, struct str *value)
{
	struct str first = next_token(text);
	int depth = nesting(first);

	while (depth > 0)
		depth += nesting(next_token(text));
	*value = str_of(first.p, (size_t)(text->p - first.p));
	return depth == 0;
}

/* The contents of a string, or the text of any other value. */
static struct str
text_of(struct arena *a, struct str value)
{
	struct str text;
	json_t *j;

	if (value.p[0] != '"')
		return str_c(arena_cstr(a, value));
	j = json_loadb(value.p, value.len, JSON_DECODE_ANY, NULL);
	ASSERT(j);
	text = str_c(arena_strdup(a, json_string_value(j)));
	json_decref(j);
	return text;
}

/* ---- parameters ---- */

static void
put_element(struct buf *b, struct str text)
{
	buf_u8(b, '"');
	for (size_t i = 0; i < text.len; i++) {
		if (text.p[i] == '"' || text.p[i] == '\\')
			buf_u8(b, '\\');
		buf_u8(b, (uint8_t)text.p[i]);
	}
	buf_u8(b, '"');
}

static struct str
array_literal(struct arena *a, struct str json)
{
	struct buf b;

	buf_init(&b, a);
	while (json.len) {
		struct str rest = json, value = next_token(&rest);

		if (value.p[0] == '{')
			(void)next_value(&json, &value);
		else
			json = rest;
		if (value.p[0] != ']' && b.len && b.p[b.len - 1] != '{')
			buf_u8(&b, ',');
		if (value.p[0] == '[' || value.p[0] == ']')
			buf_u8(&b, value.p[0] == '[' ? '{' : '}');
		else if (str_eq(value, STR("null")))
			buf_str(&b, STR("NULL"));
		else
			put_element(&b, text_of(a, value));
	}
	return buf_view(&b);
}

static struct err *
read_params(struct arena *a, struct str json, struct gw_admin_input *out)
{
	struct str value;
	uint32_t cap = 0;

	json = str_skip(json, 1);
	while (next_value(&json, &value)) {
		struct gw_admin_param *p;

		if (out->n_params == PARAMS_MAX)
			return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "a statement can have at most %u parameters",
			    PARAMS_MAX);
		out->params = arena_more(
		    a, out->params, out->n_params, &cap, sizeof *out->params);
		p = &out->params[out->n_params++];
		if (!str_eq(value, STR("null")))
			p->text = text_of(a, value);
		if (value.p[0] == '[')
			p->array = array_literal(a, value);
	}
	return NULL;
}

/* ---- fields ---- */

static struct str
without_mark(struct str name)
{
	return str_of(name.p, name.len - (name.p[name.len - 1] == '!'));
}

static const struct field *
field_named(struct str name)
{
	for (size_t i = 0; i < sizeof fields / sizeof *fields; i++)
		if (str_eq(name, str_c(fields[i].name)))
			return &fields[i];
	return NULL;
}

static void *
place_of(const struct field *f, struct gw_admin_input *in)
{
	return (char *)in + f->offset;
}

static struct err *
find_field(struct arena *a, struct str name, const char *accepted,
    const struct field **out)
{
	struct str list = str_c(accepted), item;
	struct buf names;

	buf_init(&names, a);
	while ((item = str_next_item(&list)).len) {
		item = without_mark(item);
		if (str_eq(item, name)) {
			*out = field_named(name);
			return NULL;
		}
		buf_printf(
		    &names, "%s\"%.*s\"", names.len ? ", " : "", STR_FMT(item));
	}
	return err_hint(ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized argument \"%.*s\"", STR_FMT(name)),
	    "This path takes %s.", names.len ? buf_cstr(&names) : "none");
}

static struct err *
must_be(struct arena *a, const struct field *f, const char *what)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "argument \"%s\" must be %s", f->name, what);
}

static struct err *
set_field(struct arena *a, const struct field *f, struct str value,
    struct gw_admin_input *out)
{
	uint64_t number;

	switch (f->kind) {
	case STRING:
		if (value.p[0] != '"')
			return must_be(a, f, "a string");
		break;
	case STRING_OR_NUMBER:
		if (value.p[0] != '"' && !str_u64(value, &number))
			return must_be(a, f, "a name or a number");
		break;
	case BOOLEAN:
		if (value.p[0] != 't' && value.p[0] != 'f')
			return must_be(a, f, "true or false");
		*(bool *)place_of(f, out) = value.p[0] == 't';
		return NULL;
	case PID:
		if (!str_u64(value, &number) || !number || number > INT32_MAX)
			return must_be(a, f, "a positive 32-bit integer");
		out->pid = (int32_t)number;
		return NULL;
	case PARAMS:
		if (value.p[0] != '[')
			return must_be(a, f, "an array");
		return read_params(a, value, out);
	}
	*(struct str *)place_of(f, out) = text_of(a, value);
	return NULL;
}

static struct err *
check_required(struct arena *a, const char *accepted, struct gw_admin_input *in)
{
	struct str list = str_c(accepted), item;

	while ((item = str_next_item(&list)).len) {
		const struct field *f = field_named(without_mark(item));

		if (item.p[item.len - 1] != '!')
			continue;
		if (f->kind == PID ? !in->pid
				   : !((struct str *)place_of(f, in))->p)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "argument \"%s\" is required", f->name);
	}
	return NULL;
}

static struct err *
check_json(struct arena *a, struct str body)
{
	json_error_t why;
	json_t *j;
	bool is_object;

	/* Jansson overlooks a zero byte that follows a number or a keyword. */
	if (!str_utf8(body, NULL))
		return ERR(a, ERRCODE_CHARACTER_NOT_IN_REPERTOIRE,
		    "the request body is not valid UTF-8, or has a zero byte");
	j = json_loadb(body.p, body.len,
	    JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL | JSON_DECODE_ANY,
	    &why);
	if (!j && json_error_code(&why) == json_error_null_character)
		return ERR(a, ERRCODE_UNTRANSLATABLE_CHARACTER,
		    "\\u0000 cannot be converted to text");
	if (!j)
		return err_detail(ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
				      "the request body is not valid JSON"),
		    "Line %d, column %d: %s.", why.line, why.column, why.text);
	is_object = json_is_object(j);
	json_decref(j);
	return is_object ? NULL
			 : ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			       "the request body must be a JSON object");
}

struct err *
gw_admin_read_body(struct arena *a, struct str body, const char *accepted,
    struct gw_admin_input *out)
{
	struct str key, value;

	*out = (struct gw_admin_input){.pid = 0};
	if (!body.len)
		body = STR("{}");
	TRY(check_json(a, body));
	(void)next_token(&body);
	while (next_value(&body, &key)) {
		const struct field *f = NULL;

		(void)next_value(&body, &value);
		TRY(find_field(a, text_of(a, key), accepted, &f));
		ASSERT(f);
		if (!str_eq(value, STR("null")))
			TRY(set_field(a, f, value, out));
	}
	return check_required(a, accepted, out);
}

struct err *
gw_admin_read_query(struct arena *a, struct str query, const char *accepted,
    struct gw_admin_input *out)
{
	*out = (struct gw_admin_input){.pid = 0};
	while (query.len) {
		const struct field *f = NULL;
		struct str name, value;

		TRY(http_query_next(a, &query, &name, &value));
		TRY(find_field(a, name, accepted, &f));
		ASSERT(f && (f->kind == STRING || f->kind == STRING_OR_NUMBER));
		*(struct str *)place_of(f, out) = value;
	}
	return check_required(a, accepted, out);
}
