/* Groups without a majority: who asks one again and again is told so, and does
 * not wait for the deadline. */
#include "cluster/catalog_link.h"
#include "gateway/worker/route.h"
#include "gateway/worker/stmt.h"
#include "gateway/worker/worker.h"

/* A node that is only started again is there sooner. */
#define AWAY_US 3000000u
/* Whether old or new owners vote in a group that moves only its own log says:
 * so many rounds in vain, which take about as long, say it too. */
#define MOVING_ROUNDS 45u

static bool
is_away(const struct gw_stmt *s, uint32_t member)
{
	struct gw_worker *w = s->worker;
	struct gw_peer *p =
	    gw_peers_member(w->peers, gw_catalog_now(w->catalog), member);

	return !p || gw_peer_away_us(p, s->begun_us) >= AWAY_US;
}

/* Are too many of these away? */
static bool
lacks_majority(struct gw_stmt *s, const uint32_t *members, uint32_t n,
    struct gw_away *away)
{
	away->n = 0;
	away->of = n;
	for (uint32_t i = 0; i < n; i++)
		if (is_away(s, members[i]))
			away->members[away->n++] = members[i];
	/* Any copy will do then. */
	return s->consistency == CL_ONE ? away->n == n : away->n * 2 >= n;
}

bool
gw_stmt_away(struct gw_stmt *s, const struct gw_route *to, uint32_t table,
    unsigned rounds)
{
	struct gw_away away = {.table = table, .placement = to->placement};
	const struct cl_placement *p = cl_catalog_placement(
	    gw_catalog_now(s->worker->catalog), to->placement);
	const struct cl_slot_map *slot = p ? &p->slots[to->slot] : NULL;
	uint32_t members[CL_COPIES_MAX];

	if (!slot || (slot->to && rounds < MOVING_ROUNDS))
		return false;
	if (!lacks_majority(s, members, cl_slot_from(slot, members), &away) &&
	    !lacks_majority(s, members, cl_slot_to(slot, members), &away))
		return false;
	s->away = away;
	return true;
}

/* The table that was asked for, or the only one that lies there. */
static const struct cl_table *
table_of(const struct cl_catalog *c, const struct gw_away *away)
{
	const struct cl_table *only = NULL;
	const struct cl_object *o;
	size_t at = 0;

	if (away->table)
		return cl_catalog_table(c, away->table);
	while (
	    (o = cl_linked(c, CL_LINK_PLACED_TABLES, away->placement, &at))) {
		if (o->u.table.placement != away->placement)
			continue;
		if (only)
			return NULL;
		only = &o->u.table;
	}
	return only;
}

struct err *
gw_stmt_away_error(struct gw_stmt *s, struct arena *a)
{
	const struct cl_catalog *c = gw_catalog_now(s->worker->catalog);
	const struct gw_away *away = &s->away;
	const struct cl_table *t = table_of(c, away);
	struct buf names;

	buf_init(&names, a);
	for (uint32_t i = 0; i < away->n; i++) {
		const struct cl_object *m =
		    cl_find(c, CL_MEMBER, away->members[i]);

		buf_printf(&names, "%s%.*s", i ? ", " : "",
		    STR_FMT(m ? m->u.member.alias : STR("?")));
	}
	return err_detail(
	    ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		"%s cannot be reached: %u of the %u nodes that store it %s "
		"down",
		t ? arena_printf(a, "table \"%.*s\"", STR_FMT(t->name))
		  : "the data",
		away->n, away->of, away->n == 1 ? "is" : "are"),
	    "Unreachable nodes: %s.", buf_cstr(&names));
}
