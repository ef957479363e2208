#include "storage/member/seeds.h"

#include "base/log.h"
#include "cluster/identity.h"
#include "storage/runtime/peer.h"

#define ANSWER_US 2000000u

struct survey {
	struct cl_seed *seeds;
	uint32_t n, cap;
	struct cl_seed_vote vote;
	struct err *failure; /* of a seed that did not answer */
};

static void
survey(struct st_node *n, struct arena *a, struct survey *s)
{
	struct str list = str_c(n->conf.join), addr;

	*s = (struct survey){.n = 0};
	while (
	    (addr = str_next_item(&list)).len && n->state == ST_NODE_STARTING) {
		struct cl_seed seed = {.addr = addr};
		struct err *e = st_peer_cluster(n, a, addr,
		    world_mono_us(n->world) + ANSWER_US, seed.cluster);

		seed.answered = !e;
		/* A wrong key is worth more than a refused connection. */
		if (e &&
		    (!s->failure || !err_is(e, ERRCODE_CONNECTION_FAILURE)))
			s->failure = e;
		s->seeds =
		    arena_more(a, s->seeds, s->n, &s->cap, sizeof *s->seeds);
		s->seeds[s->n++] = seed;
	}
	s->vote = cl_seeds_count(s->seeds, s->n);
}

static struct err *
refuse_init(struct st_node *n, struct arena *a, const char *detail)
{
	struct err *e = ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "refusing to initialize a second cluster in data directory \"%s\"",
	    n->conf.dir);

	return err_hint(err_detail(e, "%s", detail),
	    "Remove --init (or init in the configuration file), so that this "
	    "node joins the existing cluster.");
}

struct err *
st_seeds_check(struct st_node *n, struct arena *a)
{
	const struct st_conf *c = &n->conf;
	uint8_t want[CL_CLUSTER_ID];
	struct survey s;

	if (c->cluster_id[0])
		TRY(cl_cluster_id_parse(a, c->cluster_id, want));
	if (n->id.known && c->cluster_id[0] &&
	    memcmp(want, n->id.cluster, sizeof want) != 0)
		return err_hint(
		    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			"data directory \"%s\" belongs to cluster %s, but "
			"cluster.id is %s",
			c->dir, cl_cluster_id_text(a, n->id.cluster),
			c->cluster_id),
		    "Check the settings dir and cluster.id.");
	if (n->id.known || !c->init)
		return NULL;
	if (c->cluster_id[0])
		return refuse_init(
		    n, a, "The setting cluster.id names an existing cluster.");
	survey(n, a, &s);
	if (!s.vote.answers)
		return NULL;
	return refuse_init(n, a,
	    arena_printf(a, "Of the addresses in the setting join, %s.",
		cl_seeds_text(a, s.seeds, s.n)));
}

static struct err *
choose(struct st_node *n, struct arena *a, const struct survey *s,
    uint8_t want[CL_CLUSTER_ID])
{
	if (n->conf.cluster_id[0])
		return cl_cluster_id_parse(a, n->conf.cluster_id, want);
	if (s->vote.tied)
		return err_hint(
		    err_detail(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				   "the nodes to join belong to different "
				   "clusters"),
			"%s.", cl_seeds_text(a, s->seeds, s->n)),
		    "Correct the setting join, or set cluster.id.");
	memcpy(want, s->vote.cluster, CL_CLUSTER_ID);
	return NULL;
}

struct err *
st_seeds_to_join(struct st_node *n, struct arena *a, struct str *out)
{
	uint8_t want[CL_CLUSTER_ID];
	struct survey s;
	struct buf b;

	*out = str_c(n->conf.join);
	if (n->conf.one_cluster ||
	    (!n->conf.cluster_id[0] && !strchr(n->conf.join, ',')))
		return NULL;
	survey(n, a, &s);
	if (n->state != ST_NODE_STARTING)
		return ERR(a, ERRCODE_ADMIN_SHUTDOWN,
		    "the node was stopped before it joined the cluster");
	if (!s.vote.answers) {
		*out = STR("");
		return s.failure;
	}
	/* The inviting node names itself first. */
	if (n->conf.invited && s.seeds[0].answered)
		s.vote = cl_seeds_count(s.seeds, 1);
	TRY(choose(n, a, &s, want));
	buf_init(&b, a);
	for (uint32_t i = 0; i < s.n; i++) {
		const struct cl_seed *seed = &s.seeds[i];

		if (!seed->answered)
			continue;
		if (memcmp(seed->cluster, want, sizeof want) == 0)
			buf_printf(&b, "%s%.*s", b.len ? "," : "",
			    STR_FMT(seed->addr));
		else
			LOG(n->world, LOG_WARN, "node", "other_cluster",
			    "seed=%.*s cluster=%s why=\"this address belongs "
			    "to "
			    "another cluster and is ignored\"",
			    STR_FMT(seed->addr),
			    cl_cluster_id_text(a, seed->cluster));
	}
	*out = buf_view(&b);
	return b.len ? NULL
		     : ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			   "no node of cluster %s answered: %s",
			   cl_cluster_id_text(a, want),
			   cl_seeds_text(a, s.seeds, s.n));
}
