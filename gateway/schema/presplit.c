#include "gateway/schema/presplit.h"

#include "cluster/backup/layout.h"
#include "cluster/carriers.h"
#include "cluster/transfer.h"
#include "cluster/zones.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/worker/worker.h"

#define BOUNDS 12u

/* Tests mostly count from 0 or 1, so a table of any size gets several shards.
 */
static const int64_t numbers[BOUNDS] = {
    2, 3, 5, 10, 30, 100, 300, 1000, 3000, 10000, 30000, 100000};
static const char letters[BOUNDS + 1] = "258Mbcegkosw";

/* Any bytes are a valid bound. A key of another type may fill only one shard.
 */
static struct str
bound(struct arena *a, uint32_t type, uint32_t i)
{
	struct buf b;

	buf_init(&b, a);
	if (type == EX_TEXT || type == EX_VARCHAR || type == EX_BYTEA ||
	    type == EX_UUID)
		cl_key_bytes(
		    &b, CL_TAG_NONE, CL_KEY_ASC, str_of(&letters[i], 1));
	else
		cl_key_int(&b, CL_TAG_NONE, CL_KEY_ASC, numbers[i]);
	return buf_view(&b);
}

/* Transactions are to span groups on a single node too. */
static bool
add_groups_on_one_node(struct gw_change *ch, struct cl_placement *p)
{
	struct cl_slot_map *slots;

	if (p->n_slotless || cl_placement_nodes(ch->catalog, p) != 1 ||
	    cl_slotless_room(p) < 4)
		return false;
	slots = cl_slotless_add(ch->own, p, 2);
	for (uint32_t i = p->n_slots - 2; i < p->n_slots; i++)
		slots[i].members[slots[i].n++] = slots[0].members[0];
	return true;
}

/* Returns the placement with a home group for each node, or NULL while its
 * groups are changing. */
static const struct cl_placement *
with_homes(struct gw_change *ch, uint32_t id)
{
	const struct cl_object *now = cl_ddl_find(ch->ddl, CL_PLACEMENT, id);
	struct cl_object *o;

	if (!now || now->u.placement.superseded ||
	    !cl_transfer_may_begin(ch->catalog, &now->u.placement))
		return NULL;
	o = arena_dup(ch->own, now, sizeof *now);
	if (cl_layout_home_for_each_node(
		ch->own, ch->catalog, &o->u.placement) ||
	    add_groups_on_one_node(ch, &o->u.placement))
		cl_carriers_put(ch->own, ch->ddl, o);
	cl_ddl_require(ch->ddl, CL_PLACEMENT, id);
	return &o->u.placement;
}

void
gw_presplit_table(struct gw_change *ch, const struct cl_table *t)
{
	struct cl_object o = {.kind = CL_SHARDS, .id = t->id};
	const struct cl_placement *p;
	struct cl_shard *list;
	const uint16_t *homes;
	uint32_t n, type, first;

	if (!ch->stmt->worker->conf->presplits || !t->id || !t->ordered ||
	    t->partitioning.strategy || !(p = with_homes(ch, t->placement)))
		return;
	homes = cl_layout_homes(ch->own, p, (struct cl_down){NULL, 0}, &n);
	type = cl_table_column_id(t, t->pkey[0])->type;
	/* Equal keys share a group, or the balancer would move related tables.
	 * The rows of a table without a key are all in its last shard. */
	first = cl_table_has_key(t) ? 1 : t->id % 101;
	list = NEW_N(ch->own, struct cl_shard, BOUNDS + 1);
	for (uint32_t i = 0; i <= BOUNDS; i++) {
		uint16_t group = homes[(first + i) % n];

		list[i] = (struct cl_shard){
		    i ? bound(ch->own, type, i - 1) : STR_NONE, group, group,
		    group, true};
	}
	o.u.shards = (struct cl_shards){
	    .placement = t->placement, .n = BOUNDS + 1, .list = list};
	cl_ddl_create(ch->ddl, &o);
}

void
gw_presplit_index(
    struct gw_change *ch, const struct cl_table *t, const struct cl_index *x)
{
	if (ch->stmt->worker->conf->presplits && cl_index_has_entries(x))
		gw_presplit_table(ch, cl_index_entries(ch->own, t, x));
}
