#include "expr/inverted/region.h"

#include "expr/inverted/request.h"

static struct str
head(struct str s, size_t n)
{
	return str_of(s.p, s.len < n ? s.len : n);
}

/* A long term keeps the order of only its first EX_TERM_KEPT bytes. */
struct ex_term_query
ex_term_range(
    struct arena *a, uint32_t column, struct str first, struct str last)
{
	struct buf b;

	first = head(first, EX_TERM_KEPT);
	buf_init(&b, a);
	buf_u8(&b, (uint8_t)first.len);
	buf_str(&b, first);
	buf_str(&b, head(last, EX_TERM_KEPT));
	return (struct ex_term_query){
	    EX_TERM_RANGE, column, .term = buf_view(&b)};
}

bool
ex_region_is_valid(const struct ex_term_query *leaf)
{
	struct cur in = cur_of(leaf->term);

	if (leaf->op != EX_TERM_RANGE)
		return leaf->term.len == (leaf->op == EX_TERM_BOX
						 ? EX_BOX_BYTES
						 : EX_WINDOW_BYTES);
	return cur_bytes(&in, cur_u8(&in)).len <= EX_TERM_KEPT && cur_ok(&in) &&
	       in.left <= EX_TERM_KEPT;
}

struct ex_region
ex_region_of(const struct ex_term_query *leaf)
{
	struct ex_region r = {.op = leaf->op, .prefix = STR("")};
	struct cur in = cur_of(leaf->term);

	if (r.op == EX_TERM_BOX) {
		r.u.box = ex_box_decode(leaf->term);
		r.prefix = head(leaf->term, EX_BOX_GROUP_BYTES);
	} else if (r.op == EX_TERM_WINDOW) {
		r.u.window = ex_window_decode(leaf->term);
	} else {
		r.u.range.first = cur_bytes(&in, cur_u8(&in));
		r.u.range.last = str_of(in.p, in.left);
	}
	return r;
}

static bool
is_past(const struct ex_region *r, struct str term)
{
	return str_cmp(head(term, r->u.range.last.len), r->u.range.last) > 0;
}

bool
ex_region_has(const struct ex_region *r, struct str term)
{
	struct ex_box_point p;

	if (r->op == EX_TERM_WINDOW)
		return ex_window_has(&r->u.window, term);
	if (r->op == EX_TERM_RANGE)
		return str_cmp(term, r->u.range.first) >= 0 &&
		       !is_past(r, term);
	return str_has_prefix(term, r->prefix) &&
	       ex_box_get_point(str_skip(term, r->prefix.len), &p) &&
	       ex_box_has(&r->u.box, p);
}

bool
ex_region_next(const struct ex_region *r, struct str term, struct buf *to)
{
	struct ex_box_point p;

	if (r->op == EX_TERM_WINDOW)
		return ex_window_next(&r->u.window, term, to);
	if (r->op == EX_TERM_RANGE) {
		buf_str(to, r->u.range.first);
		return !is_past(r, term);
	}
	if (!ex_box_get_point(str_skip(term, r->prefix.len), &p))
		p = (struct ex_box_point){.scale = 0};
	if (!ex_box_advance(&r->u.box, &p))
		return false;
	ex_box_put_term(to, r->u.box.group, p);
	return true;
}
