/* A worker's cache of rows that batches have read. It only supplies guesses:
 * the batch checks each one like a row that it has fetched. So no writer has to
 * invalidate an entry, and a stale one costs only a pass. */
#include "gateway/txn/guess_int.h"

#include "gateway/worker/worker.h"

/* The cache is emptied when it exceeds this size. */
#define CACHE_BYTES (4u << 20)
#define ROW_BYTES   1024u
/* A table gains a point for each row that is found unchanged, and is trusted
 * while it has any. A repeated pass costs as much as this many hits save. */
#define MISS_POINTS 64
#define POINTS_MAX  (4 * MISS_POINTS)

/* The rows of one version of a table. */
struct table {
	struct map *rows; /* struct str, by key */
	int32_t points;
};

struct gw_guess_cache {
	struct arena *arena;
	struct map *tables;
};

static struct table *
find_table(const struct gw_worker *w, const struct cl_table *t, bool add)
{
	const struct gw_guess_cache *c = w->guess_cache;
	const uint32_t name[] = {t->id, t->version};
	struct table *found = c ? map_get(c->tables, MAP_KEY(&name)) : NULL;

	if (found || !add)
		return found;
	found = NEW(c->arena, struct table);
	found->rows = map_new(c->arena);
	map_put(c->tables, MAP_KEY(&name), found);
	return found;
}

static void
make_room(struct gw_worker *w)
{
	struct gw_guess_cache *c = w->guess_cache;

	if (c && arena_bytes(c->arena) <= CACHE_BYTES)
		return;
	if (c)
		arena_free(c->arena);
	else
		c = w->guess_cache =
		    NEW(w->world->arena, struct gw_guess_cache);
	c->arena = arena_new(w->world->arena, "guessed rows");
	c->tables = map_new(c->arena);
}

static void
discard(struct table *t, struct str key)
{
	if (!map_del(t->rows, key))
		return;
	t->points -= MISS_POINTS;
	if (t->points < -POINTS_MAX)
		t->points = -POINTS_MAX;
}

void
gw_guess_recall(struct gw_guesses *g, struct gw_guess_row *r)
{
	const struct table *t = find_table(g->outer->worker, r->table, false);
	const struct str *value =
	    t && t->points > 0 ? map_get(t->rows, r->key) : NULL;

	ASSERT(!r->known && !g->fixed);
	if (!value)
		return;
	r->known = r->recalled = true;
	r->value = arena_str(g->arena, *value);
}

void
gw_guess_remember(
    struct gw_guesses *g, const struct gw_guess_row *r, struct str now)
{
	struct gw_worker *w = g->outer->worker;
	struct table *t = find_table(w, r->table, false);
	struct str *value = t ? map_get(t->rows, r->key) : NULL;

	if (value && str_eq(*value, now)) {
		t->points += t->points < POINTS_MAX;
		return;
	}
	if (value)
		discard(t, r->key);
	/* A locked row is about to change. */
	if (!now.len || r->key.len + now.len > ROW_BYTES ||
	    r->use.lock >= SQL_ROW_SHARE || cl_id_is_temp(r->table->id))
		return;
	make_room(w);
	value = NEW(w->guess_cache->arena, struct str);
	*value = arena_str(w->guess_cache->arena, now);
	map_put(find_table(w, r->table, true)->rows, r->key, value);
}

void
gw_guesses_distrust(struct gw_guesses *g)
{
	for (uint32_t i = 0; i < g->n_used_rows; i++) {
		const struct gw_guess_row *r = g->used_rows[i];
		struct table *t = find_table(g->outer->worker, r->table, false);

		if (t && r->recalled)
			discard(t, r->key);
	}
}
