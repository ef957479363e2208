/* The messages of a batch. Each part but a number has its length before it.
 *
 *   request  number of kinds, { function, common part }, { kind, own part }
 *   reply    { reply }, perhaps only for the first requests */
#include "base/sandbox_batch.h"

#include "base/crash.h"
#include "base/fiber.h"
#include "base/guard.h"
#include "base/map.h"
#include "base/sandbox_int.h"

#define KINDS_MAX 32u
/* To handle a longer request takes more time than its round trip. */
#define OWN_BYTES_MAX (16u << 10)
#define NOTED_BYTES   (256u << 10)
#define BATCH_BYTES   (4u << 20)
#define REPLY_BYTES   (1u << 20)
/* The processor time of a round trip, at least. */
#define ROUND_TRIP_US 20u

struct kind {
	sandbox_fn *fn;
	struct str common;
};

struct entry {
	struct entry *next; /* in the message */
	uint32_t fill;      /* that has noted it last */
	bool answered;
	struct str reply;
};

struct sandbox_batch {
	struct sandbox_batch *next, **link; /* in `entered` */
	const struct fiber *fiber;
	struct arena *parent;
	bool dry, missed;
	uint32_t fills;

	struct arena *arena; /* has all below; NULL before the first fill */
	struct map *entries; /* by kind and own part; NULL: there are none */
	struct kind *kinds;
	uint32_t n_kinds, n_noted;
	struct buf key, noted;
	struct entry *first, **end;
	struct err *pending;
};

/* The batches of this thread's fibers. The last to be entered is the first. */
static _Thread_local struct sandbox_batch *entered;

static struct str
joined(struct arena *a, struct str common, struct str own)
{
	char *p;

	if (!common.len)
		return own;
	p = arena_alloc_raw(a, common.len + own.len);
	memcpy(p, common.p, common.len);
	if (own.len)
		memcpy(p + common.len, own.p, own.len);
	return str_of(p, common.len + own.len);
}

/* ---- in the child ---- */

static void
serve(struct arena *a, struct str request, struct buf *reply)
{
	struct arena *scratch = arena_new(a, "call");
	struct cur c = cur_of(request);
	uint64_t n = cur_varint(&c);
	struct kind kinds[KINDS_MAX];

	for (uint64_t i = 0; i < n; i++) {
		kinds[i].fn = (sandbox_fn *)((uintptr_t)serve + cur_varint(&c));
		kinds[i].common = cur_lenstr(&c);
	}
	do {
		const struct kind *k = &kinds[cur_varint(&c)];
		struct str own = cur_lenstr(&c);
		struct buf one;

		arena_reset(scratch);
		buf_init(&one, scratch);
		k->fn(scratch, joined(scratch, k->common, own), &one);
		buf_lenstr(reply, buf_view(&one));
	} while (c.left && reply->len < REPLY_BYTES && !sandbox_reply_is_due());
}

/* ---- the batch of a fiber ---- */

static void
leave(void *arg)
{
	struct sandbox_batch *b = arg;

	if (!b->link)
		return;
	*b->link = b->next;
	if (b->next)
		b->next->link = b->link;
	b->link = NULL;
}

struct sandbox_batch *
sandbox_batch_new(struct arena *a)
{
	struct sandbox_batch *b = NEW(a, struct sandbox_batch);

	b->parent = a;
	arena_cleanup(a, leave, b);
	return b;
}

static void
move_to_front(struct sandbox_batch *b)
{
	b->fiber = fiber_self();
	if (entered == b)
		return;
	leave(b);
	b->next = entered;
	b->link = &entered;
	if (entered)
		entered->link = &b->next;
	entered = b;
}

bool
sandbox_batch_enter(struct sandbox_batch *b)
{
	bool missed = b->missed;

	move_to_front(b);
	b->missed = false;
	return missed;
}

static struct sandbox_batch *
current(void)
{
	struct sandbox_batch *b = entered;

	while (b && b->fiber != fiber_self())
		b = b->next;
	return b;
}

void
sandbox_batch_clear(struct sandbox_batch *b)
{
	b->entries = NULL;
}

/* ---- calls ---- */

/* Leaves the key in b->key. A dry run adds what is missing, if it may. */
static struct entry *
entry_of(
    struct sandbox_batch *b, sandbox_fn *fn, struct str common, struct str own)
{
	struct entry *e;
	uint32_t k = 0;

	if (!b->entries || own.len > OWN_BYTES_MAX)
		return NULL;
	while (k < b->n_kinds &&
	       (b->kinds[k].fn != fn || !str_eq(b->kinds[k].common, common)))
		k++;
	if (k == b->n_kinds) {
		if (!b->dry || k == KINDS_MAX)
			return NULL;
		b->kinds[k] = (struct kind){fn, arena_str(b->arena, common)};
		b->n_kinds++;
	}
	b->key.len = 0;
	buf_varint(&b->key, k);
	buf_lenstr(&b->key, own);
	e = map_get(b->entries, buf_view(&b->key));
	if (!e && b->dry) {
		e = NEW(b->arena, struct entry);
		map_put(b->entries, buf_view(&b->key), e);
	}
	return e;
}

static void
note(struct sandbox_batch *b, struct entry *e)
{
	buf_str(&b->noted, buf_view(&b->key));
	*e = (struct entry){.fill = b->fills};
	*b->end = e;
	b->end = &e->next;
	b->n_noted++;
}

struct err *
sandbox_call_batched(struct arena *a, sandbox_fn *fn, struct str common,
    struct str own, struct str *reply)
{
	struct sandbox_batch *b = sandbox_is_parent() ? current() : NULL;
	struct entry *e = b ? entry_of(b, fn, common, own) : NULL;
	uint64_t begun;

	if (e && e->answered) {
		*reply = arena_str(a, e->reply);
		return NULL;
	}
	if (b && b->dry) {
		if (e && e->fill != b->fills)
			note(b, e);
		return b->pending;
	}
	begun = b ? sandbox_coarse_ms() : 0;
	TRY(sandbox_call_library(a, fn, joined(a, common, own), reply));
	/* The batch may have ended while the call waited. */
	if (b && (b = current()) && own.len <= OWN_BYTES_MAX &&
	    sandbox_coarse_ms() - begun < SANDBOX_DUE_MS)
		b->missed = true;
	return NULL;
}

/* ---- filling ---- */

static void
begin_fill(struct sandbox_batch *b)
{
	if (!b->arena)
		b->arena = arena_new(b->parent, "calls of libraries");
	if (!b->entries) {
		arena_reset(b->arena);
		b->kinds = NEW_N(b->arena, struct kind, KINDS_MAX);
		b->n_kinds = 0;
		buf_init(&b->key, b->arena);
		buf_init(&b->noted, b->arena);
		b->entries = map_new(b->arena);
	}
	b->pending = ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a call of a library waits for its batch");
	b->fills++;
	b->noted.len = b->n_noted = 0;
	b->first = NULL;
	b->end = &b->first;
}

static void
end_dry_run(void *arg)
{
	((struct sandbox_batch *)arg)->dry = false;
}

static struct err *
run_dry(struct sandbox_batch *b, struct err *(*step)(void *arg, bool *more),
    void *arg)
{
	uint64_t begun = sandbox_coarse_ms();
	struct guard_undo undo;
	struct err *e;
	bool more;

	guard_undo_push(&undo, end_dry_run, b);
	b->dry = true;
	do {
		move_to_front(b);
		e = step(arg, &more);
	} while (!e && more && b->noted.len < NOTED_BYTES &&
		 arena_bytes(b->arena) < BATCH_BYTES &&
		 sandbox_coarse_ms() - begun < SANDBOX_DUE_MS);
	b->dry = false;
	guard_undo_pop(&undo);
	return e;
}

static struct err *
send_noted(struct sandbox_batch *b, uint32_t *answered)
{
	struct buf request;
	struct str reply;
	struct cur c;

	buf_init(&request, b->arena);
	buf_varint(&request, b->n_kinds);
	for (uint32_t i = 0; i < b->n_kinds; i++) {
		buf_varint(
		    &request, (uintptr_t)b->kinds[i].fn - (uintptr_t)serve);
		buf_lenstr(&request, b->kinds[i].common);
	}
	buf_str(&request, buf_view(&b->noted));
	TRY(sandbox_call_library_brief(
	    b->arena, serve, buf_view(&request), &reply));
	c = cur_of(reply);
	for (struct entry *e = b->first; e && c.left; e = e->next) {
		e->reply = cur_lenstr(&c);
		if (!cur_ok(&c))
			break;
		e->answered = true;
		++*answered;
	}
	return NULL;
}

/* Any one request may be to blame, and its real call may never come. */
static bool
is_failure_of_child(const struct err *e)
{
	return crash_is_error(e) || err_is(e, ERRCODE_OUT_OF_MEMORY) ||
	       err_is(e, ERRCODE_FEATURE_NOT_SUPPORTED);
}

struct err *
sandbox_batch_fill(struct sandbox_batch *b,
    struct err *(*step)(void *arg, bool *more), void *arg,
    struct sandbox_fill *out)
{
	uint64_t begun = sandbox_thread_us(), us;
	struct err *e;

	*out = (struct sandbox_fill){0};
	begin_fill(b);
	TRY(run_dry(b, step, arg));
	us = sandbox_thread_us() - begun;
	out->noted = b->n_noted;
	e = out->noted > 1 ? send_noted(b, &out->answered) : NULL;
	out->paid = out->answered && us <= (uint64_t)out->noted * ROUND_TRIP_US;
	return e && !is_failure_of_child(e) ? e : NULL;
}
