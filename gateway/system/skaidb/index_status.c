#include "gateway/system/skaidb/index_status.h"

#include <pthread.h>
#include <stdio.h>

#include <jansson.h>

#include "base/map.h"
#include "expr/index_libraries.h"
#include "sql/define/computed.h"

struct reports {
	struct arena *arena; /* a root; NULL before the first */
	struct map *indexes; /* struct gw_index_status by id */
	int64_t n_failed;
	uint64_t asked_us;
};

struct gw_index_reports {
	pthread_mutex_t lock;
	struct reports latest;
};

static void
free_reports(void *arg)
{
	struct gw_index_reports *shared = arg;

	arena_free(shared->latest.arena);
	pthread_mutex_destroy(&shared->lock);
}

struct gw_index_reports *
gw_index_reports_new(struct arena *a)
{
	struct gw_index_reports *shared = NEW(a, struct gw_index_reports);

	pthread_mutex_init(&shared->lock, NULL);
	arena_cleanup(a, free_reports, shared);
	return shared;
}

static void
add_report(struct reports *r, const struct cl_catalog *c, uint32_t member,
    const json_t *report)
{
	uint32_t id =
	    (uint32_t)json_integer_value(json_object_get(report, "id"));
	const char *failure =
	    json_string_value(json_object_get(report, "failure"));
	struct gw_index_status *s = map_get(r->indexes, MAP_KEY(&id));

	if (!failure || !cl_catalog_index(c, id) || (s && s->failure.len))
		return;
	s = NEW(r->arena, struct gw_index_status);
	s->state = *failure ? CL_INDEX_FAILED : CL_INDEX_BUILDING;
	map_put(r->indexes, MAP_KEY(&id), s);
	if (!*failure)
		return;
	s->failure =
	    str_c(arena_printf(r->arena, "%s (on node %u)", failure, member));
	r->n_failed++;
}

int64_t
gw_index_reports_take(struct gw_worker *w, const struct gw_member_fact *facts,
    uint32_t n, uint64_t asked_us)
{
	struct gw_index_reports *shared = w->index_reports;
	struct reports r = {.asked_us = asked_us};
	struct arena *outdated;

	if (!shared)
		return 0;
	outdated = r.arena = arena_new(NULL, "index reports");
	r.indexes = map_new(r.arena);
	for (uint32_t i = 0; i < n; i++) {
		const struct gw_member_fact *f = &facts[i];
		json_t *status =
		    f->up ? json_loadb(f->json.p, f->json.len, 0, NULL) : NULL;
		const json_t *list =
		    json_object_get(status, "unusable_indexes");

		for (size_t k = 0; k < json_array_size(list); k++)
			add_report(&r, gw_catalog_now(w->catalog), f->member,
			    json_array_get(list, k));
		json_decref(status);
	}
	pthread_mutex_lock(&shared->lock);
	if (asked_us >= shared->latest.asked_us) {
		outdated = shared->latest.arena;
		shared->latest = r;
	}
	pthread_mutex_unlock(&shared->lock);
	arena_free(outdated);
	return r.n_failed;
}

void
gw_index_reports_refresh(const struct gw_stmt *s, struct arena *a)
{
	uint64_t asked_us = world_mono_us(s->worker->world);
	struct gw_member_fact *facts;
	uint32_t n;

	if (!s->worker->index_reports)
		return;
	gw_facts_members(s->worker, a, gw_facts_deadline(s), &facts, &n);
	(void)gw_index_reports_take(s->worker, facts, n, asked_us);
}

/* An allocation may abandon the statement, so none is made under the lock. */
static struct gw_index_status
reported_status(struct gw_index_reports *shared, struct arena *a, uint32_t id)
{
	enum cl_index_state state = CL_INDEX_PUBLIC;
	const struct gw_index_status *s;
	char failure[512] = "";

	pthread_mutex_lock(&shared->lock);
	s = shared->latest.arena ? map_get(shared->latest.indexes, MAP_KEY(&id))
				 : NULL;
	if (s)
		state = s->state;
	if (s && s->failure.len)
		snprintf(failure, sizeof failure, "%.*s", STR_FMT(s->failure));
	pthread_mutex_unlock(&shared->lock);
	return (struct gw_index_status){state, arena_str(a, str_c(failure))};
}

struct gw_index_status
gw_index_status(
    const struct gw_worker *w, struct arena *a, const struct cl_index *x)
{
	const struct err *mismatch = ex_index_check_libraries(a, x);
	const struct cl_table *t =
	    cl_catalog_table(gw_worker_catalog(w), x->table);

	if (x->state == CL_INDEX_PUBLIC && t && sql_index_is_computed(x) &&
	    cl_table_distrusts(t, CL_RESULT_INDEXES))
		return t->unverified & CL_RESULT_INDEXES
			   ? (struct gw_index_status){CL_INDEX_BUILDING,
				 STR_NONE}
			   : (struct gw_index_status){CL_INDEX_FAILED,
				 STR("it may differ from its rows, and needs "
				     "REINDEX")};
	if (x->state == CL_INDEX_PUBLIC && mismatch)
		return (struct gw_index_status){
		    CL_INDEX_FAILED, str_c(mismatch->message)};
	if (x->state == CL_INDEX_PUBLIC && w->index_reports)
		return reported_status(w->index_reports, a, x->id);
	return (struct gw_index_status){x->state, x->failure};
}

const char *
gw_index_state_name(enum cl_index_state state)
{
	return state == CL_INDEX_BUILDING ? "building"
	       : state == CL_INDEX_FAILED ? "failed"
					  : "public";
}
