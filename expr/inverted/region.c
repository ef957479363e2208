#include "expr/inverted/region.h"

#include "expr/inverted/request.h"

static struct str
head(struct str s, size_t n)
{
	return str_of(s.p, s.len < n ? s.len : n);
}

struct ex_term_query
ex_term_window(struct arena *a, uint32_t column, struct ex_rect r)
{
	struct ex_window w = ex_window_of(r);

	return (struct ex_term_query){
	    EX_TERM_WINDOW, column, .term = ex_window_encode(a, &w)};
}

struct ex_term_query
ex_term_window_in_classes(struct arena *a, uint32_t column, struct ex_rect r,
    uint8_t first, uint8_t last)
{
	struct ex_term_query q = ex_term_window(a, column, r);
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, q.term);
	buf_u8(&b, first);
	buf_u8(&b, last);
	q.term = buf_view(&b);
	return q;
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

	if (leaf->op == EX_TERM_BOX)
		return in.left == EX_BOX_BYTES;
	if (leaf->op == EX_TERM_WINDOW)
		return in.left == EX_WINDOW_BYTES ||
		       in.left == EX_WINDOW_BYTES + 2;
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
		r.u.window = ex_window_decode(cur_bytes(&in, EX_WINDOW_BYTES));
		r.first_class = in.left ? cur_u8(&in) : 0;
		r.last_class = in.left ? cur_u8(&in) : UINT8_MAX;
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

static uint8_t
class_of(struct str term)
{
	return term.len ? (uint8_t)term.p[0] : 0;
}

static bool
next_in_window(const struct ex_region *r, struct str term, struct buf *to)
{
	size_t start = to->len;

	if (class_of(term) < r->first_class)
		term = str_of(&r->first_class, 1);
	return ex_window_next(&r->u.window, term, to) &&
	       class_of(str_skip(buf_view(to), start)) <= r->last_class;
}

bool
ex_region_has(const struct ex_region *r, struct str term)
{
	struct ex_box_point p;

	if (r->op == EX_TERM_WINDOW)
		return class_of(term) >= r->first_class &&
		       class_of(term) <= r->last_class &&
		       ex_window_has(&r->u.window, term);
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
		return next_in_window(r, term, to);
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
