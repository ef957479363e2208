/* Placeholders for stored SQL that no longer binds.
 *
 * Any write can change the type of an open table's column, and so invalidate a
 * view, a policy or a function. Such an object is
 * printed as SQL that has the same result types and fails when it runs, as the
 * object does. A literal in that SQL preserves the original text. */
#ifndef SQL_PRINT_PRINT_INVALID_H
#define SQL_PRINT_PRINT_INVALID_H

#include "sql/print/print.h"

/* Whether an open table can be the cause of e, the result of binding v. */
bool sql_view_is_invalid(
    const struct sql_print *how, const struct cl_view *v, const struct err *e);

/* Each takes the result `e` of printing the object. If an open table can be the
 * cause of that error, it sends a warning, sets *out and returns NULL.
 * Otherwise it returns e. Without env->notice, the warning is an error. */
struct err *sql_print_invalid_view(const struct sql_print *how,
    const struct cl_view *v, struct err *e, struct str *out);
struct err *sql_print_invalid_policy(const struct sql_print *how,
    const struct cl_table *t, const struct cl_stored_sql *condition,
    struct err *e, struct str *out);
struct err *sql_print_invalid_body(const struct sql_print *how,
    const struct cl_routine *f, struct err *e, struct str *out);

#endif
