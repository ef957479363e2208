#include "gateway/system/skaidb/lock_list.h"

#include "cluster/feature.h"
#include "gateway/relay/relay.h"
#include "gateway/system/skaidb/pages.h"

/* Returns whether another page follows. */
static bool
add_page(
    struct gw_lock_list *l, const struct cl_lock_list *page, uint32_t *skip)
{
	for (uint32_t i = 0; i < page->n_locks; i++) {
		if (l->only_waits && page->locks[i].granted)
			continue;
		l->items = arena_more(
		    l->arena, l->items, l->n, &l->cap, sizeof *l->items);
		l->items[l->n++] = page->locks[i];
	}
	*skip += page->n_locks;
	return page->more && page->n_locks;
}

static bool
take_node_page(void *arg, uint32_t member, const void *answer, void *next)
{
	(void)member;
	return add_page(arg, answer, &((struct cl_lock_list_get *)next)->skip);
}

void
gw_lock_list_nodes(struct gw_lock_list *l, uint64_t deadline_us)
{
	const struct cl_lock_list_get first = {.skip = 0};
	const struct gw_pages what = {.ask = CL_MSG_LOCK_LIST_GET,
	    .answer = CL_MSG_LOCK_LIST,
	    .first = &first,
	    .size = sizeof first,
	    .take = take_node_page,
	    .arg = l};

	gw_pages_ask(l->worker, l->arena, deadline_us, &what);
}

static const struct cl_relay_sent *
ask_for_uses(
    struct gw_lock_list *l, uint64_t to, uint32_t skip, uint64_t deadline_us)
{
	const struct cl_uses_get m = {l->only_waits, skip};
	const struct gw_letter letter = {.to = to,
	    .kind = CL_MSG_USES_GET,
	    .msg = &m,
	    .deadline_us = deadline_us};

	return gw_relay_send(l->worker->relay, l->arena, &letter);
}

static void
add_worker(struct gw_lock_list *l, const struct cl_relay_answer *in,
    uint64_t deadline_us)
{
	uint32_t skip = 0;
	void *page;

	while (in->omitted ||
	       (!cl_msg_decode(l->arena, CL_MSG_LOCK_LIST, in->body, &page) &&
		   add_page(l, page, &skip))) {
		const struct cl_relay_sent *sent =
		    ask_for_uses(l, in->id, skip, deadline_us);

		if (!sent || !sent->n_answers)
			return;
		in = sent->answers;
	}
}

void
gw_lock_list_workers(struct gw_lock_list *l, uint64_t deadline_us)
{
	const struct cl_relay_sent *sent =
	    gw_level(l->worker) >= CL_FEATURE_TABLE_USERS
		? ask_for_uses(l, 0, 0, deadline_us)
		: NULL;

	for (uint32_t i = 0; sent && i < sent->n_answers; i++)
		add_worker(l, &sent->answers[i], deadline_us);
}
