#include "cluster/keyring.h"

#include <stdatomic.h>
#include <stdio.h>

#include "base/mutate.h"

/* A caller's nonce: random bytes | the current key's tag | the previous key's
 * tag, or more random bytes. A tag selects a key, and proves nothing. */
#define NONCE_RANDOM 16u
#define TAG          8u

struct cl_keyring {
	struct arena *arena;
	const struct cl_cluster_keys *_Atomic keys;
};

/* Written before threads start. */
static struct cl_keyring *installed;

/* The letter separates these values from the proofs of a handshake. */
static void
derive(struct str key, char letter, const uint8_t label[CL_NONCE],
    uint8_t out[CL_PROOF])
{
	static const uint8_t none[CL_NONCE];

	cl_proof(key, letter, label, none, out);
}

static void
derive_text(
    struct str key, const uint8_t label[CL_NONCE], char out[CL_SECRET_TEXT])
{
	uint8_t derived[CL_PROOF];

	derive(key, 'm', label, derived);
	for (size_t i = 0; i < CL_SECRET_TEXT / 2; i++)
		(void)snprintf(out + 2 * i, 3, "%02x", derived[i]);
}

static const struct cl_cluster_key *
key_new(struct arena *a, struct str bytes)
{
	static const uint8_t id_label[CL_NONCE] = "skaidb key fingerprint";
	static const uint8_t salt_label[CL_NONCE] = "skaidb gateway secret";
	static const uint8_t log_label[CL_NONCE] = "skaidb log secret";
	struct cl_cluster_key *k = NEW(a, struct cl_cluster_key);
	uint8_t derived[CL_PROOF];
	struct cur c = cur_of(str_of(derived, sizeof derived));

	k->bytes = arena_str(a, bytes);
	derive(bytes, 'f', id_label, derived);
	k->id = cur_be64(&c);
	derive_text(bytes, salt_label, k->salt_secret);
	derive_text(bytes, log_label, k->log_secret);
	return k;
}

static bool
is_key(const struct cl_cluster_key *k, struct str bytes)
{
	return k ? str_eq(k->bytes, bytes) : !bytes.len;
}

/* Connections point to their keys, so replaced ones are not freed. */
void
cl_keyring_set(struct cl_keyring *r, struct cl_key_file file)
{
	const struct cl_cluster_keys *old = cl_keyring_keys(r);
	struct cl_cluster_keys *keys;

	if (old && is_key(old->current, file.current) &&
	    is_key(old->previous, file.previous))
		return;
	keys = NEW(r->arena, struct cl_cluster_keys);
	keys->current = key_new(r->arena, file.current);
	if (file.previous.len)
		keys->previous = key_new(r->arena, file.previous);
	keys->generation = old ? old->generation + 1 : 0;
	atomic_store(&r->keys, keys);
}

struct cl_keyring *
cl_keyring_new(struct arena *a, struct cl_key_file file)
{
	struct cl_keyring *r = NEW(a, struct cl_keyring);

	r->arena = a;
	cl_keyring_set(r, file);
	return r;
}

struct err *
cl_keyring_rotate(struct cl_keyring *r, struct arena *a, const char *path,
    struct cl_key_file file)
{
	const struct cl_cluster_key *current = cl_keyring_keys(r)->current;

	if (!is_key(current, file.current) && !is_key(current, file.previous))
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "the cluster key file \"%s\" lacks the key that is in use; "
		    "list that key after the word \"" CL_KEY_PREVIOUS "\"",
		    path);
	cl_keyring_set(r, file);
	return NULL;
}

const struct cl_cluster_keys *
cl_keyring_keys(const struct cl_keyring *r)
{
	return atomic_load(&r->keys);
}

bool
cl_keyring_has(const struct cl_keyring *r, const struct cl_cluster_key *k)
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(r);

	return is_key(keys->current, k->bytes) ||
	       is_key(keys->previous, k->bytes);
}

void
cl_keyring_install(struct cl_keyring *r)
{
	installed = r;
}

struct cl_keyring *
cl_keyring_or(struct arena *a, struct str key)
{
	return installed
		   ? installed
		   : cl_keyring_new(a, (struct cl_key_file){.current = key});
}

/* ---- choosing the key of a connection ---- */

static void
tag_of(const struct cl_cluster_key *k, const uint8_t nonce[CL_NONCE],
    uint8_t tag[TAG])
{
	uint8_t random[CL_NONCE] = {0}, derived[CL_PROOF];

	memcpy(random, nonce, NONCE_RANDOM);
	derive(k->bytes, 't', random, derived);
	memcpy(tag, derived, TAG);
}

void
cl_keyring_nonce(
    const struct cl_keyring *r, struct world *w, uint8_t nonce[CL_NONCE])
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(r);

	world_random(w, nonce, CL_NONCE);
	tag_of(keys->current, nonce, nonce + NONCE_RANDOM);
	if (keys->previous)
		tag_of(keys->previous, nonce, nonce + NONCE_RANDOM + TAG);
}

const struct cl_cluster_key *
cl_keyring_choose(
    const struct cl_keyring *r, const uint8_t caller_nonce[CL_NONCE])
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(r);
	uint8_t current[TAG], previous[TAG];

	if (!keys->previous || mutate("key_not_negotiated"))
		return keys->current;
	tag_of(keys->current, caller_nonce, current);
	tag_of(keys->previous, caller_nonce, previous);
	for (size_t at = NONCE_RANDOM; at < CL_NONCE; at += TAG) {
		if (memcmp(caller_nonce + at, current, TAG) == 0)
			return keys->current;
		if (memcmp(caller_nonce + at, previous, TAG) == 0)
			break;
	}
	return keys->previous;
}

const struct cl_cluster_key *
cl_keyring_recognize(const struct cl_keyring *r,
    const uint8_t caller_nonce[CL_NONCE],
    const uint8_t listener_nonce[CL_NONCE], struct str proof)
{
	const struct cl_cluster_keys *keys = cl_keyring_keys(r);
	const struct cl_cluster_key *both[] = {keys->current, keys->previous};

	for (size_t i = 0; i < 2 && both[i]; i++)
		if (cl_proof_ok(both[i]->bytes, 's', caller_nonce,
			listener_nonce, proof))
			return both[i];
	return NULL;
}
