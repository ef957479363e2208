/* Paths into a document: arrays of text, or the text form of one. */
#include "base/guard.h"
#include "expr/array/array.h"
#include "expr/json/json_int.h"

static struct err *
bad_array(struct arena *a, struct str s)
{
	return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
	    "malformed array literal: \"%.*s\"", STR_FMT(s));
}

/* One element off the front of s, up to ',' or '}'. */
static bool
path_step(struct arena *a, struct str *s, struct str *out)
{
	bool quoted = s->len && s->p[0] == '"';
	struct buf b;

	buf_init(&b, a);
	if (quoted)
		*s = str_skip(*s, 1);
	while (s->len) {
		char c = s->p[0];

		if (quoted ? c == '"' : c == ',' || c == '}')
			break;
		if (!quoted && (c == '{' || c == '"'))
			return false;
		if (c == '\\') {
			*s = str_skip(*s, 1);
			if (!s->len)
				return false;
		}
		buf_u8(&b, (uint8_t)s->p[0]);
		*s = str_skip(*s, 1);
	}
	if (quoted && s->len)
		*s = json_trim(str_skip(*s, 1));
	*out = quoted ? buf_view(&b) : json_trim(buf_view(&b));
	if (!out->p)
		*out = STR("");
	return s->len && (s->p[0] == ',' || s->p[0] == '}') &&
	       (quoted || out->len);
}

struct err *
json_path_parse(struct arena *a, struct str text, struct json_path *path)
{
	struct str s = json_trim(text);
	uint32_t cap = 1;

	*path = (struct json_path){NULL, 0};
	for (size_t i = 0; i < s.len; i++)
		cap += s.p[i] == ',';
	path->step = NEW_N(a, struct str, cap);
	if (s.len < 2 || s.p[0] != '{' || s.p[s.len - 1] != '}')
		return err_detail(bad_array(a, text),
		    "Array value must start with \"{\" or dimension "
		    "information.");
	s = json_trim(str_skip(s, 1));
	if (str_eq(s, STR("}")))
		return NULL;
	for (;;) {
		struct str *step = &path->step[path->n];

		guard_poll();
		if (path->n == cap || !path_step(a, &s, step))
			return bad_array(a, text);
		path->n++;
		if (s.p[0] == '}')
			return s.len == 1 ? NULL : bad_array(a, text);
		s = json_trim(str_skip(s, 1));
	}
}

bool
json_path_index(struct str step, int64_t *i)
{
	bool negative = step.len && step.p[0] == '-';
	uint64_t u;

	if (!str_u64(negative ? str_skip(step, 1) : step, &u) || u > INT32_MAX)
		return false;
	*i = negative ? -(int64_t)u : (int64_t)u;
	return true;
}

bool
ex_json_subscript(struct str step, int64_t *i)
{
	while (step.len && strchr(" \t\n\r\f\v", step.p[0]))
		step = str_skip(step, 1);
	if (step.len > 1 && step.p[0] == '+' && step.p[1] != '-')
		step = str_skip(step, 1);
	*i = INT32_MIN;
	return str_eq(step, STR("-2147483648")) || json_path_index(step, i);
}

struct json_path
ex_json_steps(struct arena *a, const struct val *values, uint32_t n)
{
	struct json_path path = {NEW_N(a, struct str, n), n};

	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		if (values[i].null)
			continue;
		if (values[i].type == EX_TEXT) {
			path.step[i] =
			    values[i].u.s.len ? values[i].u.s : STR("");
		} else {
			struct buf b;

			buf_init(&b, a);
			ex_out(&b, &ex_env_default, values[i]);
			path.step[i] = str_c(buf_cstr(&b));
		}
	}
	return path;
}

struct err *
ex_json_path_of(
    struct arena *a, struct val v, bool flat, struct json_path *path)
{
	const struct val *values;
	uint32_t n;

	if (v.type == EX_TEXT)
		return json_path_parse(a, v.u.s, path);
	if (flat && ex_array_open(v).dims.n > 1)
		return ERR(a, ERRCODE_ARRAY_SUBSCRIPT_ERROR,
		    "wrong number of array subscripts");
	values = ex_array_values(a, v, &n);
	*path = ex_json_steps(a, values, n);
	return NULL;
}
