/* Measures a run for EXPLAIN ANALYZE: the time, requests, waits and rows of
 * each node (struct sql_actual), and the calls of triggers. Other runs have no
 * meter.
 *
 * When storage nodes run a program, the scan returns the program's results, and
 * the rows of the plan's scan and join never reach the gateway. The scan then
 * notes their numbers in `program`. These travel up with the pull, and each
 * node adds the number that its sql_program_role names. */
#ifndef SQL_EXEC_METER_H
#define SQL_EXEC_METER_H

#include "sql/exec/exec_int.h"

struct sql_program_rows {
	uint64_t absorbed, joined; /* as in struct sql_unreturned */
	bool computed; /* the row of this pull is a result of the program */
};

struct sql_trigger_use {
	const char *name, *relation;
	uint64_t calls, us;
	struct sql_trigger_use *next; /* in the order of the first calls */
};

struct sql_meter {
	struct arena *arena;
	bool timing;
	uint32_t depth;       /* of the pulls in progress */
	uint64_t executed_us; /* in the outermost pulls */
	struct sql_program_rows program;
	struct sql_trigger_use *triggers, **last_trigger;
	struct map *trigger_index; /* by id */
};

/* Gives the outermost run a meter. */
void sql_meter_attach(struct sql_exec *x);
/* Returns the monotonic time; 0 if the run has no clock. */
uint64_t sql_meter_now_us(const struct sql_exec *x);
/* Returns the running totals of the run. Its times are 0 without `timing`, and
 * all of it without a meter. */
struct sql_spent sql_meter_read(const struct sql_exec *x);
/* Adds to the node what was spent since that reading, for work that it has done
 * without being pulled. The first call begins a loop. */
void sql_meter_charge(struct sql_node *n, const struct sql_spent *since);
/* Calls n->next, and measures that. */
struct err *sql_meter_pull(struct sql_node *n, struct val **row);
/* Makes the node's next pull begin another loop. */
void sql_meter_restart(struct sql_node *n);
void sql_actual_add(struct sql_actual *to, const struct sql_actual *more);

/* Counts calls of a trigger, and the time since sql_meter_read returned
 * since_us. Does nothing without a meter. */
void sql_meter_trigger(const struct sql_exec *x, const struct cl_trigger *t,
    const struct cl_table *table, uint64_t calls, uint64_t since_us);

#endif
