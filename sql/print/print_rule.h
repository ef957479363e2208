/* Rewrite rules as SQL text. */
#ifndef SQL_PRINT_PRINT_RULE_H
#define SQL_PRINT_PRINT_RULE_H

#include "sql/bind/stored_rule.h"
#include "sql/print/print.h"

/* The CREATE RULE statement, or only its condition. The actions are changes,
 * which a later layer binds, so the caller passes sql_bind_stored_rule. */
struct err *sql_print_rule(const struct sql_print *p, const struct cl_rule *r,
    sql_rule_binder *bind, bool only_condition, struct str *out);

#endif
