/* Sends the sorted changes, one transaction after the other.
 *
 * History has only the net change of each row. A subscriber checks unique
 * indexes after every row, so an update that takes a value must follow the one
 * that gives it up. Such updates wait until their table's others are sent. One
 * update of each cycle, and all beyond a memory limit, are split into a delete
 * and a later insert. */
#include <stdlib.h>
#include <xxhash.h>

#include "base/mutate.h"
#include "base/order.h"
#include "gateway/replication/feed_int.h"

#define WAITING_BYTES (32u << 20)
#define FIRST_XID     3u /* PostgreSQL reserves the lower ones */

struct waiting {
	struct gw_feed_change change;
	uint64_t *takes; /* by unique index; 0: nothing */
	uint32_t next;   /* of those, to follow */
	enum { UNSEEN, FOLLOWED, DONE } state;
	struct waiting *caller; /* it waits for this one */
};

struct sender {
	struct gw_feed_pass *pass;
	struct arena *row;
	/* The changes of one phase and table; truncations are one group. */
	struct arena *group;
	enum gw_feed_phase phase;
	const struct gw_feed_table *table;
	struct gw_shown_table **truncated;
	struct waiting **waiting;
	uint32_t n, cap;
	struct map *givers;         /* struct waiting, by what it gives up */
	struct sql_sorter *inserts; /* of split updates; may be NULL */
};

/* ---- unique values ---- */

/* A collision only makes an update wait. */
static uint64_t
value_hash(
    struct arena *a, const struct gw_feed_change *c, uint32_t i, struct str row)
{
	struct ex_entry entry;

	if (ex_index_row_entry(a, c->table->uniques[i], c->pk, row, &entry) ||
	    !entry.in)
		return 0;
	return XXH3_64bits_withSeed(entry.key.p, entry.key.len,
		   c->stamp * 31 + ((uint64_t)c->table->stored->id << 8) + i) |
	       1;
}

/* Gives the hashes of the old and the new value, or zeros if it stays. */
static void
compare_value(struct arena *a, const struct gw_feed_change *c, uint32_t i,
    uint64_t *given, uint64_t *taken)
{
	*given = value_hash(a, c, i, c->before);
	*taken = value_hash(a, c, i, c->after);
	if (*given == *taken)
		*given = *taken = 0;
}

void
gw_feed_note_update(
    struct gw_feed_pass *p, struct arena *a, const struct gw_feed_change *c)
{
	for (uint32_t i = 0; i < c->table->n_uniques; i++) {
		uint64_t given, taken;

		compare_value(a, c, i, &given, &taken);
		if (!given || mutate("feed_updates_unordered"))
			continue;
		p->vacated = arena_more(p->arena, p->vacated, p->n_vacated,
		    &p->cap_vacated, sizeof *p->vacated);
		p->vacated[p->n_vacated++] = given;
	}
}

/* ---- updates that wait ---- */

static struct err *
send_row(struct sender *s, const struct gw_feed_change *c)
{
	arena_reset(s->row);
	return gw_feed_send_row(s->pass, s->row, c);
}

static struct err *
split(struct sender *s, const struct gw_feed_change *c)
{
	struct gw_feed_change deletion = *c;

	deletion.of_update = true;
	deletion.after = STR_NONE;
	TRY(send_row(s, &deletion));
	if (!s->inserts)
		s->inserts = gw_feed_sorter(s->pass, s->group, 2);
	return gw_feed_add(s->inserts, s->row, GW_PHASE_INSERT, c);
}

static struct err *
take_update(struct sender *s, const struct gw_feed_change *c)
{
	const struct gw_feed_pass *p = s->pass;
	uint32_t n = p->n_vacated ? c->table->n_uniques : 0;
	uint64_t *given, *taken;
	struct waiting *w;
	bool waits = false;

	arena_reset(s->row);
	given = NEW_N(s->row, uint64_t, 2 * n + 1);
	taken = given + n;
	for (uint32_t i = 0; i < n; i++) {
		compare_value(s->row, c, i, &given[i], &taken[i]);
		waits |= bsearch(&taken[i], p->vacated, p->n_vacated,
			     sizeof *taken, order_u64) != NULL;
	}
	if (!waits)
		return send_row(s, c);
	if (arena_bytes(s->group) > WAITING_BYTES)
		return split(s, c);
	w = NEW(s->group, struct waiting);
	w->change = (struct gw_feed_change){c->stamp, c->table,
	    arena_str(s->group, c->pk), arena_str(s->group, c->before),
	    arena_str(s->group, c->after), false};
	w->takes = arena_dup(s->group, taken, n * sizeof *taken);
	if (!s->givers)
		s->givers = map_new(s->group);
	for (uint32_t i = 0; i < n; i++)
		if (given[i])
			map_put(s->givers, MAP_KEY(&given[i]), w);
	s->waiting = arena_more(
	    s->group, s->waiting, s->n, &s->cap, sizeof(struct waiting *));
	s->waiting[s->n++] = w;
	return NULL;
}

/* A depth-first search, which sends each update after those that it needs. */
static struct err *
send_waiting(struct sender *s, struct waiting *w)
{
	while (w) {
		struct waiting *giver;

		if (w->state == DONE) {
			w = w->caller;
			continue;
		}
		w->state = FOLLOWED;
		if (w->next == w->change.table->n_uniques) {
			w->state = DONE;
			TRY(send_row(s, &w->change));
			continue;
		}
		giver = map_get(s->givers, MAP_KEY(&w->takes[w->next]));
		w->next++;
		if (giver && giver->state == UNSEEN) {
			giver->caller = w;
			w = giver;
		} else if (giver && giver->state == FOLLOWED) {
			giver->state = DONE;
			TRY(split(s, &giver->change));
		}
	}
	return NULL;
}

/* ---- groups and transactions ---- */

static struct err *
end_group(struct sender *s)
{
	struct gw_output *o = &s->pass->feed->f.output;
	enum gw_feed_phase phase;
	struct gw_feed_change c = {.of_update = true};
	bool more = true;

	if (s->truncated) {
		TRY(gw_feed_begin(s->pass->feed, s->group));
		TRY(o->plugin->truncate(o, s->group, s->truncated, s->n, 0));
	}
	for (uint32_t i = 0; s->waiting && i < s->n; i++)
		if (s->waiting[i]->state == UNSEEN)
			TRY(send_waiting(s, s->waiting[i]));
	while (s->inserts && more) {
		TRY(gw_feed_next(s->pass, s->inserts, &phase, &c, &more));
		if (more)
			TRY(send_row(s, &c));
	}
	if (s->n)
		arena_reset(s->group);
	*s = (struct sender){.pass = s->pass, .row = s->row, .group = s->group};
	return NULL;
}

static struct err *
take(struct sender *s, enum gw_feed_phase phase, const struct gw_feed_change *c)
{
	if (phase != s->phase ||
	    (phase != GW_PHASE_TRUNCATE && c->table != s->table))
		TRY(end_group(s));
	s->phase = phase;
	s->table = c->table;
	TRY(c->table->refusal);
	if (phase == GW_PHASE_UPDATE)
		return take_update(s, c);
	if (phase != GW_PHASE_TRUNCATE)
		return send_row(s, c);
	s->truncated = arena_more(s->group, s->truncated, s->n, &s->cap,
	    sizeof(struct gw_shown_table *));
	s->truncated[s->n++] = &c->table->shown;
	return NULL;
}

struct err *
gw_feed_send(struct gw_feed_pass *p)
{
	struct sender s = {.pass = p,
	    .row = arena_new(p->arena, "row"),
	    .group = arena_new(p->arena, "group")};
	struct gw_feed *f = &p->feed->f;
	enum gw_feed_phase phase;
	struct gw_feed_change c = {0};
	bool more;

	if (p->n_vacated)
		qsort(p->vacated, p->n_vacated, sizeof *p->vacated, order_u64);
	TRY(gw_feed_next(p, p->changes, &phase, &c, &more));
	while (more && !f->enough) {
		ASSERT(c.stamp > f->position && c.stamp <= p->copy.until);
		f->output.stamp = f->output.commit_lsn = c.stamp;
		f->output.lsn = c.stamp - 1;
		f->output.xid =
		    (uint32_t)(c.stamp % (INT32_MAX - FIRST_XID)) + FIRST_XID;
		ex_user_types_use(&gw_feed_epoch_at(p, c.stamp)->types);
		while (more && c.stamp == f->output.stamp) {
			TRY(gw_stmt_breathe(f->job->stmt, p->arena));
			TRY(take(&s, phase, &c));
			TRY(gw_feed_next(p, p->changes, &phase, &c, &more));
		}
		TRY(end_group(&s));
		TRY(gw_feed_commit(p->feed, s.row));
	}
	return NULL;
}
