/* Shared by phase.c, which sends pages, and unit.c, which routes units. */
#ifndef GATEWAY_TASK_PHASE_INT_H
#define GATEWAY_TASK_PHASE_INT_H

#include "gateway/task/phase.h"
#include "gateway/worker/worker.h"

enum unit_kind { UNIT_NODE, UNIT_ANY_NODE, UNIT_GROUP, UNIT_ROWS };

struct unit {
	struct gw_unit shown;
	enum unit_kind kind;
	struct list link; /* in one list of the phase, until it ends */
	struct buf position;
	struct gw_aim aim;
	uint16_t group;

	/* For UNIT_GROUP only the placement. `start` rises when the unit is
	 * divided. */
	struct gw_raw_request rows;
	bool placed, ordered;
	struct cl_key_range keys; /* if ordered */
	uint16_t *ranges;         /* if not: ids of ranges of slots */
	uint32_t n_ranges;

	bool repeated;
	unsigned failures, timeouts; /* since its last page */
	uint64_t retry_us, give_up_us;
};

struct gw_phase {
	struct gw_task *task;
	struct gw_worker *worker;
	struct arena *arena;
	const struct gw_phase_def *def;
	uint64_t begun_us;
	struct list fresh;    /* units to route */
	struct list waiting;  /* units that pause until retry_us */
	struct map *nodes;    /* their queues, by member */
	struct map *shunned;  /* by member */
	struct list attempts; /* in flight */
	struct cond wake;
	uint32_t next_node; /* the last one that got a UNIT_ANY_NODE */
	bool confirmed;     /* the catalog, since the phase began */
};

enum unit_route {
	UNIT_ROUTED, /* to shown.member */
	UNIT_EMPTY,  /* it has nothing left to do */
	UNIT_UNKNOWN /* the catalog lacks its node or group */
};

bool gw_unit_skips(
    const struct gw_phase *p, const struct unit *u, uint16_t group);
/* Chooses the node to ask. Rows that this node does not serve become new units.
 * Does not yield. */
enum unit_route gw_unit_route(struct gw_phase *p, struct unit *u);
/* Encodes the SCAN of a unit of rows that has just been routed. */
struct str gw_unit_scan(
    const struct gw_phase *p, struct arena *a, const struct unit *u);
/* Divides a unit with several ranges of slots into one for each. Returns false
 * if it has only one. */
bool gw_unit_scatter(struct gw_phase *p, struct unit *u);
/* Note an error, with `gone` if the node did not answer; and a page or a
 * refusal. Both return whether the next attempt may follow without a pause. */
bool gw_unit_missed(struct gw_phase *p, struct unit *u, bool gone);
bool gw_unit_heard(
    struct gw_phase *p, struct unit *u, const struct cl_task_paged *page);

void gw_unit_save(const struct unit *u, struct buf *out);

#endif
