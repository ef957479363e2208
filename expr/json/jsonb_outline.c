/* Finds the parts of a long jsonb container by its outline. */
#include "expr/json/json_int.h"
#include "expr/outline.h"

static struct ex_outline *
outline_of(struct str v, enum json_kind kind)
{
	struct ex_outline *o = json_kind(v) == kind ? ex_outline_of(v) : NULL;

	if (o && !o->n)
		ex_outline_add(o, v.len - json_iter(v).rest.len);
	return o;
}

/* Passes parts until the outline has n or all of them. Returns false if the
 * bytes are malformed. */
static bool
extend(struct ex_outline *o, struct str v, uint64_t n)
{
	struct json_iter it = {str_skip(v, o->starts[o->n - 1]),
	    json_kind(v) == JSON_OBJECT, false};
	struct str key, value;

	while (!o->complete && o->n <= n) {
		if (json_next(&it, &key, &value))
			ex_outline_add(o, v.len - it.rest.len);
		else if (it.bad)
			return false;
		else
			o->complete = true;
	}
	return true;
}

/* Returns an element, or a member with its key. */
static struct str
part_at(const struct ex_outline *o, struct str v, uint32_t i)
{
	struct str part = json_trim(
	    str_of(v.p + o->starts[i], o->starts[i + 1] - o->starts[i]));

	part.len -= part.p[part.len - 1] == ',';
	return json_trim(part);
}

bool
jsonb_outline_length(struct str v, int64_t *out)
{
	struct ex_outline *o = outline_of(v, JSON_ARRAY);

	if (!o || !extend(o, v, UINT32_MAX))
		return false;
	*out = o->n - 1;
	return true;
}

bool
jsonb_outline_element(struct str v, int64_t i, struct str *out)
{
	struct ex_outline *o = outline_of(v, JSON_ARRAY);

	if (!o || !extend(o, v, i < 0 ? UINT32_MAX : (uint64_t)i + 1))
		return false;
	if (i < 0)
		i += o->n - 1;
	*out = i >= 0 && i < o->n - 1 ? part_at(o, v, (uint32_t)i) : STR_NONE;
	return true;
}

/* Compares the key of member i with the name, in the canonical order. */
static bool
compare_key(struct arena *a, const struct ex_outline *o, struct str v,
    uint32_t i, struct str name, int *order, struct str *value)
{
	struct str member = part_at(o, v, i), key;
	size_t end = 1;

	while (end < member.len && member.p[end] != '"')
		end += member.p[end] == '\\' ? 2 : 1;
	if (end + 2 > member.len || member.p[end + 1] != ':' ||
	    !json_unquote(a, str_of(member.p, end + 1), &key))
		return false;
	*order = key.len == name.len  ? str_cmp(key, name)
		 : key.len < name.len ? -1
				      : 1;
	*value = json_trim(str_skip(member, end + 2));
	return true;
}

/* A binary search, which extends the outline only while the name is beyond it.
 */
static bool
find_member(struct arena *a, struct ex_outline *o, struct str v,
    struct str name, struct str *out)
{
	uint32_t low = 0, high;

	for (high = o->n - 1; low < o->n - 1 ? low < high : !o->complete;) {
		uint32_t middle = low + (high - low) / 2;
		int order;

		if (low == high) {
			if (!extend(o, v, 2 * (uint64_t)o->n - 1))
				return false;
			high = o->n - 1;
			continue;
		}
		if (!compare_key(a, o, v, middle, name, &order, out))
			return false;
		if (!order)
			return true;
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	*out = STR_NONE;
	return true;
}

bool
jsonb_outline_member(
    struct arena *a, struct str v, struct str name, struct str *out)
{
	struct ex_outline *o = outline_of(v, JSON_OBJECT);

	return o && find_member(a, o, v, name, out);
}

bool
jsonb_outline_quoted_member(
    struct arena *a, struct str v, struct str key, struct str *out)
{
	struct ex_outline *o = outline_of(v, JSON_OBJECT);
	struct str name;

	return o && json_unquote(a, key, &name) &&
	       find_member(a, o, v, name, out);
}
