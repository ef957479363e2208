#include "gateway/worker/pin.h"

#include <stdatomic.h>

#include "base/log.h"
#include "gateway/worker/peer_int.h"
#include "gateway/worker/pin_file.h"

/* How long silent seeds are waited for after the first answer. */
#define PATIENCE_US  2000000u
#define LOOK_MIN_US  1000u
#define LOOK_MAX_US  50000u
#define TIE_PAUSE_US 1000000u

enum pin_state { PIN_OPEN, PIN_WRITING, PIN_SET };

struct gw_pin {
	_Atomic int state;
	_Atomic bool doubt_logged, confirmed;
	const struct gw_pin_file *file; /* or NULL */
	uint8_t id[CL_CLUSTER_ID];
};

struct gw_pin *
gw_pin_new(struct arena *a)
{
	return NEW(a, struct gw_pin);
}

bool
gw_pin_set(struct gw_pin *pin, const uint8_t id[CL_CLUSTER_ID])
{
	int open = PIN_OPEN;

	if (!atomic_compare_exchange_strong(&pin->state, &open, PIN_WRITING))
		return false;
	memcpy(pin->id, id, CL_CLUSTER_ID);
	atomic_store(&pin->state, PIN_SET);
	return true;
}

bool
gw_pin_get(const struct gw_pin *pin, uint8_t id[CL_CLUSTER_ID])
{
	if (atomic_load(&pin->state) != PIN_SET)
		return false;
	memcpy(id, pin->id, CL_CLUSTER_ID);
	return true;
}

void
gw_pin_use_file(struct gw_pin *pin, const struct gw_pin_file *file)
{
	pin->file = file;
}

const struct gw_pin_file *
gw_pin_file_of(const struct gw_pin *pin)
{
	return pin->file;
}

bool
gw_pin_is_confirmed(const struct gw_pin *pin)
{
	return pin->confirmed;
}

/* ---- the vote ---- */

struct vote {
	struct gw_peers *peers;
	struct arena *arena;
	const struct gw_pin_file *file;
	const struct str *addrs;
	struct cl_seed *seeds;
	size_t n;
};

/* Collects the answers so far, and connects to the seeds that gave none. */
static struct cl_seed_vote
count(struct vote *v)
{
	for (size_t i = 0; i < v->n; i++) {
		struct gw_peer *p = gw_peers_at(v->peers, v->addrs[i], 0);

		v->seeds[i].addr = v->addrs[i];
		v->seeds[i].answered = p->voted;
		memcpy(v->seeds[i].cluster, p->vote, CL_CLUSTER_ID);
		if (!p->voted)
			gw_link_want(&p->links[GW_LANE_SHORT]);
	}
	return cl_seeds_count(v->seeds, v->n);
}

static bool
contradicts_file(const struct vote *v, const struct cl_seed_vote *r)
{
	return v->file && v->file->known &&
	       memcmp(r->cluster, v->file->cluster, CL_CLUSTER_ID) != 0;
}

static void
decide(struct vote *v, const struct cl_seed_vote *r)
{
	struct world *w = v->peers->world;

	if (!gw_pin_set(v->peers->conf.pin, r->cluster))
		return;
	LOG(w,
	    r->votes == r->answers && 2 * r->votes > v->n ? LOG_INFO : LOG_WARN,
	    "peer", "cluster_chosen", "cluster=%s seeds=\"%s\"",
	    cl_cluster_id_text(v->arena, r->cluster),
	    cl_seeds_text(v->arena, v->seeds, v->n));
	if (contradicts_file(v, r))
		LOG(w, LOG_WARN, "peer", "cluster_replaced", "former=%s",
		    cl_cluster_id_text(v->arena, v->file->cluster));
	v->peers->conf.pin->confirmed =
	    2 * r->votes > v->n || (v->file && v->file->known);
}

/* Whether most recorded nodes now belong to the cluster. Asks the others again.
 */
static bool
nodes_agree(const struct vote *v, const uint8_t *cluster)
{
	uint32_t votes = 0;

	for (uint32_t i = 0; i < v->file->n_nodes; i++) {
		struct gw_peer *p = gw_peers_at(v->peers, v->file->nodes[i], 0);

		if (p->voted && memcmp(p->vote, cluster, CL_CLUSTER_ID) == 0)
			votes++;
		else
			gw_link_want(&p->links[GW_LANE_SHORT]);
	}
	return 2 * votes > v->file->n_nodes;
}

/* Whether the answers so far are too few to choose a cluster. Only a majority
 * overrules the file, as after a restore. */
static bool
is_in_doubt(const struct vote *v, const struct cl_seed_vote *r)
{
	if (r->tied || !contradicts_file(v, r))
		return r->tied;
	return 2 * r->votes <= v->n || (v->n == 1 && v->file->n_nodes > 1 &&
					   !nodes_agree(v, r->cluster));
}

static void
log_doubt(const struct vote *v, const struct cl_seed_vote *r)
{
	const char *seeds = cl_seeds_text(v->arena, v->seeds, v->n);

	if (r->tied)
		LOG(v->peers->world, LOG_ERROR, "peer", "seeds_disagree",
		    "seeds=\"%s\" why=\"the seeds belong to different "
		    "clusters, so this gateway serves none of them: correct "
		    "the setting seeds, or set cluster.id\"",
		    seeds);
	else
		LOG(v->peers->world, LOG_ERROR, "peer", "cluster_changed",
		    "seeds=\"%s\" why=\"this gateway last served cluster %s, "
		    "and waits for more nodes\" hint=\"to serve the new "
		    "cluster now, delete %s and restart\"",
		    seeds, cl_cluster_id_text(v->arena, v->file->cluster),
		    v->file->path);
}

/* The seeds are asked again, so that the operator can end the doubt by stopping
 * the wrong node. */
static void
ask_again(struct vote *v, const struct cl_seed_vote *r)
{
	struct world *w = v->peers->world;

	if (!atomic_exchange(&v->peers->conf.pin->doubt_logged, true))
		log_doubt(v, r);
	(void)fiber_sleep(w, world_mono_us(w) + TIE_PAUSE_US);
	for (size_t i = 0; i < v->n; i++)
		gw_peers_at(v->peers, v->addrs[i], 0)->voted = false;
}

void
gw_pin_choose(struct gw_peers *ps, const struct str *seeds, size_t n_seeds,
    const bool *stop)
{
	struct vote v = {.peers = ps, .addrs = seeds, .n = n_seeds};
	uint64_t first_us = 0, pause = LOOK_MIN_US;

	if (!ps->conf.pin)
		return;
	v.file = ps->conf.pin->file;
	v.arena = arena_new(ps->arena, "seed vote");
	v.seeds = NEW_N(v.arena, struct cl_seed, n_seeds);
	while (!*stop && !gw_pin_get(ps->conf.pin, ps->cluster)) {
		struct cl_seed_vote r = count(&v);
		uint64_t now = world_mono_us(ps->world);
		bool over;

		if (r.answers && !first_us)
			first_us = now;
		over = 2 * r.votes > n_seeds || r.answers == n_seeds ||
		       (first_us && now - first_us >= PATIENCE_US);
		if (over && is_in_doubt(&v, &r)) {
			ask_again(&v, &r);
			first_us = 0;
			continue;
		}
		if (over)
			decide(&v, &r);
		(void)fiber_sleep(ps->world, over ? now : now + pause);
		if (pause < LOOK_MAX_US)
			pause += pause / 4;
	}
	ps->cluster_known = gw_pin_get(ps->conf.pin, ps->cluster);
	arena_free(v.arena);
}
