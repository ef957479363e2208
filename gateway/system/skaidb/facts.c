#include "gateway/system/skaidb/facts.h"

#include <stdlib.h>

#include <jansson.h>
#include <sys/statvfs.h>

#include "base/fiber.h"
#include "base/log.h"
#include "base/map.h"
#include "base/metrics.h"
#include "cluster/redundancy.h"
#include "gateway/system/skaidb/health.h"
#include "gateway/system/skaidb/index_status.h"
#include "gateway/system/skaidb/pages.h"

#define TEMP_FREE_MIN   (1u << 20)
#define PROBE_EVERY_US  1000000u
#define PROBE_ANSWER_US 2000000u
#define INFO_ANSWER_US  1000000u
/* A gateway is cut off after so long without a quorum. Until then a detour or a
 * restarted node may restore it. */
#define CUT_OFF_US 3000000u

struct gw_asked *
gw_facts_ask(struct gw_worker *w, struct arena *a, const struct gw_question *q,
    uint32_t *n)
{
	const struct cl_catalog *c = gw_catalog_now(w->catalog);
	const struct cl_object *o;
	struct gw_asked *all;
	struct cond wake;
	size_t at = 0;

	*n = 0;
	while (cl_each(c, CL_MEMBER, &at))
		++*n;
	all = NEW_N(a, struct gw_asked, *n + 1);
	cond_init(&wake, w->world);
	at = *n = 0;
	while ((o = cl_each(c, CL_MEMBER, &at))) {
		struct gw_asked *s = &all[(*n)++];

		s->member = o->id;
		s->call = (struct gw_call){.arena = a, .wake = &wake};
		gw_call_begin(gw_peers_member(w->peers, c, o->id), &s->call,
		    q->kind, q->msg);
	}
	for (uint32_t i = 0; i < *n; i++)
		(void)gw_call_wait(&all[i].call, q->deadline_us);
	return all;
}

bool
gw_facts_answered(const struct gw_asked *s, const struct gw_question *q)
{
	return s->call.result == GW_OK && s->call.reply_kind == q->expect;
}

static void
ask_status(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    struct cl_status_get get, struct gw_member_fact **out, uint32_t *n)
{
	struct gw_question q = {
	    CL_MSG_STATUS_GET, CL_MSG_STATUS, &get, deadline_us};
	struct gw_asked *all = gw_facts_ask(w, a, &q, n);

	*out = NEW_N(a, struct gw_member_fact, *n + 1);
	for (uint32_t i = 0; i < *n; i++) {
		const struct cl_status *st = all[i].call.reply;
		struct gw_member_fact *f = &(*out)[i];

		f->member = all[i].member;
		f->up = gw_facts_answered(&all[i], &q);
		if (f->up)
			f->json = st->json;
		else
			f->why =
			    all[i].call.why ? all[i].call.why : "no answer";
	}
}

void
gw_facts_members(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    struct gw_member_fact **out, uint32_t *n)
{
	ask_status(w, a, deadline_us, (struct cl_status_get){true}, out, n);
}

void
gw_facts_members_in_full(struct gw_worker *w, struct arena *a,
    uint64_t deadline_us, struct gw_member_fact **out, uint32_t *n)
{
	ask_status(w, a, deadline_us, (struct cl_status_get){false}, out, n);
}

uint64_t
gw_facts_deadline(const struct gw_stmt *s)
{
	return gw_stmt_within(s, INFO_ANSWER_US);
}

void
gw_facts_infos(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    struct gw_member_info **out, uint32_t *n)
{
	struct cl_member_get get = {.unused = 0};
	struct gw_question q = {
	    CL_MSG_MEMBER_GET, CL_MSG_MEMBER_INFO, &get, deadline_us};
	struct gw_asked *all = gw_facts_ask(w, a, &q, n);

	*out = NEW_N(a, struct gw_member_info, *n + 1);
	for (uint32_t i = 0; i < *n; i++)
		(*out)[i] = (struct gw_member_info){all[i].member,
		    gw_facts_answered(&all[i], &q) ? all[i].call.reply : NULL};
}

static void
add_seen(struct cl_member_seen *sum, const struct cl_member_seen *m)
{
	if (m->member != sum->member)
		return;
	if (m->heard_us < sum->heard_us)
		sum->heard_us = m->heard_us;
	sum->follows += m->follows;
	sum->incomplete += m->incomplete;
	if (m->lag > sum->lag)
		sum->lag = m->lag;
	if (m->lag_us > sum->lag_us)
		sum->lag_us = m->lag_us;
}

void
gw_facts_seen(const struct gw_member_info *infos, uint32_t n, uint32_t member,
    struct cl_member_seen *out)
{
	*out =
	    (struct cl_member_seen){.member = member, .heard_us = UINT64_MAX};
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_member_info *info = infos[i].info;

		/* Who answers was heard just now. */
		if (info && infos[i].member == member)
			out->heard_us = 0;
		for (uint32_t k = 0; info && k < info->n_others; k++)
			add_seen(out, &info->others[k]);
	}
}

/* ---- groups ---- */

struct group_list {
	struct arena *arena;
	struct gw_group_facts *facts;
};

static bool
take_groups(void *arg, uint32_t member, const void *answer, void *next)
{
	struct group_list *l = arg;
	struct gw_group_facts *f = l->facts;
	const struct cl_groups *g = answer;
	struct cl_groups_get *from = next;

	for (uint32_t i = 0; i < g->n_groups; i++) {
		f->items = arena_more(
		    l->arena, f->items, f->n, &f->cap, sizeof *f->items);
		f->items[f->n++] = (struct gw_group_fact){member, g->groups[i]};
	}
	*from = (struct cl_groups_get){g->next_placement, g->next_slot};
	return g->more;
}

/* By group; of two that say that they lead it, first the one with the higher
 * ballot: the other has not heard of it. */
static int
by_group(const void *x, const void *y)
{
	const struct gw_group_fact *a = x, *b = y;

	if (a->info.placement != b->info.placement)
		return a->info.placement < b->info.placement ? -1 : 1;
	if (a->info.slot != b->info.slot)
		return a->info.slot < b->info.slot ? -1 : 1;
	if (a->info.epoch != b->info.epoch)
		return a->info.epoch > b->info.epoch ? -1 : 1;
	if (a->info.round != b->info.round)
		return a->info.round > b->info.round ? -1 : 1;
	return (a->leader < b->leader) - (a->leader > b->leader);
}

static bool
same_group(const struct gw_group_fact *x, uint32_t placement, uint16_t slot)
{
	return x->info.placement == placement && x->info.slot == slot;
}

static void
order(struct gw_group_facts *facts)
{
	uint32_t n = 0;

	if (facts->n)
		qsort(facts->items, facts->n, sizeof *facts->items, by_group);
	for (uint32_t i = 0; i < facts->n; i++) {
		const struct gw_group_fact *f = &facts->items[i];

		if (!n || !same_group(&facts->items[n - 1], f->info.placement,
			      f->info.slot))
			facts->items[n++] = *f;
	}
	facts->n = n;
}

void
gw_facts_groups(struct gw_worker *w, struct arena *a, uint64_t deadline_us,
    struct gw_group_facts *out)
{
	struct cl_groups_get first = {.slot = 0};
	struct group_list list = {a, out};
	struct gw_pages what = {.ask = CL_MSG_GROUPS_GET,
	    .answer = CL_MSG_GROUPS,
	    .first = &first,
	    .size = sizeof first,
	    .take = take_groups,
	    .arg = &list};

	*out = (struct gw_group_facts){.n = 0};
	gw_pages_ask(w, a, deadline_us, &what);
	order(out);
}

const struct gw_group_fact *
gw_facts_group(
    const struct gw_group_facts *facts, uint32_t placement, uint16_t slot)
{
	uint32_t from = 0, to = facts->n;

	while (from < to) {
		uint32_t mid = from + (to - from) / 2;
		const struct gw_group_fact *f = &facts->items[mid];

		if (same_group(f, placement, slot))
			return f;
		if (f->info.placement < placement ||
		    (f->info.placement == placement && f->info.slot < slot))
			from = mid + 1;
		else
			to = mid;
	}
	return NULL;
}

/* ---- the probe ---- */

#define PROBE_MAGIC 0x70726f62u

/* Counters of the cluster, by their names in a node's status. */
static const struct {
	const char *name;
	enum metric metric;
} summed[] = {
    {"fk_guard_waits", M_NODE_FK_WAITS},
    {"fk_guard_stale_resets", M_NODE_FK_STALE},
};
#define SUMMED (sizeof summed / sizeof *summed)

/* What a member said last. */
struct counted {
	uint64_t last[SUMMED];
};

struct gw_probe {
	uint32_t magic;
	struct gw_worker *worker;
	struct cond wake;
	bool stop;
	bool out_of_disk;
	bool cut_off;
	uint64_t no_quorum_us; /* since when; 0: it reaches one */
	bool warned;           /* of a single replica */
	struct arena *arena;   /* of the facts; replaced with them */
	struct gw_member_fact *facts;
	uint32_t n;
	struct map *counted; /* by member; NULL: nothing is summed up */
	struct gw_counted_tables surveyed;
};

/* Counters only rise: one that fell began anew, with its node. */
static void
sum_up(struct gw_probe *p, const struct gw_member_fact *f)
{
	json_t *all = json_loadb(f->json.p, f->json.len, 0, NULL);
	const json_t *own = json_object_get(all, "transactions");
	struct counted *c = map_get(p->counted, MAP_KEY(&f->member));

	if (!c) {
		c = NEW(p->worker->world->arena, struct counted);
		map_put(p->counted, MAP_KEY(&f->member), c);
	}
	for (size_t i = 0; own && i < SUMMED; i++) {
		uint64_t now = (uint64_t)json_integer_value(
		    json_object_get(own, summed[i].name));

		metric_add(summed[i].metric,
		    now < c->last[i] ? now : now - c->last[i]);
		c->last[i] = now;
	}
	json_decref(all);
}

static bool
all_nodes_full(const struct gw_probe *p)
{
	const struct cl_catalog *c = gw_catalog_now(p->worker->catalog);
	bool any = false;

	for (uint32_t i = 0; i < p->n; i++) {
		const struct gw_member_fact *f = &p->facts[i];
		const struct cl_object *o = cl_find(c, CL_MEMBER, f->member);
		json_t *status;
		bool full;

		if (!f->up || !o || o->u.member.witness)
			continue;
		status = json_loadb(f->json.p, f->json.len, 0, NULL);
		full = json_is_false(json_object_get(status, "writable"));
		json_decref(status);
		if (!full)
			return false;
		any = true;
	}
	return any;
}

static bool
temp_directory_full(const char *dir)
{
	struct statvfs fs;

	return dir && statvfs(dir, &fs) == 0 && fs.f_blocks &&
	       (uint64_t)fs.f_bavail * fs.f_frsize < TEMP_FREE_MIN;
}

static void
look_at_disks(struct gw_probe *p)
{
	const char *why = NULL;

	if (all_nodes_full(p))
		why = "every reachable node is out of disk space";
	else if (temp_directory_full(p->worker->conf->spill.dir))
		why = "the file system of temp_directory is full";
	if (why && !p->out_of_disk)
		LOG(p->worker->world, LOG_WARN, "server", "out_of_disk",
		    "why=\"%s\"", why);
	p->out_of_disk = why != NULL;
}

bool
gw_probe_out_of_disk(const struct gw_probe *p)
{
	return p->out_of_disk;
}

static bool
reaches_catalog(const struct gw_probe *p)
{
	const struct cl_catalog *c = gw_catalog_now(p->worker->catalog);
	const struct cl_placement *own =
	    cl_catalog_placement(c, CL_PLACEMENT_CATALOG);
	unsigned up = 0;

	for (unsigned i = 0; own && i < own->slots[0].n; i++) {
		const struct gw_member_fact *f =
		    gw_probe_member(p, own->slots[0].members[i]);

		up += f && f->up;
	}
	return own && up * 2 > own->slots[0].n;
}

static void
look_at_quorum(struct gw_probe *p)
{
	uint64_t now = world_mono_us(p->worker->world);

	if (reaches_catalog(p)) {
		p->no_quorum_us = 0;
		p->cut_off = false;
	} else if (!p->no_quorum_us) {
		p->no_quorum_us = now;
	} else if (!p->cut_off && now >= p->no_quorum_us + CUT_OFF_US) {
		p->cut_off = true;
		LOG(p->worker->world, LOG_WARN, "server", "cut_off",
		    "why=\"%s\"",
		    "this gateway reaches no quorum of the catalog's voters");
	}
}

bool
gw_probe_cut_off(const struct gw_probe *p)
{
	return p->cut_off;
}

static void
probe_once(struct gw_probe *p)
{
	struct world *w = p->worker->world;
	struct arena *a = arena_new(w->arena, "probe");
	uint64_t asked_us = world_mono_us(w);
	struct gw_member_fact *facts;
	uint32_t n;

	gw_facts_members(
	    p->worker, a, world_mono_us(w) + PROBE_ANSWER_US, &facts, &n);
	arena_free(p->arena);
	p->arena = a;
	p->facts = facts;
	p->n = n;
	metric_set(M_GW_FAILED_INDEXES,
	    gw_index_reports_take(p->worker, facts, n, asked_us));
	gw_health_measure(gw_catalog_now(p->worker->catalog), facts, n);
	for (uint32_t i = 0; i < n && p->counted; i++)
		if (facts[i].up)
			sum_up(p, &facts[i]);
}

static void
probe_fiber(void *arg)
{
	struct gw_probe *p = TAKE(struct gw_probe, arg, PROBE_MAGIC);
	struct world *w = p->worker->world;

	while (
	    !p->stop && gw_catalog_wait(p->worker->catalog, 1, WORLD_FOREVER)) {
		uint64_t until = world_mono_us(w) + PROBE_EVERY_US;

		probe_once(p);
		look_at_disks(p);
		look_at_quorum(p);
		cl_single_replica_warn(
		    w, gw_catalog_now(p->worker->catalog), &p->warned);
		if (!p->stop)
			gw_health_survey(p->worker, &p->surveyed);
		while (!p->stop && cond_wait(&p->wake, until) == WAKE_EVENT)
			;
	}
}

struct gw_probe *
gw_probe_start(struct gw_worker *w, bool sums)
{
	struct gw_probe *p = NEW(w->world->arena, struct gw_probe);

	p->magic = PROBE_MAGIC;
	p->worker = w;
	p->counted = sums ? map_new(w->world->arena) : NULL;
	buf_init(&p->surveyed.groups, w->world->arena);
	cond_init(&p->wake, w->world);
	(void)fiber_spawn(
	    w->world, "probe", FIBER_STACK_GATEWAY, probe_fiber, p);
	return p;
}

void
gw_probe_stop(struct gw_probe *p)
{
	p->stop = true;
	cond_broadcast(&p->wake);
}

const struct gw_member_fact *
gw_probe_member(const struct gw_probe *p, uint32_t member)
{
	for (uint32_t i = 0; i < p->n; i++) {
		if (p->facts[i].member == member)
			return &p->facts[i];
	}
	return NULL;
}
