#include "storage/rows/changed.h"

#include <pthread.h>

#include "base/list.h"
#include "base/mutate.h"
#include "base/tree.h"

#define ENTRIES_MAX (1u << 20)

struct entry {
	struct tree_item item;
	struct list link; /* in `written` or `spare` */
	uint32_t id;
	cl_stamp unpruned; /* about its oldest write that has history */
	cl_stamp newest;
	/* The record's own, at the entry's last write. Both rise along
	 * `written`, so a search from its end can stop early. */
	cl_stamp highest;
	uint64_t turn;
};

struct st_changed {
	pthread_mutex_t lock;
	struct arena *arena; /* a root */
	struct tree *by_id;
	struct list written; /* by the time of the last write */
	struct list spare;
	cl_stamp floor, highest;
	bool interrupted;
	cl_stamp unpruned; /* at or below that of every entry */
	uint64_t turn;     /* rises with each st_changed_read */
};

static void
destroy(void *arg)
{
	struct st_changed *c = arg;

	tree_free(c->by_id);
	arena_free(c->arena);
	pthread_mutex_destroy(&c->lock);
}

struct st_changed *
st_changed_new(struct arena *a)
{
	struct st_changed *c = NEW(a, struct st_changed);

	pthread_mutex_init(&c->lock, NULL);
	c->arena = arena_new(NULL, "changed tables");
	list_init(&c->written);
	list_init(&c->spare);
	c->floor = c->unpruned = UINT64_MAX;
	c->turn = 1;
	arena_cleanup(a, destroy, c);
	return c;
}

void
st_changed_start(struct st_changed *c, cl_stamp newest, bool interrupted)
{
	pthread_mutex_lock(&c->lock);
	c->floor = mutate("changes_before_start_ignored") ? 0 : newest;
	c->interrupted = interrupted;
	pthread_mutex_unlock(&c->lock);
}

/* The replica may have kept rows that the previous process installed. */
void
st_changed_installed(struct st_changed *c, cl_stamp newest)
{
	pthread_mutex_lock(&c->lock);
	if (c->interrupted)
		c->floor = cl_stamp_max(c->floor, newest);
	pthread_mutex_unlock(&c->lock);
}

/* ---- entries; the caller has the lock ---- */

static struct entry *
entry_at(struct list *link)
{
	return LIST_ENTRY(link, struct entry, link);
}

/* Entries belong to the record's arena. */
static void
release_ev(struct tree_item *item)
{
	(void)item;
}

static void
forget(struct st_changed *c, struct entry *e)
{
	if (!mutate("forgotten_changes_ignored"))
		c->floor = cl_stamp_max(c->floor, e->newest);
	tree_remove(&c->by_id, e->id);
	list_del(&e->link);
	list_push(&c->spare, &e->link);
}

/* Finds or adds the entry, and makes it due from that stamp at the latest. A
 * new one is first in `written`, as if it had never been written. */
static struct entry *
enter(struct st_changed *c, uint32_t id, cl_stamp unpruned)
{
	struct entry *e = (struct entry *)tree_get(c->by_id, id);

	if (!e) {
		if (tree_count(c->by_id) == ENTRIES_MAX)
			forget(c, entry_at(c->written.next));
		e = list_empty(&c->spare) ? NEW(c->arena, struct entry)
					  : entry_at(list_pop(&c->spare));
		*e = (struct entry){
		    .item.release = release_ev, .id = id, .unpruned = unpruned};
		tree_put(&c->by_id, id, &e->item);
		list_push(c->written.next, &e->link);
	}
	e->unpruned = cl_stamp_min(e->unpruned, unpruned);
	c->unpruned = cl_stamp_min(c->unpruned, unpruned);
	return e;
}

/* ---- writes ---- */

void
st_changed_note(struct st_changed *c, uint32_t table, cl_stamp newest)
{
	struct entry *e;

	pthread_mutex_lock(&c->lock);
	e = enter(c, table, newest);
	e->newest = cl_stamp_max(e->newest, newest);
	e->highest = c->highest = cl_stamp_max(c->highest, newest);
	e->turn = c->turn;
	list_del(&e->link);
	list_push(&c->written, &e->link);
	pthread_mutex_unlock(&c->lock);
}

bool
st_changed_since(struct st_changed *c, cl_stamp since, struct st_id_set *out)
{
	bool known;

	pthread_mutex_lock(&c->lock);
	known = since >= c->floor;
	for (struct list *at = c->written.prev;
	     known && at != &c->written && entry_at(at)->highest > since;
	     at = at->prev)
		if (entry_at(at)->newest > since)
			st_id_set_add(out, entry_at(at)->id);
	pthread_mutex_unlock(&c->lock);
	return known;
}

void
st_changed_read(
    struct st_changed *c, struct st_changed_reader *r, struct st_id_set *out)
{
	uint64_t from = r->from ? r->from : 1;

	pthread_mutex_lock(&c->lock);
	for (struct list *at = c->written.prev;
	     at != &c->written && entry_at(at)->turn >= from; at = at->prev)
		st_id_set_add(out, entry_at(at)->id);
	*r = (struct st_changed_reader){r->next, ++c->turn};
	pthread_mutex_unlock(&c->lock);
}

/* ---- pruning ---- */

void
st_changed_due(struct st_changed *c, cl_stamp before, struct st_id_set *out)
{
	pthread_mutex_lock(&c->lock);
	if (c->unpruned < before) {
		c->unpruned = UINT64_MAX;
		LIST_FOREACH(at, &c->written)
		{
			const struct entry *e = entry_at(at);

			c->unpruned = cl_stamp_min(c->unpruned, e->unpruned);
			if (e->unpruned < before)
				st_id_set_add(out, e->id);
		}
	}
	pthread_mutex_unlock(&c->lock);
}

void
st_changed_make_due(struct st_changed *c, uint32_t id)
{
	pthread_mutex_lock(&c->lock);
	(void)enter(c, id, 0);
	pthread_mutex_unlock(&c->lock);
}

void
st_changed_pruned(
    struct st_changed *c, uint32_t id, cl_stamp before, bool emptied)
{
	struct entry *e;

	pthread_mutex_lock(&c->lock);
	e = (struct entry *)tree_get(c->by_id, id);
	if (e && e->newest < before)
		forget(c, e);
	else if (e)
		e->unpruned =
		    emptied ? e->newest : cl_stamp_max(e->unpruned, before);
	pthread_mutex_unlock(&c->lock);
}
