/* The columns whose old values an UPDATE does not look at. Their large values
 * need not be fetched (sql_read.carried). */
#ifndef SQL_BIND_MODIFY_CARRIED_H
#define SQL_BIND_MODIFY_CARRIED_H

#include "sql/bind/change.h"

/* Returns their ids, in `a`. */
const uint32_t *sql_carried_columns(struct arena *a, const struct sql_env *env,
    const struct sql_change *ch, uint32_t *n);

/* Whether an index looks at one of the columns that SET changes. */
bool sql_index_is_set(
    const struct cl_index *index, const struct sql_change *ch);
/* Sets keeps_references and keeps_indexes in p->plan. */
void sql_note_kept_columns(const struct cl_catalog *c, struct sql_prepared *p);

#endif
