/* Evaluates a term query over posting lists.
 *
 * A cursor that is moved to a primary key returns a lower bound of the rows
 * that it has from there on: a term its next posting, an OR the least of its
 * arguments' bounds, and an AND the result of moving each argument to the bound
 * of the one before (leapfrogging). A key that is its own bound is a match. */
#include "storage/read/scan_postings.h"

#include "base/key_sort.h"
#include "base/mutate.h"
#include "cluster/chunk.h"
#include "expr/inverted/opclass.h"
#include "expr/inverted/region.h"
#include "storage/rows/unapplied.h"

/* Entries that one slice may read for lists, on the loop and in a thread. */
#define LISTED_LOOP   4096u
#define LISTED_THREAD (1u << 18)
#define LIST_BYTES    (32u << 20)
/* A seek costs about so many steps. */
#define STEPS_A_SEEK 6
/* For move_correlated. The period is odd because a match takes two moves. */
#define PAIR_LEAPS   8
#define TRUST_AFTER  8u
#define TRUST_PERIOD 31u

static uint64_t
listed_max(const struct st_postings *p)
{
	return p->slice->scan->pooled ? LISTED_THREAD : LISTED_LOOP;
}

/* Returns the prefix of the index in this walk, followed by `head`. */
static struct str
key_prefix(struct st_postings *p, struct str head)
{
	const struct st_scan *s = p->slice->scan;

	return st_key_of(p->slice->arena, s->terms->index->id,
	    st_scan_walk_slot(s, s->at.slot), head);
}

static inline bool
is_under(const struct st_scan *s, struct str key, struct str prefix)
{
	return key.len > prefix.len && st_scan_same_walk(s, key, prefix) &&
	       memcmp(key.p + CL_KEY_PREFIX, prefix.p + CL_KEY_PREFIX,
		   prefix.len - CL_KEY_PREFIX) == 0;
}

/* ---- lists: postings that are not stored in primary key order ---- */

static void
list_add(
    struct st_postings *p, struct st_cursor *c, uint16_t slot, struct str pk)
{
	const struct st_scan *s = p->slice->scan;
	struct arena *a = p->slice->arena;

	p->listed += 1 + pk.len / (LIST_BYTES / LISTED_THREAD);
	if (str_cmp(pk, buf_view(&p->from)) < 0 ||
	    !(s->ranged ? st_scan_asks_for(s, slot) && st_scan_owns(s, pk)
			: slot == s->m->slots[s->at.slot].slot))
		return;
	c->list = arena_more(a, c->list, c->n, &c->cap, sizeof *c->list);
	c->list[c->n++] = (struct st_posting){arena_str(a, pk), slot};
}

static void
sort_list(struct arena *parent, struct st_cursor *c)
{
	struct arena *a = arena_new(parent, "posting sort");
	struct sort_item *items = arena_alloc_raw(a, c->n * sizeof *items);

	for (uint32_t i = 0; i < c->n; i++)
		items[i] = (struct sort_item){0, c->list[i].pk.p,
		    (uint32_t)c->list[i].pk.len, c->list[i].slot};
	(void)key_sort(a, items, c->n, NULL, NULL);
	for (uint32_t i = 0; i < c->n; i++)
		c->list[i] = (struct st_posting){
		    sort_item_key(&items[i]), (uint16_t)items[i].payload};
	arena_free(a);
}

static void
list_end(struct st_postings *p, struct st_cursor *c)
{
	if (p->listed > listed_max(p)) {
		p->overflowed = true;
		c->op = EX_TERM_ANY;
	} else if (c->n > 1) {
		sort_list(p->slice->arena, c);
	}
}

static void
list_prefix(struct st_postings *p, struct st_cursor *c)
{
	struct kv_cur *cur = kv_open(p->kv, KV_INDEX);
	struct str k, v;

	for (bool more = kv_seek(cur, c->prefix, &k, &v);
	     more && is_under(p->slice->scan, k, c->prefix) &&
	     p->listed <= listed_max(p);
	     more = kv_next(cur, &k, &v)) {
		struct cur rest = cur_of(str_skip(k, c->prefix.len));

		(void)cur_cstr(&rest);
		if (cur_ok(&rest) && rest.left)
			list_add(
			    p, c, cl_key_slot_of(k), str_of(rest.p, rest.left));
	}
	kv_close(cur);
	list_end(p, c);
}

/* Returns the key in this walk before the column's terms with this prefix. */
static struct str
term_key(struct st_postings *p, uint32_t column, struct str prefix)
{
	p->scratch.len = 0;
	ex_term_key(&p->scratch,
	    &(struct ex_term_query){EX_TERM_PREFIX, column, .term = prefix});
	return key_prefix(p, buf_view(&p->scratch));
}

/* Steps over a few terms outside the region, and then seeks past the others. */
static void
list_region(struct st_postings *p, struct st_cursor *c, struct kv_cur *cur,
    const struct ex_term_query *leaf)
{
	const struct ex_region r = ex_region_of(leaf);
	struct str all = term_key(p, leaf->column, r.prefix), k, v;
	unsigned misses = 0;
	struct buf to;
	bool more;

	buf_init(&to, p->slice->arena);
	more = ex_region_next(&r, r.prefix, &to) &&
	       kv_seek(cur, term_key(p, leaf->column, buf_view(&to)), &k, &v);
	while (more && is_under(p->slice->scan, k, all) &&
	       p->listed <= listed_max(p)) {
		struct cur rest = cur_of(str_skip(k, CL_KEY_PREFIX + 1));
		uint8_t room[EX_TERM_BYTES_MAX];
		struct str term = ex_term_unescape(&rest, room);
		bool valid = cur_ok(&rest) && rest.left;

		to.len = 0;
		if (valid && ex_region_has(&r, term)) {
			list_add(
			    p, c, cl_key_slot_of(k), str_of(rest.p, rest.left));
			misses = 0;
		} else if (valid && ++misses % STEPS_A_SEEK == 0) {
			p->listed += STEPS_A_SEEK;
			if (!ex_region_next(&r, term, &to))
				return;
		}
		more =
		    str_cmp(buf_view(&to), term) > 0
			? kv_seek(cur, term_key(p, leaf->column, buf_view(&to)),
			      &k, &v)
			: kv_next(cur, &k, &v);
	}
}

/* Returns one list for the OR of the regions among n queries; NULL if there is
 * no region. */
static struct st_cursor *
list_regions(struct st_postings *p, const struct ex_term_query *qs, uint32_t n)
{
	struct st_cursor *c = NULL;
	struct kv_cur *cur = NULL;

	for (uint32_t i = 0; i < n; i++) {
		if (!ex_is_region(qs[i].op))
			continue;
		if (!c) {
			c = NEW(p->slice->arena, struct st_cursor);
			c->op = qs[i].op;
			cur = kv_open(p->kv, KV_INDEX);
		}
		list_region(p, c, cur, &qs[i]);
	}
	if (c) {
		kv_close(cur);
		list_end(p, c);
	}
	return c;
}

static bool
list_change(void *arg, uint16_t slot, struct str pk, cl_stamp stamp)
{
	struct st_postings *p = arg;

	(void)stamp;
	if (!cl_is_chunk(pk))
		list_add(p, p->changed, slot, pk);
	return p->listed <= listed_max(p);
}

/* Returns false if the history does not have all changes, or they are many. */
static bool
list_changes(struct st_postings *p)
{
	const struct st_scan *s = p->slice->scan;

	p->changed = NEW(p->slice->arena, struct st_cursor);
	p->changed->op = EX_TERM_PREFIX;
	if (!s->differs || mutate("changed_rows_unlisted"))
		return true;
	if (st_history_horizon(s->as_of.history, p->kv, s->m->table) >
	    s->as_of.stamp)
		return false;
	st_history_changes(p->kv, p->slice->arena, s->m->table, s->as_of.stamp,
	    list_change, p);
	if (s->as_of.unapplied)
		st_unapplied_keys(s->as_of.unapplied, p->kv, p->slice->arena,
		    s->m->table, list_change, p);
	list_end(p, p->changed);
	return !p->overflowed;
}

/* ---- moving ---- */

static inline void
arrive(struct st_postings *p, struct st_cursor *c, bool more, struct str key)
{
	c->ended = !more || !is_under(p->slice->scan, key, c->prefix);
	if (!c->ended)
		c->at = (struct st_posting){
		    str_skip(key, c->prefix.len), cl_key_slot_of(key)};
}

static void
move_term(struct st_postings *p, struct st_cursor *c, struct str to)
{
	struct str key = STR_NONE;
	bool more;

	for (int i = 0; c->begun && i < STEPS_A_SEEK; i++) {
		more = kv_next(c->cur, &key, &c->value);
		arrive(p, c, more, key);
		if (c->ended || str_cmp(c->at.pk, to) >= 0)
			return;
	}
	if (!c->cur)
		c->cur = kv_open(p->kv, KV_INDEX);
	p->scratch.len = 0;
	buf_str(&p->scratch, c->prefix);
	buf_str(&p->scratch, to);
	more = kv_seek(c->cur, buf_view(&p->scratch), &key, &c->value);
	arrive(p, c, more, key);
}

static void
move_list(struct st_cursor *c, struct str to)
{
	while (c->next < c->n && str_cmp(c->list[c->next].pk, to) < 0)
		c->next++;
	c->ended = c->next == c->n;
	if (!c->ended)
		c->at = c->list[c->next];
}

static inline const struct st_posting *
move_leaf(struct st_postings *p, struct st_cursor *c, struct str to)
{
	if (!c->ended && (!c->begun || str_cmp(c->at.pk, to) < 0)) {
		if (c->op == EX_TERM_IS)
			move_term(p, c, to);
		else
			move_list(c, to);
		c->begun = true;
	}
	return c->ended ? NULL : &c->at;
}

static inline const struct st_posting *
lesser(const struct st_posting *x, const struct st_posting *y)
{
	return !x || (y && str_cmp(y->pk, x->pk) < 0) ? y : x;
}

static const struct st_posting *move(
    struct st_postings *p, struct st_cursor *c, struct str to);

/* A row that has k arguments is at or after the k-th least of their bounds. The
 * arguments stay sorted by bound. */
static const struct st_posting *
move_some(struct st_postings *p, struct st_cursor *c, struct str to)
{
	uint32_t behind = c->begun ? 0 : c->n_args;

	c->begun = true;
	while (behind < c->n_args && c->args[behind]->bound &&
	       str_cmp(c->args[behind]->bound->pk, to) < 0)
		behind++;
	while (behind) {
		uint32_t at = --behind;
		struct st_cursor *arg = c->args[at];

		arg->bound = move(p, arg, to);
		for (; at + 1 < c->n_args &&
		       lesser(arg->bound, c->args[at + 1]->bound) != arg->bound;
		     at++)
			c->args[at] = c->args[at + 1];
		c->args[at] = arg;
	}
	return c->args[c->least - 1]->bound;
}

/* An AND whose first two terms do the searching. A further argument that keeps
 * agreeing is only sampled, because its seek costs as much as reading the row.
 */
static const struct st_posting *
move_correlated(struct st_postings *p, struct st_cursor *c, struct str to)
{
	const struct st_posting *first, *bound = NULL;

	for (int i = 0; i < PAIR_LEAPS; i++) {
		first = move_leaf(p, c->args[0], to);
		bound = first ? move_leaf(p, c->args[1], first->pk) : NULL;
		if (!bound || str_eq(first->pk, bound->pk))
			break;
		to = bound->pk;
	}
	for (uint32_t i = 2; bound && i < c->n_args; i++) {
		struct st_cursor *arg = c->args[i];

		if (++arg->agreed > TRUST_AFTER && arg->agreed % TRUST_PERIOD)
			continue;
		to = bound->pk;
		bound = move(p, arg, to);
		if (!bound || !str_eq(to, bound->pk)) {
			arg->agreed = 0;
			break;
		}
	}
	return bound;
}

/* Returns the bound; NULL if the cursor has no further row. */
static const struct st_posting *
move(struct st_postings *p, struct st_cursor *c, struct str to)
{
	const struct st_posting *bound = NULL;

	if (!c->n_args)
		return move_leaf(p, c, to);
	if (c->op == EX_TERM_SOME)
		return move_some(p, c, to);
	if (p->correlated && c->op == EX_TERM_AND && c->n_args > 1 &&
	    !c->args[0]->n_args && !c->args[1]->n_args)
		return move_correlated(p, c, to);
	for (uint32_t i = 0; i < c->n_args; i++) {
		if (c->op == EX_TERM_OR) {
			bound = lesser(bound, move(p, c->args[i], to));
			continue;
		}
		bound = move(p, c->args[i], to);
		if (!bound)
			return NULL;
		to = bound->pk;
	}
	return bound;
}

static struct str
current_pk(const struct st_postings *p)
{
	return str_of(p->key.p + CL_KEY_PREFIX, p->key.len - CL_KEY_PREFIX);
}

static void
set_from(struct st_postings *p, struct str pk)
{
	buf_set(&p->from, pk);
}

/* Ends the row at p->key, which lies outside the scan's ranges. */
static enum st_postings_step
pass_to_range(struct st_postings *p)
{
	const struct st_scan *s = p->slice->scan;
	uint32_t i = cl_ranges_at(s->among, s->n_among, current_pk(p));

	if (i == s->n_among)
		return ST_POSTINGS_END;
	if (str_cmp(s->among[i].start, buf_view(&p->from)) > 0)
		set_from(p, s->among[i].start);
	return ST_POSTINGS_PASSED;
}

static inline const struct st_posting *
next_bound(struct st_postings *p)
{
	struct str from = buf_view(&p->from);

	return lesser(
	    move(p, p->query, from), lesser(move_leaf(p, p->changed, from),
					 move_leaf(p, p->always, from)));
}

enum st_postings_step
st_postings_next(struct st_postings *p)
{
	const struct st_scan *s = p->slice->scan;
	const struct st_posting *at = next_bound(p);
	bool matches = true;

	if (!at || (s->m->end.len && str_cmp(at->pk, s->m->end) >= 0))
		return ST_POSTINGS_END;
	p->key.len = CL_KEY_PREFIX - sizeof at->slot;
	buf_be16(&p->key, at->slot);
	buf_str(&p->key, at->pk);
	set_from(p, at->pk);
	if (p->has_and) {
		at = next_bound(p);
		matches = at && str_eq(at->pk, current_pk(p));
	}
	buf_u8(&p->from, 0);
	if (s->n_among && !cl_ranges_have(s->among, s->n_among, current_pk(p)))
		return pass_to_range(p);
	return matches && st_scan_asks_for(s, at->slot) ? ST_POSTINGS_FOUND
							: ST_POSTINGS_PASSED;
}

bool
st_postings_has(struct st_postings *p, struct st_cursor *leaf)
{
	const struct st_posting *at;

	if (leaf->ended)
		return false;
	at = move_leaf(p, leaf, current_pk(p));
	return at && str_eq(at->pk, current_pk(p));
}

/* ---- opening ---- */

static struct st_cursor *
leaf_new(struct st_postings *p, enum ex_term_op op, struct str prefix)
{
	struct arena *a = p->slice->arena;
	struct st_cursor *c = NEW(a, struct st_cursor);

	*c = (struct st_cursor){.op = op, .prefix = prefix};
	p->leaves = arena_more(a, p->leaves, p->n_leaves, &p->cap_leaves,
	    sizeof(struct st_cursor *));
	p->leaves[p->n_leaves++] = c;
	if (op == EX_TERM_PREFIX)
		list_prefix(p, c);
	return c;
}

static struct str
leaf_prefix(struct st_postings *p, const struct ex_term_query *leaf)
{
	p->scratch.len = 0;
	ex_term_key(&p->scratch, leaf);
	return key_prefix(p, buf_view(&p->scratch));
}

struct st_cursor *
st_postings_leaf(struct st_postings *p, const struct ex_term_query *leaf)
{
	struct str prefix = leaf_prefix(p, leaf);

	for (uint32_t i = 0; i < p->n_leaves; i++)
		if (p->leaves[i]->shared &&
		    str_eq(p->leaves[i]->prefix, prefix))
			return p->leaves[i];
	return leaf_new(p, leaf->op, prefix);
}

/* An AND below an OR leaps over rows that another arm may find. */
enum place { AT_TOP, IN_OR, IN_AND_IN_OR };

static struct st_cursor *
cursor_of(struct st_postings *p, const struct ex_term_query *q, enum place at)
{
	struct arena *a = p->slice->arena;
	struct st_cursor *c, *regions = NULL;

	if (ex_is_region(q->op))
		return list_regions(p, q, 1);
	if (q->op == EX_TERM_IS || q->op == EX_TERM_PREFIX) {
		c = leaf_new(p, q->op, leaf_prefix(p, q));
		c->shared = at != IN_AND_IN_OR;
		return c;
	}
	c = NEW(a, struct st_cursor);
	c->op = q->op == EX_TERM_NEAREST ? EX_TERM_ANY : q->op;
	c->args = NEW_N(a, struct st_cursor *, q->n_args + 1);
	c->least = q->least;
	p->has_and |= q->op == EX_TERM_AND || q->op == EX_TERM_SOME;
	if (q->op == EX_TERM_SOME)
		at = IN_AND_IN_OR;
	if (at == (q->op == EX_TERM_OR ? AT_TOP : IN_OR))
		at = at == AT_TOP ? IN_OR : IN_AND_IN_OR;
	for (uint32_t i = 0; i < q->n_args; i++) {
		struct st_cursor *arg;

		if (q->op != EX_TERM_OR || !ex_is_region(q->args[i].op))
			arg = cursor_of(p, &q->args[i], at);
		else if (!regions)
			arg = regions = list_regions(p, q->args, q->n_args);
		else
			continue;
		if (arg->op != EX_TERM_ANY)
			c->args[c->n_args++] = arg;
		else if (q->op != EX_TERM_AND)
			return arg;
	}
	if (q->op == EX_TERM_AND && !c->n_args)
		c->op = EX_TERM_ANY;
	return c;
}

static struct str
kind_prefix(struct st_postings *p, uint8_t kind)
{
	return key_prefix(p, str_of(&kind, 1));
}

static bool
is_reliable(struct st_postings *p)
{
	struct st_scan *s = p->slice->scan;
	struct str text;

	if (!s->terms->current || s->terms->request.from_rows ||
	    (st_scan_index_state(s, p->kv, s->terms->index->id, s->at.slot,
		 &text) != ST_INDEX_WHOLE &&
		!mutate("postings_served_incomplete")))
		return false;
	return !move_leaf(p,
	    leaf_new(p, EX_TERM_IS, kind_prefix(p, ST_TERMS_UNRELIABLE)),
	    STR_NONE);
}

bool
st_postings_open(struct st_postings *p, struct kv *kv, struct st_scan_slice *sl,
    const struct ex_term_query *query)
{
	const struct st_scan *s = sl->scan;

	*p = (struct st_postings){.slice = sl, .kv = st_view_below(kv)};
	buf_init(&p->from, sl->arena);
	buf_init(&p->scratch, sl->arena);
	buf_init(&p->key, sl->arena);
	cl_key_prefix(&p->key, s->m->table, 0);
	if (s->at.begun && str_cmp(s->at.key, s->m->start) >= 0) {
		set_from(p, s->at.key);
		buf_u8(&p->from, 0);
	} else {
		set_from(p, s->m->start);
	}
	if (!is_reliable(p) || !list_changes(p))
		return false;
	p->always = leaf_new(p, EX_TERM_IS, kind_prefix(p, EX_POSTING_ALWAYS));
	p->correlated = ex_index_has_opclass(s->terms->index);
	p->query = cursor_of(p, query, AT_TOP);
	return p->query->op != EX_TERM_ANY;
}

bool
st_postings_need_thread(struct st_postings *p)
{
	struct st_scan *s = p->slice->scan;

	if (!p->overflowed || s->pooled)
		return false;
	s->pooled = true;
	return true;
}

void
st_postings_close(struct st_postings *p)
{
	for (uint32_t i = 0; i < p->n_leaves; i++)
		if (p->leaves[i]->cur)
			kv_close(p->leaves[i]->cur);
}
