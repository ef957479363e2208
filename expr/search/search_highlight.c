/* highlight(): which words are marked, and which passage is shown. */

#include "base/ascii.h"
#include "base/guard.h"
#include "expr/func_define.h"
#include "expr/search/search_row.h"

#define KINDS 64u

/* ---- marks ---- */

/* A query can ask for an occurrence many times. With one flag for each, the
 * limit on occurrences also bounds the marks. */
struct marking {
	struct ex_matching m;
	bool **marked; /* by leaf and occurrence */
};

static struct err *
mark_phrase(struct marking *x, uint32_t at)
{
	const struct ex_search_node *n = &x->m.matcher->query->nodes[at];
	const struct ex_occurrences *first = &x->m.occurrences[n[1].operand];

	for (uint32_t i = 0;; i++) {
		bool found;

		TRY(ex_matching_phrase(&x->m, at, &i, &found));
		if (!found)
			return NULL;
		for (uint32_t k = 1; k <= n->count; k++) {
			const struct ex_occurrences *o =
			    &x->m.occurrences[n[k].operand];
			const struct ex_occurrence *word = ex_occurrence_at(
			    o, first->list[i].position + n[k].count);

			x->marked[n[k].operand][word - o->list] = true;
		}
	}
}

static struct err *
mark_nodes(struct marking *x)
{
	const struct ex_search *s = x->m.matcher->query;

	for (uint32_t at = 0; at < s->n_nodes;) {
		const struct ex_search_node *n = &s->nodes[at];
		bool wanted = n->occur != EX_SEARCH_MUST_NOT;

		guard_poll();
		if (wanted && n->op == EX_SEARCH_PHRASE)
			TRY(mark_phrase(x, at));
		if (wanted && n->op == EX_SEARCH_LEAF)
			memset(x->marked[n->operand], true,
			    x->m.occurrences[n->operand].n);
		at = wanted && n->op == EX_SEARCH_GROUP ? at + 1 : n->end;
	}
	return NULL;
}

static void
add_marks(struct arena *a, const struct marking *x, uint32_t leaf,
    struct ex_marks *marks)
{
	const struct ex_occurrences *o = &x->m.occurrences[leaf];

	for (uint32_t i = 0; i < o->n; i++) {
		guard_poll();
		if (!x->marked[leaf][i])
			continue;
		marks->list = arena_more(
		    a, marks->list, marks->n, &marks->cap, sizeof *marks->list);
		marks->list[marks->n++] = (struct ex_mark){
		    o->list[i].start, o->list[i].end, leaf % KINDS};
	}
}

struct err *
ex_marks_add(const struct ex_ctx *ctx, const struct ex_matcher *matcher,
    uint32_t field, struct val text, struct ex_marks *marks)
{
	uint32_t n_leaves = matcher->query->n_leaves;
	struct marking x = {ex_matching_begin(ctx, matcher, true),
	    NEW_N(ctx->arena, bool *, n_leaves + 1)};

	TRY(ex_matching_read(&x.m, field, text));
	for (uint32_t i = 0; i < n_leaves; i++)
		x.marked[i] = NEW_N(ctx->arena, bool, x.m.occurrences[i].n + 1);
	TRY(mark_nodes(&x));
	for (uint32_t i = 0; i < n_leaves; i++)
		add_marks(ctx->arena, &x, i, marks);
	return NULL;
}

static int
by_start(const void *px, const void *py)
{
	const struct ex_mark *x = px, *y = py;

	if (x->start != y->start)
		return x->start < y->start ? -1 : 1;
	if (x->end != y->end)
		return x->end > y->end ? -1 : 1;
	return (x->kind > y->kind) - (x->kind < y->kind);
}

/* Sorts the marks, and drops each that overlaps an earlier one. */
static void
order_marks(struct ex_marks *m)
{
	uint32_t n = 0;

	if (m->n > 1)
		guard_sort(m->list, m->n, sizeof *m->list, by_start);
	for (uint32_t i = 0; i < m->n; i++)
		if (!n || m->list[i].start >= m->list[n - 1].end)
			m->list[n++] = m->list[i];
	m->n = n;
}

/* ---- the passage ---- */

struct passage {
	size_t start, end; /* bytes */
};

static bool
continues_char(struct str text, size_t at)
{
	return at < text.len && ((uint8_t)text.p[at] & 0xc0) == 0x80;
}

static size_t
chars_between(struct str text, size_t start, size_t end)
{
	return str_utf8_len(str_of(text.p + start, end - start));
}

/* These two move a byte offset by up to *n characters, and reduce *n. */
static size_t
forward(struct str text, size_t at, size_t *n)
{
	for (; *n && at < text.len; --*n)
		for (at++; continues_char(text, at);)
			at++;
	return at;
}

static size_t
backward(struct str text, size_t at, size_t *n)
{
	for (; *n && at; --*n)
		for (at--; at && continues_char(text, at);)
			at--;
	return at;
}

/* Returns the first run of marks that fits in `length` characters and has the
 * most different terms, and then the most marks. */
static struct passage
best_run(struct str text, const struct ex_marks *m, size_t length)
{
	struct passage best = {0, 0};
	uint32_t seen[KINDS] = {0}, kinds = 0, first = 0;
	uint64_t best_value = 0;
	size_t chars = 0;

	for (uint32_t i = 0; i < m->n; i++) {
		const struct ex_mark *list = m->list;
		uint64_t value;

		guard_poll();
		chars += chars_between(
		    text, i ? list[i - 1].end : list[0].start, list[i].end);
		kinds += !seen[list[i].kind]++;
		for (; first < i && chars > length; first++) {
			chars -= chars_between(
			    text, list[first].start, list[first + 1].start);
			kinds -= !--seen[list[first].kind];
		}
		value = (uint64_t)kinds << 32 | (i - first + 1);
		if (value > best_value) {
			best_value = value;
			best = (struct passage){list[first].start, list[i].end};
		}
	}
	return best;
}

/* Adds context on both sides up to `length` characters. Where the text has
 * spaces, the passage neither begins nor ends inside a word. */
static struct passage
widen(struct str text, struct passage run, size_t length)
{
	size_t chars = chars_between(text, run.start, run.end);
	size_t before, after, at;
	struct passage p = run;

	if (chars >= length) {
		p.end = forward(text, run.start, &length);
		return p;
	}
	before = (length - chars) / 2;
	after = length - chars - before;
	p.start = backward(text, p.start, &before);
	after += before;
	p.end = forward(text, p.end, &after);
	p.start = backward(text, p.start, &after);
	for (at = p.start; at && at <= run.start; at++)
		if (ascii_is_space(text.p[at - 1]) &&
		    !ascii_is_space(text.p[at])) {
			p.start = at;
			break;
		}
	for (at = p.end; at < text.len && at && at >= run.end; at--)
		if (ascii_is_space(text.p[at]) &&
		    !ascii_is_space(text.p[at - 1])) {
			p.end = at;
			break;
		}
	return p;
}

/* Stops early when the result is too long anyway. */
static void
put_escaped(struct buf *b, struct str text, size_t start, size_t end)
{
	for (size_t i = start; i < end && b->len <= EX_VALUE_MAX; i++) {
		char c = text.p[i];
		const char *entity = c == '<'    ? "&lt;"
				     : c == '>'  ? "&gt;"
				     : c == '&'  ? "&amp;"
				     : c == '"'  ? "&quot;"
				     : c == '\'' ? "&#39;"
						 : NULL;

		guard_poll();
		if (entity)
			buf_str(b, str_c(entity));
		else
			buf_u8(b, (uint8_t)c);
	}
}

struct err *
ex_snippet(const struct ex_ctx *ctx, struct str text, struct ex_marks *marks,
    const struct ex_snippet_style *style, struct str *out)
{
	struct passage p;
	struct buf b;

	*out = STR("");
	if (!text.len)
		return NULL;
	order_marks(marks);
	p = widen(text, best_run(text, marks, style->length), style->length);
	buf_init(&b, ctx->arena);
	for (uint32_t i = 0; i < marks->n && marks->list[i].start < p.end;
	     i++) {
		const struct ex_mark *m = &marks->list[i];
		size_t end = m->end < p.end ? m->end : p.end;

		if (m->start < p.start)
			continue;
		TRY(ex_room(ctx, b.len + style->open.len + style->close.len));
		put_escaped(&b, text, p.start, m->start);
		buf_str(&b, style->open);
		put_escaped(&b, text, m->start, end);
		buf_str(&b, style->close);
		p.start = end;
	}
	put_escaped(&b, text, p.start, p.end);
	*out = buf_view(&b);
	return ex_room(ctx, b.len);
}
