#include "gateway/worker/catalog_share.h"

#include <pthread.h>

#include "base/mutate.h"
#include "cluster/catalog_build.h"

struct claim {
	const struct gw_sharer *holder; /* or NULL */
	struct list waiters;
};

struct gw_share {
	gw_post_fn *post;
	pthread_mutex_t lock; /* guards the rest */
	struct cl_catalog *newest;
	struct claim claims[2]; /* by `paged` */
};

static void
share_free(void *arg)
{
	struct gw_share *s = arg;

	cl_catalog_unref(s->newest);
	pthread_mutex_destroy(&s->lock);
}

struct gw_share *
gw_share_new(struct arena *a, gw_post_fn *post)
{
	struct gw_share *s = NEW(a, struct gw_share);

	s->post = post;
	pthread_mutex_init(&s->lock, NULL);
	s->newest = cl_catalog_new();
	list_init(&s->claims[false].waiters);
	list_init(&s->claims[true].waiters);
	arena_cleanup(a, share_free, s);
	return s;
}

enum gw_claim
gw_share_claim(
    struct gw_share *s, struct gw_sharer *who, uint64_t base, bool paged)
{
	struct claim *claim = &s->claims[paged];
	enum gw_claim result = GW_CLAIM_GRANTED;

	pthread_mutex_lock(&s->lock);
	ASSERT(!list_linked(&who->link) && claim->holder != who);
	if (base < cl_catalog_version(s->newest)) {
		result = GW_CLAIM_BEHIND;
	} else if (claim->holder) {
		list_push(&claim->waiters, &who->link);
		result = GW_CLAIM_BUSY;
	} else {
		claim->holder = who;
		who->base = base;
	}
	pthread_mutex_unlock(&s->lock);
	return result;
}

/* Posts under the lock, because a waiter's world may end once it has left. */
static void
claim_end(struct gw_share *s, struct claim *claim)
{
	struct list *link;

	claim->holder = NULL;
	while ((link = list_pop(&claim->waiters))) {
		struct gw_sharer *waiter =
		    LIST_ENTRY(link, struct gw_sharer, link);

		s->post(waiter->world, waiter->released, waiter->arg);
	}
}

void
gw_share_release(
    struct gw_share *s, struct gw_sharer *who, const struct cl_catalog *built)
{
	struct cl_catalog *replaced = NULL;

	pthread_mutex_lock(&s->lock);
	list_del(&who->link);
	for (size_t i = 0; i < sizeof s->claims / sizeof *s->claims; i++) {
		if (s->claims[i].holder != who)
			continue;
		if (built && (who->base == cl_catalog_version(s->newest) ||
				 mutate("outdated_catalog_published"))) {
			replaced = s->newest;
			s->newest =
			    cl_catalog_derive(built, cl_catalog_version(built));
		}
		claim_end(s, &s->claims[i]);
	}
	pthread_mutex_unlock(&s->lock);
	cl_catalog_unref(replaced);
}

struct cl_catalog *
gw_share_take(struct gw_share *s, uint64_t version)
{
	struct cl_catalog *own = NULL;

	pthread_mutex_lock(&s->lock);
	if (cl_catalog_version(s->newest) > version)
		own =
		    cl_catalog_derive(s->newest, cl_catalog_version(s->newest));
	pthread_mutex_unlock(&s->lock);
	return own;
}
