/* Data changes that the INSTEAD OF triggers of a view carry out. */
#ifndef SQL_TRIGGER_INSTEAD_H
#define SQL_TRIGGER_INSTEAD_H

#include "sql/exec/exec_int.h"

/* As sql_change_node, for a change of which sql_change_is_instead holds. */
struct err *sql_instead_node(
    struct sql_exec *x, const struct sql_change *ch, struct sql_node **out);

#endif
