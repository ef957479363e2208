/* Recognizes conditions that only ask whether another one is true or false. */
#ifndef SQL_REWRITE_TRUTH_TEST_H
#define SQL_REWRITE_TRUTH_TEST_H

#include "expr/expr.h"

/* Returns the operand c if e is true exactly where c has the value *wanted, as
 * in NOT c, c IS TRUE, c = false or CASE WHEN c THEN 1 ELSE 0 END = 1. Returns
 * NULL for any other condition. */
struct expr *sql_truth_test(const struct expr *e, bool *wanted);

#endif
