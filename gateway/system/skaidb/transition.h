/* How far the slots of a placement are on their way to other nodes, by what
 * their leaders say. */
#ifndef GATEWAY_SYSTEM_SKAIDB_TRANSITION_H
#define GATEWAY_SYSTEM_SKAIDB_TRANSITION_H

#include "gateway/system/skaidb/facts.h"

struct gw_transition {
	uint32_t slots, done; /* that have to change nodes; that have */
	uint32_t
	    minorities; /* slots of whose new owners no majority is complete */
	uint32_t missing;      /* copies */
	struct str incomplete; /* names of the nodes that lack some, by comma */
	struct str waits_for;  /* one of them that is down; empty: none is */
};

/* Texts live in `a`. Of a slot that nobody tells of, nothing has moved. */
struct gw_transition gw_transition_of(struct arena *a,
    const struct cl_catalog *c, const struct cl_placement *p,
    const struct gw_group_facts *groups);

/* For one group that has to change nodes; `f` may be NULL. */
bool gw_transition_is_done(
    const struct cl_slot_map *s, const struct gw_group_fact *f);

#endif
