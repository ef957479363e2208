#include "storage/txn/locklist.h"

#include "storage/txn/lockmgr.h"
#include "storage/txn/tablelocks.h"

struct st_lock_listing {
	struct st_node *node;
	struct arena *arena;
	uint32_t skip, cap;
	struct cl_lock_list *page;
};

struct cl_lock_info *
st_lock_listing_add(struct st_lock_listing *l, const struct st_lock_owner *by,
    const struct cl_object_lock *lock)
{
	struct cl_lock_list *page = l->page;

	if (l->skip) {
		l->skip--;
		return NULL;
	}
	if (page->n_locks == CL_OBJECTS_MAX) {
		page->more = 1;
		return NULL;
	}
	page->locks = arena_more(
	    l->arena, page->locks, page->n_locks, &l->cap, sizeof *page->locks);
	page->locks[page->n_locks] =
	    (struct cl_lock_info){.pid = cl_session_pid(by->session),
		.kind = lock->kind,
		.mode = lock->mode,
		.database = lock->database,
		.id = lock->id,
		.granted = 1};
	return &page->locks[page->n_locks++];
}

void
st_lock_listing_waits(struct st_lock_listing *l, struct cl_lock_info *info,
    uint64_t since_us, const struct st_blockers *blockers)
{
	struct buf pids;

	buf_init(&pids, l->arena);
	for (uint32_t i = 0; i < blockers->n; i++)
		buf_be32(&pids, cl_session_pid(blockers->owners[i].session));
	info->granted = 0;
	info->waited_us = world_mono_us(l->node->world) - since_us;
	info->blockers = buf_view(&pids);
}

/* Lists the table locks that the session's row locks imply. */
static void
list_implied(struct st_lock_listing *l, const struct st_holder *h)
{
	LIST_FOREACH(at, &h->tables)
	{
		const struct st_table_use *u =
		    LIST_ENTRY(at, struct st_table_use, link);
		struct cl_object_lock lock = {.kind = CL_LOCK_ON_TABLE,
		    .mode = (uint8_t)u->mode,
		    .id = u->table};

		if (u->requests)
			(void)st_lock_listing_add(l, &h->by, &lock);
	}
}

static void
list_wait(struct st_lock_listing *l, const struct st_holder *h)
{
	const struct st_lock_req *row = st_holder_waits(h);
	struct cl_object_lock lock = {.kind = CL_LOCK_ON_TABLE,
	    .mode = (uint8_t)h->wait.mode,
	    .id = h->wait.table};
	struct st_blockers blockers = {.with_turns = true};
	struct cl_lock_info *info;

	st_holder_blockers(l->node, h, &blockers);
	if (row)
		lock = (struct cl_object_lock){.kind = CL_LOCK_ON_ROW,
		    .mode = (uint8_t)row->wants[0].lock,
		    .id = cl_key_table(row->wants[0].key)};
	else if (!blockers.n)
		return;
	info = st_lock_listing_add(l, &h->by, &lock);
	if (info)
		st_lock_listing_waits(l, info, h->waits_since_us, &blockers);
}

void
st_lock_list_serve(struct st_node *n, struct arena *a,
    const struct cl_lock_list_get *m, struct cl_lock_list *out)
{
	struct st_lock_listing l = {
	    .node = n, .arena = a, .skip = m->skip, .page = out};

	*out = (struct cl_lock_list){.more = 0};
	st_rowlocks_forget(n);
	st_lockmgr_list(n, &l);
	for (size_t i = 0; i < ST_HOLDER_LISTS; i++)
		LIST_FOREACH(at, &n->rowlocks->holders[i])
		{
			const struct st_holder *h =
			    LIST_ENTRY(at, struct st_holder, link);

			list_implied(&l, h);
			list_wait(&l, h);
		}
}
