/* Encrypts the text that log_statement may not show. A heuristic cannot tell a
 * secret from a constant that a client has disguised as one, so the log keeps
 * both in a form that only the cluster key opens.
 *
 * The form is base64 of a format byte, a salt of 32 bytes, the ciphertext and a
 * tag of 16 bytes. The cipher is AES-256-GCM, with a key that is derived from
 * gw_worker_log_secret and the salt. Zero bytes pad the text, to blur its
 * length.
 */
#ifndef GATEWAY_SESSION_LOG_CIPHER_H
#define GATEWAY_SESSION_LOG_CIPHER_H

#include "base/err.h"
#include "cluster/handshake.h"

#define GW_LOG_PLAIN_MAX 6000u /* bytes of one text */

/* `salt` must be random, and `text` must have no zero byte. */
struct str gw_log_encrypt(struct arena *a, struct str secret,
    const uint8_t salt[CL_NONCE], struct str text);
/* 22023 if the input is malformed, altered, or was made with another key. */
struct err *gw_log_decrypt(
    struct arena *a, struct str secret, struct str in, struct str *text);

#endif
