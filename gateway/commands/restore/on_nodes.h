/* Reads the base of a RESTORE. The nodes import the pieces of large tables
 * (storage/task/restore.h). The gateway imports the other pieces with the same
 * code, and also those that no node could read. */
#ifndef GATEWAY_COMMANDS_RESTORE_ON_NODES_H
#define GATEWAY_COMMANDS_RESTORE_ON_NODES_H

#include "gateway/commands/restore/plan.h"
#include "gateway/commands/restore/writer.h"

struct gw_importer;

/* It lives in r->arena. */
struct gw_importer *gw_importer_new(
    struct gw_restore *r, struct gw_input_pass *pass, struct gw_writer *writer);
/* Adds the rows with the id `from` in the backup. They are imported into `to`
 * and added to *rows. If `to` is NULL, they all go to the pass instead, as the
 * changed ones do. */
struct err *gw_importer_add(struct gw_importer *x, uint32_t from,
    const struct cl_table *to, uint64_t *rows);
/* Sets r->unfenced. The caller flushes the writer. */
struct err *gw_importer_run(struct gw_importer *x);

#endif
