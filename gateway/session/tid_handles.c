#include "gateway/session/tid_handles.h"

#include "gateway/kv/xmin.h"
#include "gateway/session/session_int.h"
#include "gateway/session/txn/txn_xid.h"

/* With more handles than this, all are dropped when a transaction ends. */
#define KEPT_MAX    65536u
#define HANDLES_MAX (16u << 20)

struct entry {
	struct str row_id;
	uint32_t number;
};

/* Numbers start at random, so that a handle of another session is unknown here,
 * and are never used again. */
struct gw_tid_handles {
	struct ex_row_ids hook;
	struct gw_session *session;
	struct arena *arena; /* NULL while there are no handles */
	struct map *by_row;
	struct entry **entries;
	uint32_t n, cap;
	uint64_t first;     /* the handle of entries[0]; 0: not chosen yet */
	uint32_t revisions; /* that the transaction has used */
	bool exhausted;
};

static struct err *
too_many(struct arena *a)
{
	return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
	    "a transaction cannot output more than %u ctid values",
	    HANDLES_MAX);
}

static void
open_table(struct gw_tid_handles *h)
{
	struct gw_session *s = h->session;

	if (!h->first) {
		world_random(s->world, &h->first, sizeof h->first);
		h->first = h->first % EX_HANDLES + 1;
	}
	h->arena = arena_new(s->arena, "ctid handles");
	arena_spill(h->arena, &s->w->conf->spill);
	h->by_row = map_new(h->arena);
}

static struct entry *
add(struct gw_tid_handles *h, struct str row_id)
{
	/* The table outlives the statement, and must not be left half updated.
	 */
	struct guard_frame *guard = guard_suspend();
	struct entry *e;

	if (!h->arena)
		open_table(h);
	e = NEW(h->arena, struct entry);
	*e = (struct entry){arena_str(h->arena, row_id), h->n};
	h->entries = arena_more(
	    h->arena, h->entries, h->n, &h->cap, sizeof(struct entry *));
	h->entries[h->n++] = e;
	map_put(h->by_row, row_id, e);
	guard_resume(guard);
	return e;
}

static uint64_t
handle_ev(void *arg, struct str row_id)
{
	struct gw_tid_handles *h = arg;
	const struct entry *e = h->arena ? map_get(h->by_row, row_id) : NULL;

	if (!e && h->n < HANDLES_MAX)
		e = add(h, row_id);
	if (e)
		return (h->first + e->number) % EX_HANDLES;
	if (!h->exhausted) {
		h->exhausted = true;
		guard_fail(too_many(h->arena));
	}
	return (h->first - 1) % EX_HANDLES;
}

static struct str
resolve_ev(void *arg, uint64_t handle)
{
	const struct gw_tid_handles *h = arg;
	uint64_t i = (handle + EX_HANDLES - h->first % EX_HANDLES) % EX_HANDLES;

	return i < h->n ? h->entries[i]->row_id : STR_NONE;
}

/* Every script of pg_dump turns this setting off. */
static bool
restores_ev(void *arg)
{
	struct gw_session *s = ((struct gw_tid_handles *)arg)->session;

	return strcmp(gw_setting_get(
			  gw_session_settings(s), "check_function_bodies"),
		   "off") == 0;
}

/* Without an id the transaction chooses an xmin, so an error can be ignored. */
static void
take_id(struct gw_session *s)
{
	struct arena *a = arena_new(s->arena, "transaction id");

	(void)gw_txn_xid_before_xmin(s, a);
	arena_free(a);
}

static void
store_xmin_ev(void *arg)
{
	struct gw_session *s = ((struct gw_tid_handles *)arg)->session;

	take_id(s);
	s->ops.stores_xmin = true;
}

static void
read_xmin_ev(void *arg)
{
	struct gw_session *s = ((struct gw_tid_handles *)arg)->session;

	if (gw_txn_xid_is_due(s))
		take_id(s);
}

static uint64_t
xmin_ev(void *arg)
{
	struct gw_session *s = ((struct gw_tid_handles *)arg)->session;

	return gw_xmin(s->w, &s->ops);
}

static uint32_t
next_revision_ev(void *arg, const struct cl_table *t)
{
	struct gw_tid_handles *h = arg;

	h->hook.revision =
	    gw_needs_revision(&h->session->ops, t) ? ++h->revisions : 0;
	return h->hook.revision;
}

const struct ex_row_ids *
gw_tid_handles_start(struct gw_session *s)
{
	struct gw_tid_handles *h = NEW(s->arena, struct gw_tid_handles);

	h->hook = (struct ex_row_ids){handle_ev, resolve_ev, restores_ev,
	    store_xmin_ev, xmin_ev, next_revision_ev, h, 0, read_xmin_ev};
	h->session = s;
	s->tids = h;
	return &h->hook;
}

struct err *
gw_tid_handles_check(struct gw_tid_handles *h, struct arena *a)
{
	bool exhausted = h->exhausted;

	h->exhausted = false;
	return exhausted ? too_many(a) : NULL;
}

void
gw_tid_handles_end_txn(struct gw_tid_handles *h)
{
	h->revisions = h->hook.revision = 0;
	if (h->n <= KEPT_MAX)
		return;
	arena_free(h->arena);
	h->arena = NULL;
	h->entries = NULL;
	h->first += h->n;
	h->n = h->cap = 0;
}
