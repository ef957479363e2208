/* SCRAM-SHA-256 verifiers (RFC 5802, 7677), which the catalog stores in place
 * of passwords:
 *   SCRAM-SHA-256$<iterations>:<salt>$<StoredKey>:<ServerKey>   (base64)
 * The caller supplies the salt, so that a run can be replayed. */
#ifndef BASE_VERIFIER_H
#define BASE_VERIFIER_H

#include "base/arena.h"

#define VERIFIER_ITERATIONS   4096
#define VERIFIER_SALT         16
#define VERIFIER_KEY          32
#define VERIFIER_PASSWORD_MAX 4096

struct verifier {
	uint32_t iterations;
	struct str salt64; /* points into the parsed text */
	uint8_t stored_key[VERIFIER_KEY];
	uint8_t server_key[VERIFIER_KEY];
};

/* Returns NULL if the password is too long or the crypto library fails. */
char *verifier_make(
    struct arena *a, struct str password, const uint8_t salt[VERIFIER_SALT]);
bool verifier_parse(struct str text, struct verifier *out);
/* Takes milliseconds of CPU time, also if `text` is no verifier: the time does
 * not reveal whether a role exists. Thread-safe. */
bool verifier_matches(struct str text, struct str password);
/* Whether it was made from the empty password. False if its iterations would
 * take more than tens of milliseconds. Thread-safe. */
bool verifier_is_empty(struct str text);

/* ---- shared with the SCRAM exchange ---- */

bool verifier_hmac(
    const uint8_t *key, struct str data, uint8_t out[VERIFIER_KEY]);
/* Takes the text before `end` off *rest, and skips `end`. Returns false if
 * there is no such character. */
bool verifier_take(struct str *rest, char end, struct str *out);
struct str verifier_base64(struct arena *a, const void *p, size_t n);
/* Returns false unless `text` is the base64 form of exactly one key. */
bool verifier_key_parse(struct str text, uint8_t out[VERIFIER_KEY]);

/* For a client: derives its ClientKey and the server's keys from the salt and
 * the iteration count in *v. Thread-safe, and slow. */
bool verifier_derive(
    struct str password, struct verifier *v, uint8_t client[VERIFIER_KEY]);

#endif
