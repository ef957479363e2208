/* Reads the catalog and the rows of a backup or an archive as of one time.
 * Memory is bounded by the catalog, work_mem and the largest row. */
#ifndef GATEWAY_COMMANDS_RESTORE_INPUT_H
#define GATEWAY_COMMANDS_RESTORE_INPUT_H

#include "base/map.h"
#include "cluster/backup/reader.h"
#include "cluster/key.h"
#include "gateway/session/portal.h"
#include "sql/exec/spill/sorter.h"

struct gw_backup_input;

/* Opens the state at a Unix microsecond, or CL_CUT_LATEST; or at `exact`,
 * unless that is 0. The input and all errors live as long as the portal. */
struct err *gw_input_open(struct gw_portal *p, const char *address, uint64_t us,
    cl_stamp exact, struct gw_backup_input **out);
const struct cl_backup_source *gw_input_source(
    const struct gw_backup_input *in);
const struct cl_cut *gw_input_cut(const struct gw_backup_input *in);
const char *gw_input_address(const struct gw_backup_input *in);

/* Takes a live row with its whole key. Its large values have no pointers. */
typedef struct err *gw_input_visit(void *arg, struct str key, struct str value);
/* Visits each row of the tables in a map from id to struct cl_table. The rows
 * of a time-series table come together and in key order. */
struct err *gw_input_rows(struct gw_backup_input *in, const struct map *tables,
    gw_input_visit *visit, void *arg);

/* The same in steps, for a caller that copies some rows of the base itself. The
 * first step reads the segments. */
struct gw_input_pass;
struct err *gw_input_begin(struct gw_backup_input *in, const struct map *tables,
    gw_input_visit *visit, void *arg, struct gw_input_pass **out);
/* Returns the filter (expr/pushdown/import.h) of the rows that they change in a
 * table, or with 0 in any table. */
struct str gw_input_changes(const struct gw_input_pass *x, uint32_t table);
/* Passes the stored rows and chunks in the wanted pieces to `take`. */
struct err *gw_input_base(struct gw_input_pass *x, cl_piece_filter *wants,
    gw_input_visit *take, void *arg);
/* Takes a stored row or chunk of the base, and visits it now or at the end. */
struct err *gw_input_take(
    struct gw_input_pass *x, struct str key, struct str value);
/* The same for one that is in the filter. It may come twice. */
struct err *gw_input_defer(
    struct gw_input_pass *x, struct str key, struct str value);
/* Whether rows of the table wait for the end of the pass. */
bool gw_input_has_deferred(const struct gw_input_pass *x, uint32_t table);
/* Has rows and chunks visited as they are stored. */
void gw_input_keep_chunks(struct gw_input_pass *x);
/* Visits the remaining rows, and frees the pass. */
struct err *gw_input_end(struct gw_input_pass *x);

/* Reads the catalog with exactly the committed schema changes. */
struct err *gw_input_catalog(struct gw_portal *p, struct gw_backup_input *in,
    const struct cl_catalog **out);

/* Returns a sorter of single bytea values, which lives in `a`. */
struct sql_sorter *gw_input_sorter(struct gw_portal *p, struct arena *a);
struct err *gw_input_malformed(struct arena *a, const struct cl_table *t);

/* Lets later passes read these tables although some of their shards were
 * unreachable, and leave out those. `c` is the backup's catalog. */
void gw_input_allow_gaps(struct gw_backup_input *in, const struct cl_catalog *c,
    const struct map *tables);
/* Whether they leave out any shard of that relation. `in` may be NULL. */
bool gw_input_lacks_rows(const struct gw_backup_input *in, uint32_t id);

#endif
