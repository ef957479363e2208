#include "gateway/worker/catalog_share.h"

#include "cluster/catalog_build.h"
#include "regress/lib/cu.h"

struct worker {
	struct gw_sharer sharer;
	int wakes;
};

static struct arena *arena;
static struct gw_share *share;
static struct worker first, second;

static void
post_at_once(struct world *w, void (*fn)(void *arg), void *arg)
{
	(void)w;
	fn(arg);
}

static void
count_wake(void *arg)
{
	((struct worker *)arg)->wakes++;
}

static void
begin(void)
{
	arena = arena_new(NULL, "test");
	share = gw_share_new(arena, post_at_once);
	first = (struct worker){{.released = count_wake, .arg = &first}, 0};
	second = (struct worker){{.released = count_wake, .arg = &second}, 0};
}

static enum gw_claim
claim(struct worker *w, uint64_t base, bool paged)
{
	return gw_share_claim(share, &w->sharer, base, paged);
}

/* Returns the one object of the snapshot that the worker offers. */
static const struct cl_object *
publish(struct worker *w, uint64_t version)
{
	struct cl_catalog *c = cl_catalog_derive(NULL, version);
	const struct cl_object o = {.kind = CL_COUNTER, .version = version};

	cl_catalog_keep(c, arena);
	cl_catalog_add(c, &(const struct cl_object *){&o}, 1);
	gw_share_release(share, &w->sharer, c);
	return cl_find(c, CL_COUNTER, 0);
}

static const struct cl_object *
take(uint64_t above)
{
	struct cl_catalog *c = gw_share_take(share, above);

	cl_catalog_keep(c, arena);
	return c ? cl_find(c, CL_COUNTER, 0) : NULL;
}

static void
one_worker_builds_for_all(void)
{
	const struct cl_object *built;

	begin();
	CHECK(claim(&first, 0, false) == GW_CLAIM_GRANTED);
	CHECK(claim(&second, 0, false) == GW_CLAIM_BUSY);
	CHECK(!take(0) && !second.wakes);
	built = publish(&first, 5);
	CHECK(second.wakes == 1 && take(0) == built && !take(5));
	CHECK(claim(&second, 0, false) == GW_CLAIM_BEHIND);
	CHECK(claim(&second, 5, false) == GW_CLAIM_GRANTED);
	arena_free(arena);
}

static void
a_stopped_builder_frees_its_claim(void)
{
	begin();
	CHECK(claim(&first, 0, true) == GW_CLAIM_GRANTED);
	CHECK(claim(&second, 0, true) == GW_CLAIM_BUSY);
	gw_share_release(share, &first.sharer, NULL);
	CHECK(second.wakes == 1);
	CHECK(claim(&second, 0, true) == GW_CLAIM_GRANTED);
	(void)publish(&first, 5);
	CHECK(!take(0));
	arena_free(arena);
}

static void
a_stopped_waiter_is_not_woken(void)
{
	begin();
	CHECK(claim(&first, 0, false) == GW_CLAIM_GRANTED);
	CHECK(claim(&second, 0, false) == GW_CLAIM_BUSY);
	gw_share_release(share, &second.sharer, NULL);
	(void)publish(&first, 5);
	CHECK(!second.wakes && take(0));
	arena_free(arena);
}

static void
a_small_change_overtakes_a_paged_fetch(void)
{
	const struct cl_object *newer;

	begin();
	CHECK(claim(&first, 0, true) == GW_CLAIM_GRANTED);
	CHECK(claim(&second, 0, false) == GW_CLAIM_GRANTED);
	newer = publish(&second, 6);
	(void)publish(&first, 5);
	CHECK(take(0) == newer);
	arena_free(arena);
}

CU_MAIN("catalog_share",
    {"one_worker_builds_for_all", one_worker_builds_for_all},
    {"a_stopped_builder_frees_its_claim", a_stopped_builder_frees_its_claim},
    {"a_stopped_waiter_is_not_woken", a_stopped_waiter_is_not_woken},
    {"a_small_change_overtakes_a_paged_fetch",
	a_small_change_overtakes_a_paged_fetch})
