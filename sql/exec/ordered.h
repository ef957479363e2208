/* Executor nodes that use an order of their input, so that a reader that stops
 * early does not pay for the remaining rows. A *run* is a sequence of adjacent
 * rows that agree in the presorted keys. */
#ifndef SQL_EXEC_ORDERED_H
#define SQL_EXEC_ORDERED_H

#include "expr/pushdown/program.h"
#include "sql/exec/exec_int.h"

/* ---- exec_sort.c ---- */
/* Makes a sort node sort one run at a time. Its input is sorted by the first n
 * keys. */
void sql_sort_presorted(struct sql_node *sort, uint32_t n);
/* Lets a sort node discard all but the first `rows` rows of each value of its
 * first n keys. */
void sql_sort_per_group(
    struct sql_node *sort, uint32_t n, uint64_t rows, enum ex_ties ties);
/* Returns the first `rows` rows of each run. */
struct sql_node *sql_run_limit_node(struct sql_exec *x, struct sql_node *child,
    const struct sql_sort_key *keys, uint32_t n, uint64_t rows);

/* ---- exec_agg.c ---- */
/* As sql_agg_node, one run at a time. The n folded keys are over the base row,
 * and have one value in each group. `complete`: each run is one group. */
struct sql_node *sql_agg_runs_node(struct sql_exec *x,
    const struct sql_query *q, struct sql_node *child, struct expr **keys,
    uint32_t n, bool complete);

/* ---- exec_window.c ---- */
#define SQL_WHOLE_PARTITION UINT64_MAX
/* Returns how many rows after the current one, apart from its peers, the calls
 * over a window may read. */
uint64_t sql_window_reach(
    struct sql_exec *x, const struct sql_windows *all, uint32_t window);
/* Makes a window node read its input no further ahead than that. */
void sql_window_read_lazily(struct sql_node *window, uint64_t reach);

/* ---- sorted_inputs.c ---- */
/* Merges n children that are sorted by the keys. Of equal rows, those of the
 * earlier child come first. */
struct sql_node *sql_merge_sorted_node(struct sql_exec *x,
    struct sql_node *const *children, uint32_t n,
    const struct sql_sort_key *keys, uint32_t n_keys);
/* Returns the rows of `all`, but takes the first ones from `first`, which is
 * cheaper. That node returns the first `count` rows of `all` and their ties. */
struct sql_node *sql_staged_node(
    struct sql_node *first, struct sql_node *all, uint64_t count);
/* Copies the first n values of each row to these positions of the base row. */
struct sql_node *sql_scatter_node(struct sql_node *child,
    const uint32_t *positions, uint32_t n, struct val *flat);

/* ---- late_fetch.c ---- */
/* Returns n folded expressions over each row of a scan, then its primary key.
 */
struct sql_node *sql_keyed_node(
    struct sql_node *scan, uint32_t width, struct expr **es, uint32_t n);
/* Reads the row of table r whose key is in column `key_at` of each child row.
 */
struct sql_node *sql_late_fetch_node(struct sql_node *child, uint32_t key_at,
    const struct sql_rel *r, struct val *flat);

/* ---- exec_scan.c ---- */
/* Returns the key whose ranges the source reads and filters alone, or NULL. */
const struct sql_key *sql_scan_plain_key(const struct sql_node *scan);
/* Enlarges the first pages of a scan whose reader will probably stop early. */
void sql_scan_expect_more(struct sql_node *scan, uint16_t kib);
/* Makes a scan with a plain key a skip scan (cluster/skip.h). */
void sql_scan_skip(struct sql_node *scan, uint64_t skip, bool reverse);
/* Makes an ordered scan omit its first rows, of which it reads only the keys.
 * Returns false if it cannot. */
bool sql_scan_offset(struct sql_node *scan, uint64_t offset);

/* ---- scan_offset.c ---- */
/* Whether the table may be read twice, first without its columns. */
bool sql_may_pass_offset(struct sql_exec *x, const struct cl_table *t);
/* Narrows the bounds of an ordered request by up to *offset matching rows, and
 * lowers *offset by their number. *left is false if no row can be left. */
struct err *sql_pass_offset(
    struct sql_exec *x, struct sql_scan_req *req, uint64_t *offset, bool *left);

#endif
