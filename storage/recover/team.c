#include "storage/recover/team.h"

#include "base/log.h"
#include "storage/recover/recover.h"
#include "storage/runtime/conn.h"

#define POLL_US   1000000u /* how long a request waits for a round */
#define CALL_US   60000000u
#define RETRY_US  200000u
#define WATCH_US  3000000u
#define REMIND_US 10000000u
/* No process is more than one round ahead of another. */
#define KEPT 2u

struct st_rc_team {
	struct st_node *node;
	const struct st_restore_nodes *nodes;
	struct st_survivor *directories;
	uint64_t *processes; /* random ids, by node; 0: not met yet */
	uint32_t rounds;     /* that this process has published */
	struct buf summaries[KEPT];
	struct cond published;
	uint64_t watch_us;
	bool serves;
};

struct err *
st_rc_team_open(struct st_node *client, struct arena *a,
    const struct st_restore_nodes *nodes, struct st_rc_team **out)
{
	struct st_rc_team *t = *out = NEW(a, struct st_rc_team);

	*t = (struct st_rc_team){.node = client,
	    .nodes = nodes,
	    .directories = NEW_N(a, struct st_survivor, nodes->n),
	    .processes = NEW_N(a, uint64_t, nodes->n),
	    .serves = nodes->n > 1};
	cond_init(&t->published, client->world);
	for (uint32_t i = 0; i < KEPT; i++)
		buf_init(&t->summaries[i], a);
	for (uint32_t i = 0; i < nodes->n; i++)
		t->directories[i] = (struct st_survivor){.client = client,
		    .name = arena_cstr(a, nodes->list[i].addr),
		    .call = st_peer_call,
		    .is_new = true};
	if (!t->serves)
		return NULL;
	t->processes[nodes->own - 1] = world_random_u64(client->world) | 1;
	client->recovery = t;
	client->conf.offer = client->waits = true;
	return st_node_listen(client, a);
}

void
st_rc_team_offer(struct st_rc_team *t, struct engine *engine)
{
	t->node->engine = t->directories[t->nodes->own - 1].engine = engine;
}

struct st_survivor *
st_rc_team_directory(struct st_rc_team *t, uint32_t at)
{
	return &t->directories[at];
}

void
st_rc_team_leave(struct st_rc_team *t)
{
	if (!t)
		return;
	st_rc_team_offer(t, NULL);
	if (!t->serves)
		return;
	t->serves = false;
	st_node_unlisten(t->node);
	st_conns_close(t->node);
	cond_broadcast(&t->published);
	while (t->node->n_requests)
		cond_wait_hard(&t->node->idle);
}

void
st_rc_team_serve(struct st_request *r, const struct cl_recovery_get *m)
{
	struct st_rc_team *t = r->node->recovery;
	const uint64_t until = world_mono_us(r->node->world) + POLL_US;
	struct cl_recovery_round out = {
	    .process = t->processes[t->nodes->own - 1]};

	while (t->serves && t->rounds <= m->round &&
	       cond_wait(&t->published, until) == WAKE_EVENT)
		continue;
	out.rounds = t->rounds;
	if (m->round < t->rounds && t->rounds - m->round <= KEPT)
		out.summary = buf_view(&t->summaries[m->round % KEPT]);
	st_reply(r, CL_MSG_RECOVERY_ROUND, &out);
}

/* ---- asking the others ---- */

static struct err *
call(struct st_rc_team *t, struct arena *a, uint32_t at, uint32_t round,
    struct cl_recovery_round *out)
{
	const struct str addr = t->nodes->list[at].addr;
	struct st_reply_msg reply;

	TRY(st_peer_call(t->node, a, addr, CL_MSG_RECOVERY_GET,
	    &(struct cl_recovery_get){round},
	    world_mono_us(t->node->world) + CALL_US, &reply));
	if (reply.kind != CL_MSG_RECOVERY_ROUND)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "node %.*s sent a malformed reply", STR_FMT(addr));
	*out = *(const struct cl_recovery_round *)reply.msg;
	if (!t->processes[at])
		t->processes[at] = out->process;
	if (out->process != t->processes[at] || out->rounds > t->rounds + 1)
		return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "node %.*s takes part in another attempt at the recovery",
		    STR_FMT(addr));
	return NULL;
}

static bool
is_absent(const struct err *e)
{
	return err_is(e, ERRCODE_CONNECTION_FAILURE) ||
	       err_is(e, ERRCODE_CANNOT_CONNECT_NOW) ||
	       err_is(e, ERRCODE_QUERY_CANCELED);
}

/* Waits until the node has published the round. Silence is no failure: a node
 * does not answer while it closes its engine after the bulk load. */
static struct err *
await(struct st_rc_team *t, struct arena *a, uint32_t at, uint32_t round,
    struct str *summary)
{
	struct world *w = t->node->world;
	struct arena *scratch = arena_new(a, "round");
	struct cl_recovery_round reply = {0};
	uint64_t remind_us = 0;

	/* A node that waited before it published would block all others. */
	ASSERT(round + 1 == t->rounds && at + 1 != t->nodes->own);
	while (reply.rounds <= round) {
		const uint64_t until = world_mono_us(w) + CALL_US;
		struct err *e;

		arena_reset(scratch);
		e = call(t, scratch, at, round, &reply);
		if (!e)
			continue;
		if (!is_absent(e) ||
		    (t->processes[at] && world_mono_us(w) < until))
			return err_hint(
			    e, ST_RC_TEAM_HINT, t->directories[at].name);
		if (world_mono_us(w) >= remind_us) {
			LOG(w, LOG_INFO, "recover", "waiting",
			    "node=%s why=\"%s\"", t->directories[at].name,
			    e->message);
			remind_us = world_mono_us(w) + REMIND_US;
		}
		(void)fiber_sleep(w, world_mono_us(w) + RETRY_US);
	}
	*summary = arena_str(a, reply.summary);
	arena_free(scratch);
	return NULL;
}

static uint32_t
publish(struct st_rc_team *t, struct str summary)
{
	struct buf *b = &t->summaries[t->rounds % KEPT];

	buf_set(b, summary);
	cond_broadcast(&t->published);
	return t->rounds++;
}

struct err *
st_rc_team_round(
    struct st_rc_team *t, struct arena *a, struct str own, struct str **all)
{
	const uint32_t round = publish(t, own);

	/* The other nodes must be able to read this summary. */
	ASSERT(t->serves || t->nodes->n == 1);

	*all = NEW_N(a, struct str, t->nodes->n);
	for (uint32_t i = 0; i < t->nodes->n; i++)
		if (i + 1 == t->nodes->own)
			(*all)[i] = own;
		else
			TRY(await(t, a, i, round, &(*all)[i]));
	return NULL;
}

struct err *
st_rc_team_watch(struct st_rc_team *t, struct arena *a)
{
	struct arena *scratch;
	struct str summary;

	if (!t->serves || world_mono_us(t->node->world) < t->watch_us)
		return NULL;
	scratch = arena_new(a, "watch");
	for (uint32_t i = 0; i < t->nodes->n; i++)
		if (i + 1 != t->nodes->own)
			TRY(await(t, scratch, i, t->rounds - 1, &summary));
	arena_free(scratch);
	t->watch_us = world_mono_us(t->node->world) + WATCH_US;
	return NULL;
}

/* One more round, in which a process that has left counts as having come. */
void
st_rc_team_linger(struct st_rc_team *t)
{
	const uint32_t round = publish(t, STR_NONE);
	struct arena *a = arena_new(t->node->arena, "linger");
	struct str summary;

	for (uint32_t i = 0; i < t->nodes->n; i++)
		if (i + 1 != t->nodes->own)
			(void)await(t, a, i, round, &summary);
	arena_free(a);
}
