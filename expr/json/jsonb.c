/* Makes JSON text canonical, without building a tree.
 *
 * The parse writes a draft, which is canonical except for the order of object
 * members. The draft is divided into pieces wherever a member begins or an
 * object ends. Sorting an object only links its pieces in another order, so
 * each byte is copied twice, however deep the nesting is. */
#include "expr/json/jsonb.h"

#include "base/guard.h"
#include "expr/func_define.h"
#include "expr/json/json_lex.h"
#include "expr/numeric/numeric.h"

#define COMMA STR(", ")

struct piece {
	uint32_t from, to; /* in the draft */
	uint32_t next;     /* 0 after the last piece */
};

/* Its first piece begins with a comma. */
struct member {
	struct str key;
	uint32_t first, last;
};

#define ARRAY UINT32_MAX

struct builder {
	struct arena *arena;
	struct arena *number; /* reset after each number that needs it */
	struct buf draft;
	struct piece *pieces;
	struct member *members; /* of the open objects */
	uint32_t *open; /* for each container: its first member, or ARRAY */
	uint32_t n_pieces, n_members, n_open;
	uint32_t cap_pieces, cap_members, cap_open;
};

static uint32_t
begin_piece(struct builder *b)
{
	uint32_t i = b->n_pieces++;

	b->pieces = arena_more(
	    b->arena, b->pieces, i, &b->cap_pieces, sizeof *b->pieces);
	b->pieces[i].from = (uint32_t)b->draft.len;
	if (i)
		b->pieces[i - 1].to = (uint32_t)b->draft.len;
	return i;
}

static void
begin_value(struct builder *b)
{
	if (b->n_open && b->open[b->n_open - 1] == ARRAY &&
	    b->draft.p[b->draft.len - 1] != '[')
		buf_str(&b->draft, COMMA);
}

static void
on_open(void *arg, bool object)
{
	struct builder *b = arg;

	begin_value(b);
	buf_u8(&b->draft, object ? '{' : '[');
	b->open = arena_more(
	    b->arena, b->open, b->n_open, &b->cap_open, sizeof *b->open);
	b->open[b->n_open++] = object ? b->n_members : ARRAY;
}

static void
on_key(void *arg, struct str key)
{
	struct builder *b = arg;

	b->members = arena_more(b->arena, b->members, b->n_members,
	    &b->cap_members, sizeof *b->members);
	b->members[b->n_members++] = (struct member){key, begin_piece(b), 0};
	buf_str(&b->draft, COMMA);
	js_quote(&b->draft, key);
	buf_str(&b->draft, STR(": "));
}

/* Whether numeric would write this JSON number as it stands. */
static bool
is_canonical(struct str number)
{
	bool zero = true;

	for (size_t i = 0; i < number.len; i++) {
		if (number.p[i] == 'e' || number.p[i] == 'E')
			return false;
		zero &= number.p[i] <= '0';
	}
	return number.len <= NUM_SCALE_MAX && !(zero && number.p[0] == '-');
}

static struct err *
too_large(struct arena *a)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "jsonb value exceeds the maximum of %zu bytes", EX_VALUE_MAX);
}

/* The draft also has the members that a later one replaces. */
static struct err *
check_draft(const struct builder *b)
{
	return b->draft.len > 2 * EX_VALUE_MAX ? too_large(b->arena) : NULL;
}

static struct err *
on_scalar(void *arg, enum js_tok tok, struct str value)
{
	struct builder *b = arg;

	begin_value(b);
	if (tok == JS_STRING) {
		js_quote(&b->draft, value);
	} else if (tok != JS_NUMBER || is_canonical(value)) {
		buf_str(&b->draft, value);
	} else {
		if (!b->number)
			b->number = arena_new(b->arena, "jsonb number");
		TRY(num_parse(b->number, value, &value));
		num_text(&b->draft, value);
		arena_reset(b->number);
	}
	return check_draft(b);
}

/* Members with equal keys keep their order. */
static int
by_key(const void *x, const void *y)
{
	const struct member *p = x, *q = y;
	int order;

	if (p->key.len != q->key.len)
		return p->key.len < q->key.len ? -1 : 1;
	order = str_cmp(p->key, q->key);
	return order ? order : (p->first > q->first) - (p->first < q->first);
}

static void
link_members(struct builder *b, struct member *m, uint32_t n)
{
	uint32_t head = m[0].first - 1, at = head, tail = begin_piece(b);
	bool sorted = true;

	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		m[i].last = (i + 1 < n ? m[i + 1].first : tail) - 1;
		sorted = sorted && (!i || by_key(&m[i - 1], &m[i]) < 0);
	}
	if (!sorted)
		guard_sort(m, n, sizeof *m, by_key);
	for (uint32_t i = 0; i < n; i++) {
		guard_poll();
		if (i + 1 < n && str_eq(m[i].key, m[i + 1].key))
			continue;
		b->pieces[at].next = m[i].first;
		at = m[i].last;
	}
	b->pieces[at].next = tail;
	b->pieces[b->pieces[head].next].from += (uint32_t)COMMA.len;
}

static void
on_close(void *arg)
{
	struct builder *b = arg;
	uint32_t first = b->open[--b->n_open];

	if (first != ARRAY && first < b->n_members) {
		link_members(b, b->members + first, b->n_members - first);
		b->n_members = first;
	}
	buf_u8(&b->draft, first == ARRAY ? ']' : '}');
}

/* Returns the length of the linked pieces, and copies them unless `to` is NULL.
 */
static size_t
gather(const struct builder *b, char *to)
{
	size_t len = 0;

	for (struct piece p = b->pieces[0];; p = b->pieces[p.next]) {
		guard_poll();
		if (to)
			memcpy(to + len, b->draft.p + p.from, p.to - p.from);
		len += p.to - p.from;
		if (!p.next)
			return len;
	}
}

static struct err *
build(struct arena *a, struct builder *b, struct str text, struct str *out)
{
	struct js_sink sink = {on_open, on_close, on_key, on_scalar, b};
	size_t len;
	char *p;

	buf_init(&b->draft, b->arena);
	buf_reserve(&b->draft, text.len);
	begin_piece(b);
	TRY(js_parse(b->arena, text, true, &sink));
	TRY(check_draft(b));
	ASSERT(!b->n_open && !b->n_members);
	b->pieces[b->n_pieces - 1].to = (uint32_t)b->draft.len;
	len = gather(b, NULL);
	if (len > EX_VALUE_MAX)
		return too_large(b->arena);
	p = arena_alloc_raw(a, len);
	*out = str_of(p, gather(b, p));
	return NULL;
}

struct err *
jsonb_parse(struct arena *a, struct str text, struct str *out)
{
	struct builder b = {.arena = arena_new(a, "jsonb")};
	struct err *e;

	*out = STR_NONE;
	e = build(a, &b, text, out);
	e = e ? err_copy(a, e) : NULL;
	arena_free(b.arena);
	return e;
}
