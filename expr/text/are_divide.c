/* Divides a match among the nodes of its pattern to find the capturing groups.
 *
 * Earlier parts choose first, each its longest or shortest text that lets the
 * rest match. The automaton answers that question exactly, so no choice is
 * taken back unless a back reference fails or a repetition count runs out. */
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"

static void
unset_groups(struct ex_are *re, const struct are_node *n)
{
	for (uint32_t g = n->group_from; g < n->group_to; g++)
		re->spans[g] = (struct ex_span){SIZE_MAX, SIZE_MAX};
	re->call.steps += n->group_to - n->group_from;
}

static void
push_cut(struct ex_are *re, size_t at)
{
	struct are_call *c = &re->call;

	c->cuts = arena_more(
	    c->ctx->arena, c->cuts, c->n_cuts, &c->cuts_cap, sizeof *c->cuts);
	c->cuts[c->n_cuts++] = at;
}

/* The ends that a part can have from the last cut on. With `tried` other than
 * SIZE_MAX, only those that it likes less than that one. */
static struct are_choice
choices(const struct ex_are *re, const struct are_node *part, size_t end,
    size_t tried)
{
	size_t from = re->call.cuts[re->call.n_cuts - 1];
	struct are_choice c = {
	    from, from, end, (part->traits & ARE_SHORTEST) != 0, false};

	if (tried == SIZE_MAX)
		return c;
	if (c.shortest)
		c.low = tried + 1;
	else if (tried == from)
		c.low = end + 1;
	else
		c.high = tried - 1;
	return c;
}

static size_t
end_of_part(struct ex_are *re, const struct are_node *n, uint32_t i, size_t end,
    size_t tried)
{
	struct are_choice c = choices(re, n->children[i], end, tried);

	if (i + 1 == n->n)
		return tried == SIZE_MAX ? end : SIZE_MAX;
	ex_are_mark_viable(re,
	    (struct are_code){
		n->backward.start, n->children[i]->backward.start},
	    (struct ex_span){c.from, end});
	c.viable = true;
	return ex_are_pick(re, n->children[i]->forward, &c);
}

static bool
divide_sequence(
    struct ex_are *re, const struct are_node *n, struct ex_span span)
{
	struct are_call *c = &re->call;
	size_t tried = SIZE_MAX;
	uint32_t i = 0;

	push_cut(re, span.from);
	while (i < n->n && ex_are_spend(re, 1)) {
		struct ex_span part = {c->cuts[c->n_cuts - 1],
		    end_of_part(re, n, i, span.to, tried)};

		tried = part.to;
		if (part.to == SIZE_MAX) {
			if (!i || !(n->traits & ARE_REFERS))
				return false;
			unset_groups(re, n->children[--i]);
			tried = c->cuts[--c->n_cuts];
		} else if (ex_are_divide(re, n->children[i], part)) {
			push_cut(re, part.to);
			tried = SIZE_MAX;
			i++;
		}
	}
	return i == n->n;
}

/* The first alternative that matches the whole span wins. */
static bool
divide_choice(struct ex_are *re, const struct are_node *n, struct ex_span span)
{
	struct are_choice whole = {span.from, span.to, span.to, false, false};

	for (uint32_t i = 0; i < n->n; i++)
		if (ex_are_pick(re, n->children[i]->forward, &whole) !=
			SIZE_MAX &&
		    ex_are_divide(re, n->children[i], span))
			return true;
	return false;
}

/* The division of a span into repetitions. Repetition k, counted from 1, lies
 * between the cuts base + k - 1 and base + k. */
struct repetitions {
	const struct are_node *n;
	struct ex_span span;
	uint32_t base, min;
	uint32_t verified; /* repetitions whose back references hold */
	/* Without back references and with an upper bound: by offset in the
	 * span, the lowest k for which no division starts there; 0 if none. */
	uint8_t *failed;
};

static size_t
end_of_repetition(
    struct ex_are *re, const struct repetitions *r, uint32_t k, size_t tried)
{
	const struct are_node *body = r->n->children[0];
	struct are_choice c = choices(re, body, r->span.to, tried);
	struct str rest = str_of(re->call.text.p + c.from, r->span.to - c.from);
	uint8_t *failed = r->failed ? &r->failed[c.from - r->span.from] : NULL;
	size_t end;

	if (failed && *failed && *failed <= k)
		return SIZE_MAX;
	/* A repetition is empty only if the minimum count needs that. */
	if (c.low == c.from && rest.len &&
	    (k >= r->min || ex_char_offset(rest, r->min - k) < rest.len))
		c.low++;
	if (k >= r->n->max && c.low < r->span.to)
		c.low = r->span.to;
	c.viable = !(body->traits & ARE_REFERS);
	end = ex_are_pick(re, body->forward, &c);
	if (failed && end == SIZE_MAX)
		*failed = (uint8_t)k;
	return end;
}

/* Divides the k repetitions. Returns the first one that fails, or 0. */
static uint32_t
verify(struct ex_are *re, struct repetitions *r, uint32_t k)
{
	const struct are_node *body = r->n->children[0];

	if (!(body->traits & ARE_REFERS))
		r->verified = k - 1;
	for (; r->verified < k; r->verified++) {
		const size_t *cut = &re->call.cuts[r->base + r->verified];

		unset_groups(re, body);
		if (!ex_are_divide(re, body, (struct ex_span){cut[0], cut[1]}))
			return r->verified + 1;
	}
	return 0;
}

static bool
find_repetitions(struct ex_are *re, struct repetitions *r)
{
	struct are_call *c = &re->call;
	size_t tried = SIZE_MAX;

	push_cut(re, r->span.from);
	while (ex_are_spend(re, 1)) {
		uint32_t k = c->n_cuts - r->base, retry;
		size_t end = end_of_repetition(re, r, k, tried);

		if (r->verified >= k)
			r->verified = k - 1;
		if (end == SIZE_MAX) {
			if (k == 1)
				return false;
			tried = c->cuts[--c->n_cuts];
			continue;
		}
		push_cut(re, end);
		tried = SIZE_MAX;
		if (end != r->span.to)
			continue;
		retry = k < r->min ? k : verify(re, r, k);
		if (!retry)
			return true;
		c->n_cuts = r->base + retry;
		tried = c->cuts[c->n_cuts];
	}
	return false;
}

static bool
divide_repeat(struct ex_are *re, const struct are_node *n, struct ex_span span)
{
	struct repetitions r = {
	    n, span, re->call.n_cuts, n->min ? n->min : 1, 0, NULL};
	bool optional = !n->min && span.from == span.to;

	/* A greedy body prefers one empty repetition to none at all. */
	if (optional && (n->children[0]->traits & ARE_SHORTEST))
		return true;
	if (!(n->traits & ARE_REFERS)) {
		ASSERT(n->min == 0);
		ex_are_mark_viable(re, n->backward, span);
		if (n->max != ARE_UNBOUNDED && n->max > 1)
			r.failed = arena_alloc(
			    re->call.ctx->arena, span.to - span.from + 1);
	}
	return find_repetitions(re, &r) || optional;
}

/* Takes `part` off the front of *s, if it is there. */
static bool
take_same(struct str *s, struct str part, unsigned flags)
{
	if (!(flags & EX_ARE_ICASE)) {
		bool same = str_has_prefix(*s, part);

		*s = str_skip(*s, part.len);
		return same;
	}
	while (part.len && s->len &&
	       ex_are_lower(ex_char_first(part), flags) ==
		   ex_are_lower(ex_char_first(*s), flags)) {
		part = str_skip(part, ex_char_len(part));
		*s = str_skip(*s, ex_char_len(*s));
	}
	return !part.len;
}

static bool
backref_holds(struct ex_are *re, const struct are_node *n, struct ex_span span)
{
	struct ex_span group = re->spans[n->value];
	const char *text = re->call.text.p;
	struct str s = str_of(text + span.from, span.to - span.from);
	uint32_t count = 0;

	if (group.from == SIZE_MAX)
		return false;
	if (group.from == group.to)
		return !s.len;
	re->call.steps += s.len / 16;
	for (; s.len; count++)
		if (!take_same(&s,
			str_of(text + group.from, group.to - group.from),
			re->program.flags))
			return false;
	return count >= n->min && count <= n->max;
}

bool
ex_are_divide(struct ex_are *re, const struct are_node *n, struct ex_span span)
{
	uint32_t cuts = re->call.n_cuts;
	bool ok;

	if (!(n->traits & (ARE_CAPTURES | ARE_REFERS)))
		return true;
	switch (n->kind) {
	case ARE_SEQUENCE:
		ok = divide_sequence(re, n, span);
		break;
	case ARE_CHOICE:
		ok = divide_choice(re, n, span);
		break;
	case ARE_REPEAT:
		ok = divide_repeat(re, n, span);
		break;
	case ARE_GROUP:
		ok = ex_are_divide(re, n->children[0], span);
		re->spans[n->value] = span;
		break;
	case ARE_BACKREF:
		ok = backref_holds(re, n, span);
		break;
	default:
		UNREACHABLE();
	}
	re->call.n_cuts = cuts;
	if (!ok)
		unset_groups(re, n);
	return ok;
}
