/* Memoization: the results of a subquery, by the packed outer values.
 *
 * There are two generations of at most work_mem each. The results of one batch
 * thus stay available while the next batch is prepared. */
#ifndef SQL_EXEC_BATCH_MEMO_H
#define SQL_EXEC_BATCH_MEMO_H

#include "sql/exec/exec_int.h"

struct sql_memo;

/* Returns a memo that lives as long as the run. */
struct sql_memo *sql_memo_new(struct sql_exec *home);
/* Returns the key for n outer values. */
struct str sql_memo_key(struct arena *a, const struct val *vals, uint32_t n);
/* Returns the result, which is valid until the next call, or NULL. */
const struct val *sql_memo_get(
    struct sql_memo *m, const struct sql_exec *x, struct str key);
/* Copies a result that run x has computed. With enable_memoize off, it keeps
 * only the results of trials. */
void sql_memo_put(
    struct sql_memo *m, const struct sql_exec *x, struct str key, struct val v);

#endif
