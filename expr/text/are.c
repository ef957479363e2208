/* The cache of compiled regular expressions, and searches. */
#include "expr/func_int.h"
#include "expr/text/are_int.h"
#include "expr/text/text_int.h"

#define CACHE_MAX       32
#define CACHE_BYTES_MAX ((size_t)64 << 20)

/* A search can yield, so an entry that is busy is neither shared nor freed. */
static _Thread_local struct ex_are *cache[CACHE_MAX];
static _Thread_local uint64_t tick;

static struct err *
compile(
    struct arena *errs, struct str pattern, unsigned flags, struct ex_are **out)
{
	struct arena *a = arena_new(NULL, "regex");
	struct ex_are *re = NEW(a, struct ex_are);
	struct are_program *p = &re->program;
	struct guard_undo undo;
	const char *why;

	guard_undo_push(&undo, arena_free_ev, a);
	p->arena = a;
	p->flags = re->flags = flags;
	why = ex_are_parse(p, pattern);
	if (!why)
		why = ex_are_compile(p);
	guard_undo_pop(&undo);
	if (why) {
		arena_free(a);
		return ERR(errs, ERRCODE_INVALID_REGULAR_EXPRESSION,
		    "invalid regular expression: %s", why);
	}
	re->pattern = arena_str(a, pattern);
	re->threads = NEW_N(a, struct are_thread, p->n_ops + 1);
	re->spare = NEW_N(a, struct are_thread, p->n_ops + 1);
	re->pending = NEW_N(a, uint32_t, p->n_ops + 1);
	re->visited = NEW_N(a, uint64_t, p->n_ops + 1);
	re->spans = NEW_N(a, struct ex_span, p->n_groups + 1);
	*out = re;
	return NULL;
}

static void
evict(size_t i)
{
	if (cache[i])
		arena_free(cache[i]->program.arena);
	cache[i] = NULL;
}

/* Frees the least recently used entries until `re` fits, and adds it. */
static void
remember(struct ex_are *re)
{
	for (;;) {
		size_t bytes = arena_bytes(re->program.arena);
		size_t vacant = CACHE_MAX, oldest = CACHE_MAX;

		for (size_t i = 0; i < CACHE_MAX; i++) {
			if (!cache[i]) {
				vacant = i;
				continue;
			}
			bytes += arena_bytes(cache[i]->program.arena);
			if (!cache[i]->busy &&
			    (oldest == CACHE_MAX ||
				cache[i]->used < cache[oldest]->used))
				oldest = i;
		}
		if (vacant < CACHE_MAX && bytes <= CACHE_BYTES_MAX) {
			cache[vacant] = re;
			re->cached = true;
			return;
		}
		if (oldest == CACHE_MAX)
			return;
		evict(oldest);
	}
}

static struct ex_are *
recall(struct str pattern, unsigned flags)
{
	for (size_t i = CACHE_MAX; i-- > 0;) {
		struct ex_are *re = cache[i];

		if (re && !re->busy && re->flags == flags &&
		    str_eq(re->pattern, pattern))
			return re;
	}
	return NULL;
}

static void
release(void *arg)
{
	struct ex_are *re = arg;

	ASSERT(re->busy);
	re->busy = false;
	if (!re->cached)
		arena_free(re->program.arena);
}

struct err *
ex_are_open(const struct ex_ctx *ctx, struct str pattern, unsigned flags,
    struct str text, struct ex_are **out)
{
	struct ex_are *re = recall(pattern, flags);

	*out = NULL;
	if (!re) {
		TRY(compile(ctx->arena, pattern, flags, &re));
		remember(re);
	}
	re->busy = true;
	guard_undo_push(&re->undo, release, re);
	re->used = ++tick;
	re->call = (struct are_call){.ctx = ctx, .text = text};
	if (!text.len)
		re->call.text = STR("");
	if (re->program.n_looks) {
		re->call.err =
		    ex_room(ctx, re->program.n_looks * (text.len / 8 + 1));
		ex_are_mark_looks(re);
	}
	*out = re;
	return NULL;
}

void
ex_are_close(struct ex_are *re)
{
	guard_undo_pop(&re->undo);
	release(re);
}

uint32_t
ex_are_groups(const struct ex_are *re)
{
	return re->program.n_groups;
}

/* Tries the ends of a match that starts at span->from, best first. */
static bool
verify_references(struct ex_are *re, struct ex_span *span)
{
	const struct are_node *root = re->program.root;
	struct are_choice c = {span->from, span->from, re->call.text.len,
	    (root->traits & ARE_SHORTEST) != 0, false};

	while (!ex_are_divide(re, root, *span)) {
		if (c.shortest)
			c.low = span->to + 1;
		else if (span->to == span->from)
			return false;
		else
			c.high = span->to - 1;
		span->to = ex_are_pick(re, root->forward, &c);
		if (span->to == SIZE_MAX)
			return false;
	}
	return true;
}

static bool
find(struct ex_are *re, size_t from, bool groups)
{
	const struct are_node *root = re->program.root;
	struct ex_span *span = &re->spans[0];
	struct str s = re->call.text;

	for (uint32_t g = 1; g <= re->program.n_groups; g++)
		re->spans[g] = (struct ex_span){SIZE_MAX, SIZE_MAX};
	while (from <= s.len && ex_are_search(re, from, false, span)) {
		if (!(root->traits & ARE_REFERS))
			return !groups || ex_are_divide(re, root, *span);
		if (verify_references(re, span))
			return true;
		if (span->from == s.len)
			break;
		from = span->from + ex_char_len(str_skip(s, span->from));
	}
	return false;
}

struct err *
ex_are_find(
    struct ex_are *re, size_t from, bool groups, const struct ex_span **out)
{
	*out = NULL;
	if (ex_are_spend(re, re->program.n_groups + 1) &&
	    find(re, from, groups) && !re->call.err)
		*out = re->spans;
	return re->call.err;
}

struct err *
ex_are_test(const struct ex_ctx *ctx, struct str pattern, unsigned flags,
    struct str text, bool *out)
{
	struct ex_are *re;
	struct ex_span span;
	struct err *err;

	*out = false;
	TRY(ex_are_open(ctx, pattern, flags, text, &re));
	if (!re->call.err)
		*out = re->program.root->traits & ARE_REFERS
			   ? find(re, 0, false)
			   : ex_are_search(re, 0, true, &span);
	err = re->call.err;
	ex_are_close(re);
	return err;
}

void
ex_are_fini(void)
{
	for (size_t i = 0; i < CACHE_MAX; i++)
		evict(i);
}
