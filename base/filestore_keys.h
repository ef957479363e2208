/* The keys in backup.key_file. A store that is opened for one statement reads
 * the file itself. The stores of the archive and the backup schedule stay open,
 * and use the keys of the last reload. */
#ifndef BASE_FILESTORE_KEYS_H
#define BASE_FILESTORE_KEYS_H

#include "base/filestore_crypt.h"

/* Call it before threads start. `path` is not copied, and is empty if there is
 * no key file. */
struct err *filestore_keys_setup(
    struct arena *a, const char *path, bool allow_unencrypted);
/* Reads the file. *keys is NULL if there is none, and is erased with `a`. */
struct err *filestore_keys_read(struct arena *a, struct filestore_keys **keys);
/* On the main thread. After an error nothing has changed. */
struct err *filestore_reload_keys(struct arena *a);
/* The keys of the last reload, or NULL. They are never freed. */
const struct filestore_keys *filestore_loaded_keys(void);
/* Makes a store from filestore_open use those keys, also after reloads. */
void filestore_follow_reloads(struct filestore *s);

#endif
