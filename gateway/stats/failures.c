#include "gateway/stats/failures.h"

#include "base/map.h"
#include "base/utf8.h"
#include "gateway/relay/relay.h"

#define ENTRIES_MAX 256u /* of one worker; they fit one answer */
#define MESSAGE_MAX 256u

struct entry {
	struct list link;
	struct arena *arena;
	struct str key;
	struct cl_failure stats;
	char message[MESSAGE_MAX];
};

struct gw_failures {
	struct world *world;
	struct arena *arena;
	struct map *entries; /* by key_of */
	struct list by_use;  /* least recently used first */
};

struct gw_failures *
gw_failures_new(struct world *w)
{
	struct arena *a = arena_new(w->arena, "failed statements");
	struct gw_failures *t = NEW(a, struct gw_failures);

	*t = (struct gw_failures){w, a, .entries = map_new(a)};
	list_init(&t->by_use);
	return t;
}

static struct str
key_of(struct arena *a, const struct cl_failure *x)
{
	struct buf b;

	buf_init(&b, a);
	buf_le32(&b, x->role);
	buf_le32(&b, x->database);
	buf_lenstr(&b, x->sqlstate);
	buf_str(&b, x->statement);
	return buf_view(&b);
}

/* Drops the least recently used entry of the role that has the most, so that no
 * role can displace the few entries of another. */
static void
evict(struct gw_failures *t, struct arena *scratch)
{
	struct share {
		struct entry *oldest;
		uint32_t n;
	} *largest = NULL;
	struct map *shares = map_new(scratch);

	LIST_FOREACH(at, &t->by_use)
	{
		struct entry *e = LIST_ENTRY(at, struct entry, link);
		struct share *x = map_get(shares, MAP_KEY(&e->stats.role));

		if (!x) {
			x = NEW(scratch, struct share);
			x->oldest = e;
			map_put(shares, MAP_KEY(&e->stats.role), x);
		}
		x->n++;
		if (!largest || x->n > largest->n)
			largest = x;
	}
	ASSERT(largest);
	(void)map_del(t->entries, largest->oldest->key);
	list_del(&largest->oldest->link);
	arena_free(largest->oldest->arena);
}

static struct entry *
entry_new(struct gw_failures *t, struct str key, const struct cl_failure *x)
{
	struct arena *a = arena_new(t->arena, "failed statement");
	struct entry *e = NEW(a, struct entry);

	e->arena = a;
	e->key = arena_str(a, key);
	e->stats = (struct cl_failure){.role = x->role,
	    .database = x->database,
	    .first = world_wall_us(t->world),
	    .sqlstate = arena_str(a, x->sqlstate),
	    .statement =
		utf8_repair(arena_cstr(a, x->statement), x->statement.len)};
	map_put(t->entries, key, e);
	return e;
}

void
gw_failures_count(struct gw_failures *t, const struct cl_failure *x)
{
	struct arena *scratch = arena_new(t->arena, "failure");
	struct str message = utf8_clip(x->message, MESSAGE_MAX), key;
	struct cl_failure clipped = *x;
	struct entry *e;

	clipped.statement = utf8_clip(x->statement, GW_FAILURE_TEXT_MAX);
	key = key_of(scratch, &clipped);
	e = map_get(t->entries, key);
	if (!e && map_count(t->entries) == ENTRIES_MAX)
		evict(t, scratch);
	if (e)
		list_del(&e->link);
	else
		e = entry_new(t, key, &clipped);
	list_push(&t->by_use, &e->link);
	e->stats.calls++;
	e->stats.last = world_wall_us(t->world);
	if (message.len)
		memcpy(e->message, message.p, message.len);
	e->stats.message = utf8_repair(e->message, message.len);
	arena_free(scratch);
}

void
gw_failures_serve(const struct gw_failures *t, struct buf *answer)
{
	struct cl_failures all = {
	    .items = NEW_N(answer->arena, struct cl_failure, ENTRIES_MAX)};

	LIST_FOREACH(at, &t->by_use)
	{
		all.items[all.n_items++] =
		    LIST_ENTRY(at, struct entry, link)->stats;
	}
	if (all.n_items)
		cl_msg_encode(answer, CL_MSG_FAILURES, &all);
}

struct collection {
	struct arena *arena;
	struct map *sums; /* struct cl_failure, by key_of */
};

static void
add_answer(void *arg, void *msg)
{
	const struct cl_failures *in = msg;
	struct collection *c = arg;

	for (uint32_t i = 0; i < in->n_items; i++) {
		struct cl_failure *x = &in->items[i];
		struct str key = key_of(c->arena, x);
		struct cl_failure *sum = map_get(c->sums, key);

		if (!sum) {
			map_put(c->sums, key, x);
			continue;
		}
		sum->calls += x->calls;
		if (x->first < sum->first)
			sum->first = x->first;
		if (x->last > sum->last) {
			sum->last = x->last;
			sum->message = x->message;
		}
	}
}

struct err *
gw_failures_collect(struct gw_stmt *s, struct arena *a, struct cl_failures *out)
{
	const struct cl_failures_get get = {0};
	struct collection c = {a, map_new(a)};
	void *sum;

	TRY(gw_relay_gather(s, a,
	    (struct gw_letter){.kind = CL_MSG_FAILURES_GET, .msg = &get},
	    CL_MSG_FAILURES, add_answer, &c));
	*out = (struct cl_failures){
	    .items = NEW_N(a, struct cl_failure, map_count(c.sums) + 1)};
	for (size_t at = 0; map_next(c.sums, &at, NULL, &sum);)
		out->items[out->n_items++] = *(struct cl_failure *)sum;
	return NULL;
}
