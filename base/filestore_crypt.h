/* A file store that encrypts the files of another one.
 * doc/internals/file-stores.md describes the format. */
#ifndef BASE_FILESTORE_CRYPT_H
#define BASE_FILESTORE_CRYPT_H

#include "base/filestore.h"

#define FILESTORE_CRYPT_MAGIC "SKAICRYP"
#define FILESTORE_KEYS_MAX    32u

struct filestore_key {
	uint8_t secret[32];
	uint8_t id[8];
};

struct filestore_keys {
	struct filestore_key list[FILESTORE_KEYS_MAX]; /* the first encrypts */
	uint32_t n;
	bool allow_unencrypted;
};

/* Parses the text of a key file. Errors quote none of it. */
struct err *filestore_keys_parse(
    struct arena *a, struct str text, struct filestore_keys *out);
/* `inner` and `keys` must last as long as `a`. Real world only. */
struct filestore *filestore_encrypted(struct arena *a, struct filestore *inner,
    const struct filestore_keys *keys);
/* From now on an encrypted store, and the folders opened from it later, take
 * their keys from *keys, which another thread may replace but never free. */
void filestore_share_keys(
    struct filestore *s, const struct filestore_keys *_Atomic const *keys);
/* The public id of the key that encrypts new files; 0 if there is none. */
uint64_t filestore_key_id(struct filestore *s);
bool filestore_is_encrypted(const struct filestore *s);

#endif
