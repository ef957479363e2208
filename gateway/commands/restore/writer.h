/* Writes stored rows into tables that no other session can see, in batches of
 * single-group proposals. A batch is not atomic, and follows splits and moves.
 * After an error the caller must drop the tables. */
#ifndef GATEWAY_COMMANDS_RESTORE_WRITER_H
#define GATEWAY_COMMANDS_RESTORE_WRITER_H

#include "gateway/task/task.h"

struct gw_writer;

/* The writer and its errors live in `a`. With a task, it yields to clients. */
struct gw_writer *gw_writer_new(
    struct gw_stmt *s, struct gw_task *task, struct arena *a);
/* Lets an equal row or entry of that table be there already. */
void gw_writer_allow_repeats(struct gw_writer *w, uint32_t table);
/* Copies the row; `t` must stay valid. 23505 if a key comes twice. */
struct err *gw_writer_put(struct gw_writer *w, const struct cl_table *t,
    struct str pk, struct str value);
struct err *gw_writer_flush(struct gw_writer *w);

/* Any row may be there already, or may arrive later from an earlier write. */
void gw_writer_set_in_doubt(struct gw_writer *w);
bool gw_writer_is_in_doubt(const struct gw_writer *w);

#endif
