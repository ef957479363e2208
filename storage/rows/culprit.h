/* Names the table or index of a fault in a metric, for the alert rules. */
#ifndef STORAGE_ROWS_CULPRIT_H
#define STORAGE_ROWS_CULPRIT_H

#include "base/metrics.h"
#include "base/world.h"
#include "cluster/catalog.h"

/* `name` is that of `t` or of one of its indexes. `t` is NULL if the table has
 * been dropped. */
static inline void
st_culprit_note(struct world *w, enum metric m, const struct cl_catalog *c,
    const struct cl_table *t, struct str name)
{
	const struct cl_object *db =
	    t ? cl_find(c, CL_DATABASE, t->database) : NULL;
	const struct cl_object *schema =
	    t ? cl_find(c, CL_SCHEMA, t->schema) : NULL;

	metric_note_object(m, world_wall_us(w),
	    db ? db->u.database.name : STR_NONE,
	    schema ? schema->u.schema.name : STR_NONE, name);
}

#endif
