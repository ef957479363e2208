/* Decides whether a path can depend on the session's time zone, which it uses
 * to compare or convert between times with and without a zone. JP_DEPTH_MAX
 * bounds the recursion. */
#include "expr/json/jsonpath.h"
#include "expr/json/sql_json.h"

enum timing { NO_TIME, LOCAL_TIME, ZONED_TIME, ANY_TIME };

struct analysis {
	struct expr *const *pairs;
	uint32_t n;
	enum timing current; /* of @ */
	bool mutable;
};

static enum timing
of_variable(const struct analysis *x, struct str name)
{
	for (uint32_t i = 0; i + 1 < x->n; i += 2) {
		uint32_t type = x->pairs[i + 1]->type;

		if (!str_eq(x->pairs[i]->u.con.u.s, name))
			continue;
		if (type == EX_TIMETZ || type == EX_TIMESTAMPTZ)
			return ZONED_TIME;
		return ex_type(type)->category == 'D' ? LOCAL_TIME : NO_TIME;
	}
	return NO_TIME;
}

static enum timing of_template(struct str template)
{
	if (!template.p)
		return ANY_TIME;
	for (size_t i = 0; i + 1 < template.len; i++)
		if (str_ieq(str_of(template.p + i, 2), STR("tz")) ||
		    str_ieq(str_of(template.p + i, 2), STR("of")))
			return ZONED_TIME;
	return LOCAL_TIME;
}

static enum timing of_chain(struct analysis *x, const struct jp_node *n);

/* `input` is the timing of the items that the node is applied to. */
static enum timing
of_node(struct analysis *x, const struct jp_node *n, enum timing input)
{
	enum timing outer = x->current, left, right;

	if (n->kind == JP_FILTER)
		x->current = input;
	left = of_chain(x, n->left);
	right = of_chain(x, n->right);
	x->current = outer;
	for (uint32_t i = 0; n->subscripts && i < n->n; i++) {
		of_chain(x, n->subscripts[i].from);
		of_chain(x, n->subscripts[i].to);
	}
	if (n->kind >= JP_EQ && n->kind <= JP_GE && left && right)
		x->mutable |= left != right || left == ANY_TIME;
	if (n->kind >= JP_DATE && n->kind <= JP_TIMESTAMP_TZ) {
		x->mutable = true;
		return ANY_TIME;
	}
	switch (n->kind) {
	case JP_CURRENT:
		return x->current;
	case JP_VARIABLE:
		return of_variable(x, n->text);
	case JP_DATETIME:
		return of_template(n->text);
	/* In lax mode these can pass a scalar on. */
	case JP_FILTER:
	case JP_ELEMENTS:
	case JP_ANY_ELEMENT:
	case JP_DESCENDANTS:
		return input;
	default:
		return NO_TIME;
	}
}

static enum timing
of_chain(struct analysis *x, const struct jp_node *n)
{
	enum timing t = NO_TIME;

	for (; n; n = n->next)
		t = of_node(x, n, t);
	return t;
}

bool
ex_json_path_is_mutable(const struct jp_path *path, struct expr *const *pairs,
    uint32_t n, bool as_text)
{
	struct analysis x = {.pairs = pairs, .n = n};
	enum timing result = of_chain(&x, path->root);

	for (uint32_t i = 1; i < n; i += 2)
		x.mutable |= pairs[i]->type == EX_TIMESTAMPTZ;
	return x.mutable || (as_text && result != NO_TIME);
}
