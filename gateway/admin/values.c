#include "gateway/admin/values.h"

#include "base/http.h"
#include "expr/type.h"

/* NaN and the infinities are no JSON numbers. */
static bool
is_finite(struct str text)
{
	return text.len && text.p[text.len - 1] >= '0' &&
	       text.p[text.len - 1] <= '9';
}

static void
put_scalar(struct buf *b, uint32_t type, struct str text)
{
	bool verbatim = false;

	switch (type) {
	case EX_BOOL:
		text = str_eq(text, STR("t")) ? STR("true") : STR("false");
		verbatim = true;
		break;
	case EX_INT2:
	case EX_INT4:
	case EX_INT8:
	case EX_OID:
	case EX_FLOAT4:
	case EX_FLOAT8:
	case EX_NUMERIC:
		verbatim = is_finite(text);
		break;
	case EX_JSON:
	case EX_JSONB:
		/* A statement may have changed client_encoding. */
		verbatim = str_utf8(text, NULL);
		break;
	default:
		break;
	}
	if (verbatim)
		buf_str(b, text);
	else
		http_json_string(b, text);
}

/* Appends the element at the start of `text`, and returns its length there. */
static size_t
put_element(struct buf *b, struct buf *scratch, uint32_t type, struct str text)
{
	size_t n = 0;

	if (text.p[0] != '"') {
		while (n < text.len && text.p[n] != ',' && text.p[n] != '}')
			n++;
		if (str_eq(str_of(text.p, n), STR("NULL")))
			buf_str(b, STR("null"));
		else
			put_scalar(b, type, str_of(text.p, n));
		return n;
	}
	scratch->len = 0;
	for (n = 1; n + 1 < text.len && text.p[n] != '"'; n++) {
		n += text.p[n] == '\\';
		buf_u8(scratch, (uint8_t)text.p[n]);
	}
	put_scalar(b, type, buf_view(scratch));
	return n + 1;
}

static void
put_array(struct buf *b, struct buf *scratch, uint32_t type, struct str text)
{
	/* JSON has no place for bounds, as in [0:1]={1,2}. */
	while (text.len && text.p[0] != '{')
		text = str_skip(text, 1);
	while (text.len) {
		char c = text.p[0];
		size_t n = 1;

		if (c == '{' || c == '}')
			buf_u8(b, c == '{' ? '[' : ']');
		else if (c == ',')
			buf_u8(b, ',');
		else
			n = put_element(b, scratch, type, text);
		text = str_skip(text, n);
	}
}

void
gw_admin_put_value(
    struct buf *b, struct buf *scratch, uint32_t type, struct str text)
{
	uint32_t element = 0;

	if (!text.p) {
		buf_str(b, STR("null"));
		return;
	}
	if (text.len && text.p[text.len - 1] == '}')
		element = ex_type_elem(type);
	if (element)
		put_array(b, scratch, element, text);
	else
		put_scalar(b, type, text);
}
