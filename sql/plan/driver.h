/* The driving relation of a join: the first one, whose order the joins above it
 * keep, so that LIMIT can stop them early. */
#ifndef SQL_PLAN_DRIVER_H
#define SQL_PLAN_DRIVER_H

#include "sql/plan/path.h"

struct sql_driver {
	const struct sql_path *path; /* NULL: the joins keep no order */
	struct sql_plan_node *node;  /* made already */
};

/* ---- plan.c ---- */
/* The steps of sql_plan_from before and after the choice of a path. */
void sql_begin_from(struct sql_exec *x, const struct sql_query *q,
    struct sql_planning *p, struct sql_part *part);
struct err *sql_build_from(const struct sql_planning *p,
    const struct sql_part *part, const struct sql_path *path,
    struct sql_driver driver, struct sql_plan_node **out);

#endif
