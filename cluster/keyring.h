/* The cluster keys of a process: the current one, and during a rotation the
 * previous one (doc/internals/transport.md). Any thread may use a keyring while
 * another replaces its keys. */
#ifndef CLUSTER_KEYRING_H
#define CLUSTER_KEYRING_H

#include "base/world.h"
#include "cluster/handshake.h"

#define CL_SECRET_TEXT 33u /* hexadecimal digits and a zero byte */

/* A key never changes, and lives as long as its keyring. */
struct cl_cluster_key {
	struct str bytes;
	uint64_t id; /* a fingerprint, which does not reveal the key */
	/* A secret for the SCRAM salts of roles that do not exist. The catalog
	 * may keep it, so it must protect nothing else. */
	char salt_secret[CL_SECRET_TEXT];
	char log_secret[CL_SECRET_TEXT]; /* encrypts statements in the log */
};

struct cl_cluster_keys {
	const struct cl_cluster_key *current;
	const struct cl_cluster_key *previous; /* or NULL */
	uint64_t generation;                   /* grows with each change */
};

struct cl_keyring;

/* The keyring lives in `a`. */
struct cl_keyring *cl_keyring_new(struct arena *a, struct cl_key_file file);
/* Only the thread that owns the keyring's arena may call this. */
void cl_keyring_set(struct cl_keyring *r, struct cl_key_file file);
/* As cl_keyring_set, but refuses a file that lacks the current key: the process
 * would lose all its connections. `path` is for the error. */
struct err *cl_keyring_rotate(struct cl_keyring *r, struct arena *a,
    const char *path, struct cl_key_file file);
const struct cl_cluster_keys *cl_keyring_keys(const struct cl_keyring *r);
bool cl_keyring_has(const struct cl_keyring *r, const struct cl_cluster_key *k);

/* Makes `r` the keyring of the process, before threads start. */
void cl_keyring_install(struct cl_keyring *r);
/* Returns the keyring of the process. Where none is installed, as in the
 * simulator, it returns a new one with only this key. */
struct cl_keyring *cl_keyring_or(struct arena *a, struct str key);

/* ---- choosing the key of a connection ---- */

/* The caller's nonce: random bytes, and a tag for each of its keys. */
void cl_keyring_nonce(
    const struct cl_keyring *r, struct world *w, uint8_t nonce[CL_NONCE]);
/* The listener's choice: the first of the caller's keys that it has. Without
 * one it takes its oldest key, which a release without tags would have. */
const struct cl_cluster_key *cl_keyring_choose(
    const struct cl_keyring *r, const uint8_t caller_nonce[CL_NONCE]);
/* For the caller: the key of the listener's proof, or NULL if it has none that
 * fits. */
const struct cl_cluster_key *cl_keyring_recognize(const struct cl_keyring *r,
    const uint8_t caller_nonce[CL_NONCE],
    const uint8_t listener_nonce[CL_NONCE], struct str proof);

#endif
