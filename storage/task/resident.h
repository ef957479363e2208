/* Resident units: long work that a node directs by itself, because it must
 * outlast any gateway (doc/internals/tasks.md#resident-units).
 *
 * A unit has a kind and an id. Each kind has one fiber, and so at most one page
 * in flight. Its units take turns, and the fiber calls all functions of the
 * kind. */
#ifndef STORAGE_TASK_RESIDENT_H
#define STORAGE_TASK_RESIDENT_H

#include "storage/task/page.h"

/* A turn begins no further page after this time. */
#define ST_TURN_US 50000u
/* A unit whose page has returned an error has its next one after this time. If
 * the error is 53100, so have all units of the kind. */
#define ST_RETRY_US 100000u

struct st_resident {
	uint32_t id;
	struct arena *arena; /* freed when the unit ends */
	void *state;         /* for the kind; NULL at first */
	/* A page may set this to delay the next one, whatever wakes the unit.
	 */
	uint64_t not_before_us;
	/* With ST_UNIT_IDLE, `plan` may set this to be woken at that time. */
	uint64_t wake_us;
};

enum st_unit_plan {
	ST_UNIT_PAGE, /* it has a page to run */
	ST_UNIT_IDLE, /* it has none until it is woken */
	ST_UNIT_ENDED /* its work is done or gone */
};

struct st_resident_def {
	const char *name; /* of the fiber */
	/* Adds the units that should exist. It runs between turns, at the start
	 * and after st_residents_wake, and may yield but not wait. May be NULL.
	 */
	void (*survey)(struct st_node *n);
	/* Prepares the next page of p->unit, and sets p->urgent and p->arg for
	 * it. It may wait briefly. No pause precedes it, so an idle unit costs
	 * other long work nothing. A pause may follow it. */
	enum st_unit_plan (*plan)(struct st_task_page *p);
};

/* Precedes all other calls for this kind, which must have a `resident`. */
void st_residents_init(struct st_node *n, const struct st_page_kind *kind);
/* Starts the kind's fiber, which ends when it is woken at a stopping node. */
void st_residents_start(struct st_node *n, enum st_resident_kind kind);
/* Something has changed that may give the kind work. Schedules its survey, and
 * wakes its idle units. The call takes constant time. */
void st_residents_wake(struct st_node *n, enum st_resident_kind kind);

/* Creates the unit if it does not exist, and wakes it. A unit that is woken
 * during its turn neither ends nor becomes idle before another `plan`.
 *
 * `awaited` says that a statement waits for it. Each such unit has a turn
 * between any two turns of the other units. The result is valid until the
 * caller waits. */
struct st_resident *st_resident_add(
    struct st_node *n, enum st_resident_kind kind, uint32_t id, bool awaited);

/* The unit's progress in a Raft group, for its pages to update. It is counted
 * in half rows, because a sorted row is first read and later written. */
uint64_t *st_resident_progress(struct st_resident *u, uint16_t group);
/* That progress in rows; 0 if there is no such unit. */
uint64_t st_resident_rows(
    struct st_node *n, enum st_resident_kind kind, uint32_t id, uint16_t group);

#endif
