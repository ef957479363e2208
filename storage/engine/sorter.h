/* An external merge sort of records by the bytes of their keys, for the bulk
 * load of a restore and for index builds. One thread at a time uses a sorter. A
 * function that returns false has set errno, and the sorter can then only be
 * freed. */
#ifndef STORAGE_ENGINE_SORTER_H
#define STORAGE_ENGINE_SORTER_H

#include "base/str.h"

struct st_sorter;

/* The sorter takes about `memory` bytes, and keeps its runs in a nameless file
 * in `dir`, which must outlive it. */
struct st_sorter *st_sorter_new(const char *dir, size_t memory);
void st_sorter_free(struct st_sorter *s);

/* Copies a record. The key is not empty. */
bool st_sorter_add(struct st_sorter *s, struct str key, struct str value);
/* Gives the next record in key order, as views that are valid until the next
 * call. Of the records with one key it gives any one. At the end key->len is 0.
 * No record may be added after the first call. */
bool st_sorter_next(struct st_sorter *s, struct str *key, struct str *value);

#endif
