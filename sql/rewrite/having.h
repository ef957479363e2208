/* Moves conditions on the grouping keys from HAVING to WHERE. */
#ifndef SQL_REWRITE_HAVING_H
#define SQL_REWRITE_HAVING_H

#include "sql/bind/bind_int.h"

void sql_move_having(struct arena *a, struct sql_query *q);

#endif
