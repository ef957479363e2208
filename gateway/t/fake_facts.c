/* What a fake node says about itself, its groups and transactions. */
#include "cluster/key.h"
#include "cluster/report_limits.h"
#include "cluster/shape.h"
#include "gateway/t/fake_node.h"

static void *
member_info(const struct fake_node *n, struct arena *a)
{
	struct cl_member_info *out = NEW(a, struct cl_member_info);

	*out = (struct cl_member_info){
	    .serving = 1, .level = 1, .leading = n->member, .rows = 10};
	out->others = NEW_N(a, struct cl_member_seen, FAKE_NODES_MAX);
	for (uint32_t m = 1; m <= n->store->n_nodes; m++)
		if (m != n->member)
			out->others[out->n_others++] =
			    (struct cl_member_seen){.member = m,
				.heard_us = 1000u * n->member,
				.follows = 1,
				.lag = n->member * 100 + m,
				.lag_us = 2000000};
	return out;
}

/* The slots of the default placement that it leads, two per page. */
static void *
groups(
    const struct fake_node *n, struct arena *a, const struct cl_groups_get *m)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->store->catalog, CL_PLACEMENT_DEFAULT);
	struct cl_groups *out = NEW(a, struct cl_groups);
	uint32_t slot = m->placement == p->id ? m->slot : 0;

	out->groups = NEW_N(a, struct cl_group_info, 2);
	for (; slot < p->n_slots; slot++) {
		if (fake_leader(n->store, p->id, (uint16_t)slot,
			&p->slots[slot]) != n->member)
			continue;
		if (out->n_groups == 2) {
			out->more = 1;
			out->next_placement = p->id;
			out->next_slot = (uint16_t)slot;
			break;
		}
		out->groups[out->n_groups++] =
		    (struct cl_group_info){.placement = p->id,
			.slot = (uint16_t)slot,
			.epoch = p->slots[slot].epoch,
			.round = 7,
			.last = 20,
			.commit = 19,
			.applied = 18,
			.least = 9,
			.lag_us = 5000,
			.incomplete = 1};
	}
	return out;
}

/* One per page, by `slot`. */
static void *
txns(const struct fake_node *n, struct arena *a, const struct cl_txns_get *m)
{
	struct cl_txns *out = NEW(a, struct cl_txns);

	if (m->slot >= n->n_txns)
		return out;
	/* A short list tests paging. A long one must keep its groups whole. */
	out->n_txns = n->n_txns < CL_REPORT_ENTRIES ? 1 : n->n_txns;
	out->txns =
	    arena_dup(a, &n->txns[m->slot], out->n_txns * sizeof *n->txns);
	out->next_slot = (uint16_t)(m->slot + out->n_txns);
	out->more = out->next_slot < n->n_txns;
	return out;
}

uint16_t
fake_facts(const struct fake_node *n, struct arena *a, uint16_t kind,
    const void *msg, const void **answer)
{
	switch (kind) {
	case CL_MSG_MEMBER_GET:
		*answer = member_info(n, a);
		return CL_MSG_MEMBER_INFO;
	case CL_MSG_GROUPS_GET:
		*answer = groups(n, a, msg);
		return CL_MSG_GROUPS;
	case CL_MSG_TXNS_GET:
		*answer = txns(n, a, msg);
		return CL_MSG_TXNS;
	default:
		*answer = NULL;
		return 0;
	}
}

struct cl_proposed *
fake_change(struct fake_node *n, struct arena *a, const struct cl_change_row *m)
{
	const struct cl_placement *p =
	    cl_catalog_placement(n->store->catalog, m->placement);
	struct cl_proposed *out = NEW(a, struct cl_proposed);

	n->n_changes++;
	out->outcome = CL_FALSE;
	if (p && p->ranged &&
	    cl_group_of(cl_key_slot_of(m->key), p->n_slots) != m->slot)
		*out = (struct cl_proposed){
		    .outcome = CL_REFUSED, .reason = CL_REFUSE_LEFT};
	return out;
}
