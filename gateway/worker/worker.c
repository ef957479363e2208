#include "gateway/worker/worker.h"

#include "base/metrics.h"
#include "base/stream.h"
#include "gateway/auth/auth.h"
#include "gateway/worker/peer_renewal.h"
#include "gateway/worker/stats.h"
#include "gateway/worker/view.h"

/* A pid is the worker's number times this, plus a part of its own. */
#define PIDS_PER_WORKER (0x80000000u / CL_RELAY_NUMBERS)

/* A worker always has room for this many handshakes. */
#define HANDSHAKES_KEPT 4u

#define WORKER_MAGIC 0x776f726bu
/* A source silent for longer: the worker is not ready. */
#define READY_AGE_US (30u * 1000000u)

void
gw_conf_without_shortcuts(struct gw_conf *c)
{
	c->fast = (struct gw_fast_paths){0};
	c->speculates = false;
	c->no_shortcuts = true;
}

void
gw_conf_defaults(struct gw_conf *c)
{
	*c = (struct gw_conf){
	    .statement_timeout_us = 30u * 1000000u,
	    .answer_us = 2u * 1000000u,
	    .row_size_max = 1u << 20,
	    .session_memory = 512u << 20,
	    .page_bytes = 256u << 10,
	    .insert_batch = 8u << 20,
	    .proposal_bytes = 1u << 20,
	    .transact_bytes = CL_BODY_MAX,
	    .staged_bytes = 4u << 20,
	    .fast = {true, true, true, true, true, true, false},
	    .prepare_latency_us = 500,
	    .speculates = true,
	    .read_points = 512,
	    .draws_max = 10000,
	    .reads_max = 100000,
	};
	gw_peer_conf_defaults(&c->peer);
}

struct gw_worker *
gw_worker_new(struct world *w, const struct gw_conf *conf,
    const struct gw_commands *commands, uint32_t index, uint32_t count)
{
	struct gw_worker *k = NEW(w->arena, struct gw_worker);

	ASSERT(count > 0 && index < count);
	/* A row, its condition and the rest of its proposal fit one frame. */
	ASSERT(
	    conf->row_size_max + conf->proposal_bytes + 4 * (size_t)CL_KEY_MAX <
	    CL_BODY_MAX);
	k->magic = WORKER_MAGIC;
	k->world = w;
	k->conf = conf;
	k->commands = commands;
	k->index = index;
	k->count = count;
	k->started_us = world_wall_us(w);
	list_init(&k->cancels);
	list_init(&k->unlocked_writers);
	list_init(&k->handshakes);
	k->auth = conf->auth ? conf->auth : gw_auth_new(w->arena);
	k->peers = gw_peers_new(w, &conf->peer, index + 1);
	k->leaders = gw_leaders_new(w->arena);
	gw_leaders_measure(k->leaders, k->peers);
	k->catalog = gw_catalog_start(k, conf->seeds);
	k->view = gw_view_new(w->arena);
	k->stats = gw_stats_new(w->arena);
	return k;
}

void
gw_worker_stop(struct gw_worker *w)
{
	w->stopping = true;
	if (w->services)
		w->stop_services(w->services);
	if (w->sequences)
		w->stop_sequences(w->sequences);
	if (w->analyzer)
		w->stop_analyzer(w->analyzer);
	gw_catalog_stop(w->catalog);
	gw_peers_close(w->peers);
}

bool
gw_worker_ready(const struct gw_worker *w)
{
	return !w->stopping && gw_catalog_version(w->catalog) > 0 &&
	       gw_catalog_age_us(w->catalog) < READY_AGE_US;
}

/* ---- sessions ---- */

void
gw_worker_joined(struct gw_worker *w)
{
	w->sessions++;
	metric_move(M_GW_SESSIONS, 1);
	metric_inc(M_GW_SESSIONS_TOTAL);
}

void
gw_worker_left(struct gw_worker *w)
{
	ASSERT(w->sessions > 0);
	w->sessions--;
	metric_move(M_GW_SESSIONS, -1);
	if (w->draining && !w->sessions && w->drained)
		w->drained(w);
}

static bool
too_many_handshakes(const struct gw_worker *w)
{
	const struct gw_auth_conf *c = gw_auth_conf(w->auth);

	return w->n_handshakes >= HANDSHAKES_KEPT &&
	       (w->n_handshakes > c->handshakes_max / w->count ||
		   w->sessions > c->sockets_max / w->count);
}

/* The oldest handshake makes room: an honest client finishes long before it
 * becomes the oldest. */
void
gw_handshake_begin(struct gw_worker *w, struct gw_handshake *h)
{
	if (too_many_handshakes(w)) {
		struct gw_handshake *oldest =
		    LIST_ENTRY(w->handshakes.next, struct gw_handshake, link);

		gw_handshake_end(w, oldest);
		oldest->evicted = true;
		fiber_cancel(oldest->fiber);
	}
	h->fiber = fiber_self();
	list_push(&w->handshakes, &h->link);
	w->n_handshakes++;
}

void
gw_handshake_end(struct gw_worker *w, struct gw_handshake *h)
{
	if (h->evicted)
		return;
	list_del(&h->link);
	w->n_handshakes--;
}

struct err *
gw_worker_admit(struct gw_worker *w, struct arena *a, uint64_t deadline_us)
{
	if (w->stopping)
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the database system is shutting down");
	if (w->sessions >= PIDS_PER_WORKER / w->count)
		return ERR(a, ERRCODE_TOO_MANY_CONNECTIONS,
		    "sorry, too many clients already");
	if (gw_catalog_wait(w->catalog, 1, deadline_us))
		return NULL;
	return err_detail(ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
			      "the database system is starting up"),
	    "The gateway has not reached a node of its cluster yet.");
}

bool
gw_worker_stopping(const struct gw_worker *w)
{
	return w->stopping;
}

static const struct cl_cluster_key *
current_key(const struct gw_worker *w)
{
	return cl_keyring_keys(gw_peers_keyring(w->peers))->current;
}

struct str
gw_worker_mock_secret(const struct gw_worker *w)
{
	const struct cl_cluster *cluster =
	    cl_catalog_cluster(gw_catalog_now(w->catalog));

	return cluster && cluster->mock_secret.len
		   ? cluster->mock_secret
		   : str_c(current_key(w)->salt_secret);
}

struct str
gw_worker_log_secret(const struct gw_worker *w)
{
	return str_c(current_key(w)->log_secret);
}

/* The stored catalog may have only a part of a published transaction. */
const struct cl_catalog *
gw_worker_catalog(const struct gw_worker *w)
{
	return gw_view_now(w->view, w);
}

/* ---- cancel requests ---- */

struct gw_cancel {
	struct list link;
	struct arena *arena;
	struct fiber *fiber;
	uint32_t pid, secret;
	bool idle;
};

static struct gw_cancel *
cancel_find(struct gw_worker *w, uint32_t pid)
{
	LIST_FOREACH(n, &w->cancels)
	{
		struct gw_cancel *c = LIST_ENTRY(n, struct gw_cancel, link);

		if (c->pid == pid)
			return c;
	}
	return NULL;
}

struct gw_cancel *
gw_cancel_add(
    struct gw_worker *w, struct fiber *f, uint32_t *pid, uint32_t *secret)
{
	struct arena *a = arena_new(w->world->arena, "cancel");
	struct gw_cancel *c = NEW(a, struct gw_cancel);

	c->arena = a;
	c->fiber = f;
	/* Positive as an int32, since clients print it. Its remainder names the
	 * worker within this gateway. */
	do {
		uint32_t own = w->n_pids++ % PIDS_PER_WORKER;

		c->pid = w->number * PIDS_PER_WORKER + own;
	} while (
	    !c->pid || c->pid % w->count != w->index || cancel_find(w, c->pid));
	world_random(w->world, &c->secret, sizeof c->secret);
	list_push(&w->cancels, &c->link);
	*pid = c->pid;
	*secret = c->secret;
	return c;
}

void
gw_cancel_remove(struct gw_worker *w, struct gw_cancel *c)
{
	(void)w;
	list_del(&c->link);
	arena_free(c->arena);
}

void
gw_cancel_idle(struct gw_cancel *c, bool idle)
{
	c->idle = idle;
}

void
gw_cancel_here(struct gw_worker *w, uint32_t pid, uint32_t secret)
{
	struct gw_cancel *c = cancel_find(w, pid);

	if (!c && w->services && pid / PIDS_PER_WORKER != w->number)
		w->cancel_elsewhere(w->services, pid, secret);
	if (!c || c->secret != secret)
		return;
	metric_inc(M_GW_CANCELS);
	fiber_cancel(c->fiber);
}

void
gw_cancel_request(struct gw_worker *w, uint32_t pid, uint32_t secret)
{
	if (pid % w->count == w->index)
		gw_cancel_here(w, pid, secret);
	else if (w->forward_cancel)
		w->forward_cancel(w, pid, secret);
}

/* ---- stopping ---- */

static void
cancel_some(struct gw_worker *w, bool busy_too)
{
	LIST_FOREACH(n, &w->cancels)
	{
		struct gw_cancel *c = LIST_ENTRY(n, struct gw_cancel, link);

		if (busy_too || c->idle)
			fiber_cancel(c->fiber);
	}
	/* Only a stop waits for the last connection. */
	if (!busy_too && !w->drained)
		return;
	LIST_FOREACH(n, &w->handshakes)
	{
		fiber_cancel(LIST_ENTRY(n, struct gw_handshake, link)->fiber);
	}
}

void
gw_worker_drain(struct gw_worker *w, bool on)
{
	w->draining = on;
	if (!on)
		return;
	cancel_some(w, false);
	if (!w->sessions && w->drained)
		w->drained(w);
}

void
gw_worker_cancel_all(struct gw_worker *w)
{
	w->stopping = true;
	cancel_some(w, true);
}
