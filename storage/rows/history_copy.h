/* Copies a group's history between nodes (doc/internals/resync.md, "History").
 * Each function that takes `kv` is one bounded step inside a job. */
#ifndef STORAGE_ROWS_HISTORY_COPY_H
#define STORAGE_ROWS_HISTORY_COPY_H

#include "storage/rows/history_walk.h"

/* Reads a page of about that many bytes into r->arena. r->from and `since`
 * are as in HISTORY_GET. */
void st_history_export(const struct st_history *h, struct kv *kv,
    struct st_history_range *r, cl_stamp since, uint32_t bytes,
    struct cl_history_page *out);
/* Whether a received page may be passed to st_history_import. */
bool st_history_page_is_valid(
    const struct cl_history_page *page, cl_stamp upto);
/* Stores the part of the page that belongs to the group. A repetition changes
 * nothing for readers. */
void st_history_import(struct st_history *h, struct kv *kv,
    const struct st_history_range *r, const struct cl_history_page *page);
/* Removes some of the history of a group whose rows are being replaced. */
void st_history_clear(struct kv *kv, struct st_history_range *r);
/* Adds the entries of old row versions to the history of a local index. It
 * starts at the stamp of the index's catalog row, because snapshots below that
 * do not use the index, and raises the index's horizon accordingly. */
void st_history_derive(const struct st_history *h, struct kv *kv,
    struct st_history_range *r, uint32_t index);

#endif
