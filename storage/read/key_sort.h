#ifndef STORAGE_READ_KEY_SORT_H
#define STORAGE_READ_KEY_SORT_H

#include "base/buf.h"

/* Sorts row keys by what follows their prefixes. It borrows memory from `a`. */
void st_sort_row_keys(struct arena *a, struct str *keys, uint32_t n);

#endif
