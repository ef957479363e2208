/* Lists of named values in catalog objects: storage parameters and settings.
 * Each entry is "name=value" followed by a zero byte. */
#ifndef CLUSTER_OPTIONS_H
#define CLUSTER_OPTIONS_H

#include "base/buf.h"

/* Takes the first entry off *list. Returns false at the end. */
bool cl_options_next(struct str *list, struct str *name, struct str *value);
/* Returns the list without the entry of this name. */
struct str cl_options_reset(struct arena *a, struct str list, struct str name);
/* Returns the list with this entry last, replacing one of the same name. */
struct str cl_options_set(
    struct arena *a, struct str list, struct str name, struct str value);

#endif
