#include "gateway/kv/watch.h"

#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "expr/table.h"
#include "gateway/worker/route.h"
#include "gateway/worker/worker.h"

/* Limits of a statement's early requests. */
#define EARLY_WRITES_MAX   32u
#define EARLY_REQUESTS_MAX 4u

struct gw_early_watch {
	struct gw_early_watch *next;
	uint32_t number; /* from 1 */
	struct cl_watch m;
	struct gw_call call;
	struct cond answered;
	uint64_t until_us;
};

/* ---- during the statement ---- */

static bool
deletes_parent_key(const struct cl_catalog *c, const struct sql_write *w)
{
	uint32_t id = w->table->index ? w->table->index->table : w->table->id;
	const struct cl_table *t =
	    w->kind == SQL_DELETE ? cl_catalog_table(c, id) : NULL;
	const struct cl_foreign *f;

	for (size_t at = 0; t && (f = cl_foreign_to_rows(c, id, &at));)
		if (!f->parent_disabled &&
		    cl_foreign_key_in(c, f, t) == w->table->id)
			return true;
	return false;
}

static void
abandon_watch(void *watch)
{
	gw_call_abandon(&((struct gw_early_watch *)watch)->call, NULL);
}

void
gw_watch_early(struct gw_stmt *s, struct arena *a, const struct sql_write *w,
    size_t n, struct gw_early_watch **list)
{
	struct gw_worker *k = s->worker;
	const struct cl_catalog *now = gw_catalog_now(k->catalog);
	uint32_t number = *list ? (*list)->number + 1 : 1;
	struct cl_watch m = {.n_keys = 0};
	struct gw_route to = {.n = 0};
	struct gw_early_watch *x;
	struct gw_peer *peer;

	if (n > EARLY_WRITES_MAX || number > EARLY_REQUESTS_MAX ||
	    !k->conf->fast.watch || !k->conf->fast.message ||
	    !gw_has_level(s, CL_FEATURE_WATCHED_PARTS))
		return;
	for (size_t i = 0; i < n; i++) {
		struct buf key;

		if (!deletes_parent_key(now, &w[i]))
			continue;
		if (!gw_route_row(now, w[i].table, w[i].key, &to) ||
		    (m.n_keys &&
			(to.placement != m.placement || to.slot != m.slot)))
			return;
		if (!m.n_keys)
			m = (struct cl_watch){.placement = to.placement,
			    .slot = to.slot,
			    .epoch = to.epoch,
			    .keys = NEW_N(a, struct cl_write, n)};
		buf_init(&key, a);
		ex_table_row_key(&key, w[i].table, to.key_slot, w[i].key);
		m.keys[m.n_keys++] =
		    (struct cl_write){CL_WRITE_LOCK, buf_view(&key), STR_NONE};
	}
	peer = m.n_keys ? gw_peers_member(
			      k->peers, now, gw_leaders_find(k->leaders, &to))
			: NULL;
	if (!peer || gw_peer_lost(peer, CL_MSG_WATCH))
		return;
	x = NEW(a, struct gw_early_watch);
	*x = (struct gw_early_watch){*list, number, m,
	    {.arena = a, .wake = &x->answered},
	    .until_us = world_mono_us(k->world) + k->conf->answer_us};
	cond_init(&x->answered, k->world);
	arena_cleanup(a, abandon_watch, x);
	gw_call_begin(peer, &x->call, CL_MSG_WATCH, &x->m);
	*list = x;
}

/* ---- at its commit ---- */

/* A token says nothing about a key that its request did not name, and nothing
 * in another group. */
static bool
covers(const struct cl_watch *m, const struct gw_part *group, struct str key)
{
	if (m->placement != group->placement || m->slot != group->slot)
		return false;
	for (uint32_t i = 0; i < m->n_keys; i++)
		if (str_eq(m->keys[i].key, key))
			return true;
	return false;
}

/* Returns the reply with an early token for the i-th key, or NULL. */
static const struct cl_proposed *
early_token(
    const struct gw_early_watch *x, const struct gw_part *keys, uint32_t i)
{
	for (; x; x = x->next) {
		const struct cl_proposed *answer = x->call.reply;

		if (x->call.result == GW_OK &&
		    x->call.reply_kind == CL_MSG_PROPOSED &&
		    answer->outcome == CL_APPLIED &&
		    covers(&x->m, keys, keys->writes[i].key))
			return answer;
	}
	return NULL;
}

static bool
has_early_tokens(const struct gw_early_watch *early, const struct gw_part *keys)
{
	for (uint32_t i = 0; i < keys->n_writes; i++)
		if (!early_token(early, keys, i))
			return false;
	return true;
}

struct watching {
	struct gw_errand errand;
	struct cl_watch m;
};

static const void *
watch_message_ev(struct gw_errand *e, const struct cl_propose *p,
    const struct cl_catalog *now)
{
	struct cl_watch *m = &CONTAINER(e, struct watching, errand)->m;

	(void)now;
	m->epoch = p->epoch;
	return m;
}

static struct gw_proposal
request_for(struct arena *a, const struct gw_part *keys)
{
	struct watching *x = NEW(a, struct watching);

	x->errand = (struct gw_errand){.kind = CL_MSG_WATCH,
	    .what = "transaction",
	    .message = watch_message_ev,
	    .stage = true};
	x->m = (struct cl_watch){.placement = keys->placement,
	    .slot = keys->slot,
	    .keys = keys->writes,
	    .n_keys = keys->n_writes};
	return (struct gw_proposal){
	    .msg = {.placement = keys->placement, .slot = keys->slot},
	    .errand = &x->errand};
}

static uint32_t
part_index(const struct gw_transact *c, const struct gw_part *keys)
{
	for (uint32_t i = 0; i < c->n_parts; i++)
		if (c->parts[i].placement == keys->placement &&
		    c->parts[i].slot == keys->slot)
			return i;
	UNREACHABLE();
}

struct gw_part *
gw_watch_parts(
    struct gw_stmt *s, struct arena *a, struct gw_transact *c, cl_stamp *leased)
{
	struct gw_part *parts =
	    arena_dup(a, c->parts, c->n_parts * sizeof *parts);
	struct gw_proposal *requests = NEW_N(a, struct gw_proposal, c->n_first);
	const struct gw_part *keys, *end = c->first + c->n_first;
	struct gw_early_watch *early = c->watches;
	size_t n = 0;

	c->watches = NULL;
	for (struct gw_early_watch *x = early; x; x = x->next)
		(void)gw_call_wait(&x->call, x->until_us < s->deadline_us
						 ? x->until_us
						 : s->deadline_us);
	for (keys = c->first; keys < end; keys++)
		if (!has_early_tokens(early, keys))
			requests[n++] = request_for(a, keys);
	if (n)
		gw_propose_run(s, a, requests, n);
	for (keys = c->first; keys < end; keys++) {
		const struct gw_proposal *p =
		    has_early_tokens(early, keys) ? NULL : requests++;
		struct cl_cond *conds;

		if (p && p->outcome != GW_END_APPLIED)
			return NULL;
		if (c->n_parts > 1 && mutate("parts_unwatched"))
			continue;
		conds = gw_part_add_conds(
		    a, &parts[part_index(c, keys)], keys->n_writes);
		for (uint32_t i = 0; i < keys->n_writes; i++) {
			const struct cl_proposed *token =
			    p ? p->answer : early_token(early, keys, i);

			conds[i] = (struct cl_cond){
			    CL_COND_WATCHED, keys->writes[i].key, token->stamp};
			if (token->leased > *leased)
				*leased = token->leased;
		}
	}
	return parts;
}
