/* The samples of restored time-series tables (doc/internals/time-series.md).
 *
 * Timestamps decide among the stored rows that hold the same sample, and
 * restored rows get new timestamps. So each window is merged, and packed into
 * new chunks. */
#ifndef GATEWAY_COMMANDS_RESTORE_SAMPLES_H
#define GATEWAY_COMMANDS_RESTORE_SAMPLES_H

#include "gateway/commands/restore/input.h"
#include "gateway/commands/restore/writer.h"

struct gw_samples;

/* `visit` gets each valid sample as a row, and passes it to gw_samples_pack. */
struct gw_samples *gw_samples_new(struct gw_portal *p, struct gw_writer *writer,
    gw_input_visit *visit, void *arg);
/* Takes the stored rows of a table of the backup, in key order. */
struct err *gw_samples_merge(struct gw_samples *s, const struct cl_table *t,
    struct str key, struct str value);
struct err *gw_samples_pack(struct gw_samples *s, const struct cl_table *t,
    struct str pk, struct str value);
struct err *gw_samples_finish(struct gw_samples *s);

#endif
