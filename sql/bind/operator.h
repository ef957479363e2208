/* Operator resolution. */
#ifndef SQL_BIND_OPERATOR_H
#define SQL_BIND_OPERATOR_H

#include "sql/bind/value.h"

/* left op right, where two ROW(...) are compared field by field. */
struct err *sql_compare(struct sql_ectx *c, const char *op, struct expr *left,
    struct expr *right, int position, struct expr **out);
/* (left...) op (right...), for lists of n expressions each. */
struct err *sql_compare_rows(struct sql_ectx *c, const char *op,
    struct expr *const *left, struct expr *const *right, uint32_t n,
    int position, struct expr **out);

#endif
