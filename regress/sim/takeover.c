#include "regress/sim/takeover.h"

#include <inttypes.h>

#include "cluster/msg.h"
#include "regress/sim/net_sim.h"

#define SECOND 1000000u
#define MS     1000u

/* Steps of transactions are drawn only where there are some, or they would be
 * waited for for ever; of those in stages, where gateways send them so. */
enum domain { GROUPS, TRANSACTIONS, STAGES };

/* A frame of that kind, sent by a node, or by a gateway; of a member's only the
 * first after it asked for votes, if so. */
struct step {
	enum domain domain;
	uint16_t kind;
	bool of_candidate;
	const char *name;
};

static const struct step steps[] = {
    {GROUPS, CL_MSG_VOTE, false, "asks for a vote"},
    {GROUPS, CL_MSG_VOTED, false, "answers a candidate"},
    {GROUPS, CL_MSG_APPEND, true, "begins its term"},
    {GROUPS, CL_MSG_APPEND, true, "begins its term"},
    {GROUPS, CL_MSG_APPEND, false, "appends"},
    {GROUPS, CL_MSG_APPENDED, false, "acknowledges"},
    {GROUPS, CL_MSG_BEAT, false, "beats"},
    {GROUPS, CL_MSG_BEATEN, false, "grants"},
    {GROUPS, CL_MSG_PROPOSED, false, "answers a proposal"},
    {GROUPS, CL_MSG_ROWS, false, "answers a read"},
    {GROUPS, CL_MSG_CATALOG, false, "tells the catalog"},
    {GROUPS, CL_MSG_RESYNC_GET, false, "asks for a page"},
    {GROUPS, CL_MSG_RESYNC_PAGE, false, "sends a page"},
    {TRANSACTIONS, CL_MSG_PREPARE, false, "asks to prepare"},
    {TRANSACTIONS, CL_MSG_PROPOSED, false, "answers that it has prepared"},
    {TRANSACTIONS, CL_MSG_BATCH, false, "asks several groups at once"},
    {TRANSACTIONS, CL_MSG_RESOLVE, false, "tells an outcome"},
    {TRANSACTIONS, CL_MSG_RESOLVED, false, "has resolved"},
    {TRANSACTIONS, CL_MSG_RESOLVE_ALL, false, "reports commits"},
    {TRANSACTIONS, CL_MSG_RESOLVED_ALL, false, "confirms commits"},
    {TRANSACTIONS, CL_MSG_OUTCOME_GET, false, "asks for an outcome"},
    {TRANSACTIONS, CL_MSG_OUTCOME, false, "answers what was decided"},
    {TRANSACTIONS, CL_MSG_APPEND, false, "appends"},
    {TRANSACTIONS, CL_MSG_APPENDED, false, "acknowledges"},
    {STAGES, CL_MSG_TXN_OPEN, false, "begins a transaction"},
    {STAGES, CL_MSG_TXN_OPENED, false, "opens a transaction"},
    {STAGES, CL_MSG_PREPARE, false, "prepares a part"},
    {STAGES, CL_MSG_PREPARE, false, "prepares a part"},
    {STAGES, CL_MSG_TXN_COMMIT, false, "commits"},
    {STAGES, CL_MSG_TXN_ABORT, false, "gives up"},
};

#define N_STEPS (sizeof steps / sizeof *steps)

struct takeover {
	struct fleet *fleet;
	struct sim *sim;
	struct rng *rng;
	uint64_t *strikes;
	uint64_t struck[N_STEPS];
	uint64_t killed[N_STEPS]; /* of these, who took the step and died */
	const struct step *step;  /* NULL: not armed */
	const struct sim_host *candidate;
};

/* ---- what happens to the victim ---- */

/* Bits: which way nothing passes, and for which gateways, too. */
#define OUT        1u
#define IN         2u
#define GATEWAY(i) (4u << (i))

struct mend {
	struct takeover *takeover;
	struct sim_host *host;
	unsigned how;
};

static void
cut_pair(struct sim_host *h, struct sim_host *o, unsigned how, bool on)
{
	if (o == h)
		return;
	if (how & OUT)
		sim_net_block(h, o, on);
	if (how & IN)
		sim_net_block(o, h, on);
}

static void
cut(const struct mend *m, bool on)
{
	const struct fleet *f = m->takeover->fleet;

	for (uint32_t i = 0; i < f->conf.nodes; i++)
		cut_pair(m->host, f->nodes[i].host, m->how, on);
	for (uint32_t i = 0; i < f->conf.gateways; i++)
		if (m->how & GATEWAY(i))
			cut_pair(m->host, f->gateways[i].host, m->how, on);
}

static void
mend_ev(void *arg)
{
	cut(arg, false);
}

/* From all nodes, and from some of the gateways: others may go on asking it. */
static void
cut_off(struct takeover *t, struct sim_host *h, unsigned ways)
{
	struct mend *m = NEW(sim_arena(t->sim), struct mend);
	unsigned gateways =
	    (unsigned)rng_below(t->rng, GATEWAY(SIM_GATEWAYS_MAX) / GATEWAY(0));

	*m = (struct mend){t, h, ways | gateways * GATEWAY(0)};
	cut(m, true);
	sim_at(
	    t->sim, sim_now(t->sim) + rng_exp(t->rng, 2 * SECOND), mend_ev, m);
}

/* *killed counts its death, if given. */
static void
strike(struct takeover *t, struct fleet_node *n, uint64_t *killed)
{
	uint64_t down = 20 * MS + rng_exp(t->rng, SECOND);
	uint64_t how = rng_below(t->rng, 8);

	switch (how) {
	case 0:
	case 1:
	case 2:
	case 3:
		if (killed && sim_host_up(n->host))
			(*killed)++;
		fleet_crash_node(n, how & 1, down);
		break;
	case 4:
		cut_off(t, n->host, OUT | IN);
		break;
	case 5:
		cut_off(t, n->host, OUT);
		break;
	case 6:
		cut_off(t, n->host, IN);
		break;
	default:
		sim_pause(n->host, sim_now(t->sim) + rng_between(t->rng,
							 500 * MS, 5 * SECOND));
		break;
	}
}

/* A moment later: what it was about to do next may be done. */
struct blow {
	struct takeover *takeover;
	struct fleet_node *node;
	uint64_t *killed;
};

static void
blow_ev(void *arg)
{
	struct blow *b = arg;

	strike(b->takeover, b->node, b->killed);
}

static void
strike_later(struct takeover *t, struct fleet_node *n, uint64_t *killed)
{
	struct blow *b = NEW(sim_arena(t->sim), struct blow);

	*b = (struct blow){t, n, killed};
	sim_at(t->sim, sim_now(t->sim) + rng_below(t->rng, 3 * MS), blow_ev, b);
}

struct end {
	struct fleet_gateway *gateway;
	uint64_t down;
	uint64_t *killed;
};

static void
end_gateway_ev(void *arg)
{
	struct end *e = arg;

	*e->killed += sim_host_up(e->gateway->host);
	fleet_crash_gateway(e->gateway, false, e->down);
}

/* It goes, at once or a moment later: nobody else knows of what it began. */
static void
strike_gateway(struct takeover *t, struct fleet_gateway *g, uint64_t *killed)
{
	struct end *e = NEW(sim_arena(t->sim), struct end);
	uint64_t later = rng_below(t->rng, 2) ? rng_below(t->rng, 3 * MS) : 0;

	*e = (struct end){g, 20 * MS + rng_exp(t->rng, SECOND), killed};
	sim_at(t->sim, sim_now(t->sim) + later, end_gateway_ev, e);
}

/* ---- the watch ---- */

static struct fleet_gateway *
gateway_at(struct takeover *t, const struct sim_host *h)
{
	for (uint32_t i = 0; i < t->fleet->conf.gateways; i++)
		if (t->fleet->gateways[i].host == h)
			return &t->fleet->gateways[i];
	return NULL;
}

static struct fleet_node *
node_at(struct takeover *t, const struct sim_host *h)
{
	for (uint32_t i = 0; i < t->fleet->conf.nodes; i++)
		if (t->fleet->nodes[i].host == h)
			return &t->fleet->nodes[i];
	return NULL;
}

static bool
is_taken(struct takeover *t, const struct sim_host *from, struct str frame)
{
	struct cur c = cur_of(frame);
	uint16_t kind;

	(void)cur_le32(&c);
	kind = cur_le16(&c);
	if (t->step->of_candidate && kind == CL_MSG_VOTE)
		t->candidate = from;
	return kind == t->step->kind &&
	       (!t->step->of_candidate || t->candidate == from);
}

static void
tap_ev(void *arg, struct sim_host *from, struct sim_host *to, struct str frame)
{
	struct takeover *t = arg;
	struct fleet_node *n = node_at(t, from), *other = node_at(t, to);
	uint64_t *killed;

	if (!t->step || (!n && !gateway_at(t, from)) ||
	    !is_taken(t, from, frame))
		return;
	sim_trace(
	    t->sim, sim_host_name(from), "takeover: it %s", t->step->name);
	(*t->strikes)++;
	t->struck[t->step - steps]++;
	killed = &t->killed[t->step - steps];
	t->step = NULL;
	t->candidate = NULL;
	if (!n) {
		/* Or whom it asks. */
		if (other && rng_below(t->rng, 2))
			strike_later(t, other, NULL);
		else
			strike_gateway(t, gateway_at(t, from), killed);
		return;
	}
	if (other && rng_below(t->rng, 4) == 0)
		strike_later(t, other, NULL);
	else if (rng_below(t->rng, 2))
		strike_later(t, n, killed);
	else
		strike(t, n, killed);
}

static const struct step *
draw_step(struct rng *rng, enum domain domain)
{
	uint64_t n = 0;

	for (size_t i = 0; i < N_STEPS; i++)
		n += steps[i].domain == domain;
	n = rng_below(rng, n);
	for (size_t i = 0;; i++)
		if (steps[i].domain == domain && n-- == 0)
			return &steps[i];
}

void
takeover_arm(struct takeover *t)
{
	enum domain domain = GROUPS;

	t->candidate = NULL;
	if (t->fleet->conf.staged && rng_below(t->rng, 2))
		domain = STAGES;
	else if (t->fleet->conf.transactions && rng_below(t->rng, 3))
		domain = TRANSACTIONS;
	t->step = draw_step(t->rng, domain);
}

void
takeover_disarm(struct takeover *t)
{
	t->step = NULL;
}

static void
print_counts(FILE *f, const char *what, const uint64_t *counts)
{
	fprintf(f, "%s:", what);
	for (size_t i = 0; i < N_STEPS; i++)
		fprintf(f, "%s %s=%" PRIu64, i ? "," : "", steps[i].name,
		    counts[i]);
	fprintf(f, "\n");
}

void
takeover_print(const struct takeover *t, FILE *f)
{
	print_counts(f, "struck", t->struck);
	print_counts(f, "killed", t->killed);
}

struct takeover *
takeover_new(struct fleet *f, struct rng *rng, uint64_t *strikes)
{
	struct takeover *t = NEW(sim_arena(f->sim), struct takeover);

	*t = (struct takeover){
	    .fleet = f, .sim = f->sim, .rng = rng, .strikes = strikes};
	sim_net_tap(f->sim, tap_ev, t);
	return t;
}
