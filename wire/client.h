/* The client's side of PostgreSQL's protocol, for the places where a gateway is
 * a client itself. Pure functions. */
#ifndef WIRE_CLIENT_H
#define WIRE_CLIENT_H

#include "base/verifier.h"
#include "wire/msg.h"
#include "wire/scram.h"

/* ---- to the server: each appends one whole message ---- */

/* `settings` holds names and values in turn, and ends with NULL. */
void wire_startup_put(struct buf *b, struct str user, struct str database,
    const char *const *settings);
void wire_message_put(struct buf *b, char type, struct str body);
/* The body is one string. */
void wire_text_message_put(struct buf *b, char type, struct str text);

/* ---- from the server ---- */

/* A field of an ErrorResponse or NoticeResponse; p is NULL if it is absent. */
struct str wire_error_field(struct str body, uint8_t code);
/* Fields that are not UTF-8 have their other bytes replaced. */
struct err *wire_error_read(struct arena *a, struct str body);
/* The n values of a DataRow; p is NULL for a NULL. False if it is malformed. */
bool wire_row_read(struct str body, struct str *values, uint32_t n);

/* ---- SCRAM-SHA-256 without channel binding (scram_client.c) ---- */

struct wire_scram_client {
	struct arena *arena;
	struct str nonce, first_bare, server_first, server_nonce;
	/* The caller derives these between the challenge and the answer. */
	struct verifier keys;
	uint8_t client_key[VERIFIER_KEY];
	uint8_t expected[VERIFIER_KEY]; /* the server's signature */
};

/* Returns client-first-message. */
struct str wire_scram_begin(struct wire_scram_client *s, struct arena *a,
    const uint8_t nonce[WIRE_SCRAM_NONCE]);
/* Takes server-first-message, and sets the salt and iterations of s->keys. */
bool wire_scram_challenge(struct wire_scram_client *s, struct str message);
/* Returns client-final-message; empty if the crypto library fails. */
struct str wire_scram_answer(struct wire_scram_client *s);
/* Whether server-final-message proves that the server knows the password. */
bool wire_scram_verify(const struct wire_scram_client *s, struct str message);
/* The MD5 sum of both parts in hexadecimal, for the older password method. */
struct str wire_md5_hex(struct arena *a, struct str first, struct str second);

#endif
