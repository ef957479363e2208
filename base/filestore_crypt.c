/* The STREAM construction over AES-256-GCM, with a key for each file. */
#include "base/filestore_crypt.h"

#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/filestore_backend.h"
#include "base/text_file.h"

#define FORMAT 1u
#define KEY    32u
#define KEY_ID 8u
#define SALT   32u
#define HEADER (8u + 4u + KEY_ID + SALT)
#define NONCE  12u
#define TAG    16u
/* The last chunk of a file, and no other, is shorter. It may be empty. */
#define CHUNK  65536u
#define SEALED (CHUNK + TAG)

struct encrypted {
	struct filestore store;
	struct filestore *inner;
	const struct filestore_keys *_Atomic own;
	const struct filestore_keys *_Atomic const *keys; /* usually &own */
};

struct writer {
	struct arena *arena;
	struct filestore_file file; /* of the inner store */
	EVP_CIPHER_CTX *cipher;
	uint64_t chunks;
	struct buf plain, sealed;
};

static struct encrypted *
encrypted_of(struct filestore *s)
{
	return CONTAINER(s, struct encrypted, store);
}

/* ---- keys ---- */

static void
derive(const struct filestore_key *key, struct str context, uint8_t out[KEY])
{
	ASSERT(HMAC(EVP_sha256(), key->secret, KEY, (const uint8_t *)context.p,
	    context.len, out, NULL));
}

static bool
parse_key(struct str hex, struct filestore_key *key)
{
	uint8_t id[KEY];

	if (hex.len != 2 * sizeof key->secret)
		return false;
	for (size_t i = 0; i < hex.len; i++) {
		int digit = str_hex_digit(hex.p[i]);

		if (digit < 0)
			return false;
		key->secret[i / 2] = (uint8_t)(key->secret[i / 2] << 4 | digit);
	}
	derive(key, STR("key id"), id);
	memcpy(key->id, id, KEY_ID);
	return true;
}

struct err *
filestore_keys_parse(
    struct arena *a, struct str text, struct filestore_keys *out)
{
	const char *problem = text_problem(text);

	memset(out, 0, sizeof *out);
	if (problem)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read backup.key_file: %s", problem);
	text = text_without_bom(text);
	for (unsigned number = 1; text.len; number++) {
		struct str line = text_trimmed(text_next_line(&text));

		if (!line.len || *line.p == '#')
			continue;
		if (out->n == FILESTORE_KEYS_MAX)
			return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "backup.key_file has more than %u keys",
			    FILESTORE_KEYS_MAX);
		if (!parse_key(line, &out->list[out->n++]))
			return err_hint(ERR(a, ERRCODE_CONFIG_FILE_ERROR,
					    "line %u of backup.key_file is not "
					    "a key of 64 hexadecimal digits",
					    number),
			    "Create a key with \"openssl rand -hex 32\".");
	}
	return out->n ? NULL
		      : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			    "backup.key_file has no key");
}

static void
free_cipher_ev(void *arg)
{
	EVP_CIPHER_CTX_free(arg);
}

/* The file's key depends on its header and name, which authenticates both. It
 * does not depend on the folder, so that a backup can be moved. */
static EVP_CIPHER_CTX *
file_cipher(struct arena *a, const struct filestore_key *key,
    const void *header, const char *name)
{
	EVP_CIPHER_CTX *cipher = EVP_CIPHER_CTX_new();
	const char *slash = strrchr(name, '/');
	uint8_t derived[KEY];
	struct buf context;

	buf_init(&context, a);
	buf_put(&context, header, HEADER);
	buf_str(&context, str_c(slash ? slash + 1 : name));
	derive(key, buf_view(&context), derived);
	ASSERT(cipher && EVP_EncryptInit_ex(
			     cipher, EVP_aes_256_gcm(), NULL, derived, NULL));
	explicit_bzero(derived, sizeof derived);
	arena_cleanup(a, free_cipher_ev, cipher);
	return cipher;
}

/* Encrypts or decrypts `len` bytes in place. Their tag follows them. */
static bool
transform(EVP_CIPHER_CTX *cipher, bool encrypt, uint64_t chunk, uint8_t *p,
    size_t len)
{
	uint8_t nonce[NONCE] = {[NONCE - 1] = len < CHUNK};
	int n;

	for (unsigned i = 0; i < sizeof chunk; i++)
		nonce[i] = (uint8_t)(chunk >> 8 * i);
	return EVP_CipherInit_ex(cipher, NULL, NULL, NULL, nonce, encrypt) &&
	       (!len || EVP_CipherUpdate(cipher, p, &n, p, (int)len)) &&
	       (encrypt || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_SET_TAG,
			       TAG, p + len) > 0) &&
	       EVP_CipherFinal_ex(cipher, p + len, &n) > 0 &&
	       (!encrypt || EVP_CIPHER_CTX_ctrl(cipher, EVP_CTRL_AEAD_GET_TAG,
				TAG, p + len) > 0);
}

/* ---- writing ---- */

static struct writer *
writer_new(const struct encrypted *x, struct arena *a, const char *name)
{
	const struct filestore_key *key = &(*x->keys)->list[0];
	struct writer *w = NEW(a, struct writer);
	uint8_t salt[SALT];

	w->arena = a;
	w->file = (struct filestore_file){
	    .store = x->inner, .name = name, .arena = a};
	clock_random(salt, SALT);
	buf_init(&w->plain, a);
	buf_init(&w->sealed, a);
	buf_str(&w->sealed, STR(FILESTORE_CRYPT_MAGIC));
	buf_le32(&w->sealed, FORMAT);
	buf_put(&w->sealed, key->id, KEY_ID);
	buf_put(&w->sealed, salt, SALT);
	w->cipher = file_cipher(a, key, w->sealed.p, name);
	return w;
}

static void
seal_chunk(struct writer *w)
{
	uint8_t *to = buf_reserve(&w->sealed, w->plain.len + TAG);

	buf_str(&w->sealed, buf_view(&w->plain));
	ASSERT(transform(w->cipher, true, w->chunks++, to, w->plain.len));
	w->sealed.len += TAG;
	w->plain.len = 0;
}

static void
seal(struct writer *w, struct str bytes)
{
	while (w->plain.len + bytes.len >= CHUNK) {
		size_t n = CHUNK - w->plain.len;

		buf_put(&w->plain, bytes.p, n);
		bytes = str_skip(bytes, n);
		seal_chunk(w);
	}
	buf_str(&w->plain, bytes);
}

static int
flush(struct writer *w)
{
	int code = w->sealed.len ? w->file.store->ops->append(
				       &w->file, buf_view(&w->sealed))
				 : 0;

	w->file.size += w->sealed.len;
	w->sealed.len = 0;
	return code;
}

static int
crypt_create(struct filestore_file *f)
{
	struct writer *w = writer_new(
	    encrypted_of(f->store), arena_new(f->arena, "encryption"), f->name);

	f->state = w;
	return w->file.store->ops->create(&w->file);
}

static int
crypt_append(struct filestore_file *f, struct str bytes)
{
	seal(f->state, bytes);
	return flush(f->state);
}

static int
crypt_close(struct filestore_file *f, bool durable)
{
	struct writer *w = f->state;
	int code = 0, closed;

	if (durable) {
		seal_chunk(w);
		code = flush(w);
	}
	closed = w->file.store->ops->close(&w->file, durable && !code);
	arena_free(w->arena);
	return code ? code : closed;
}

/* ---- reading ---- */

static int
damaged(void)
{
	return filestore_fail(ERRCODE_DATA_CORRUPTED, NULL,
	    "decryption failed, because the file is damaged, truncated or "
	    "renamed");
}

/* Takes the start of a file. *key is NULL for an unencrypted file. */
static int
find_key(const struct filestore_keys *keys, struct str start,
    const struct filestore_key **key)
{
	struct cur c = cur_of(start);
	bool encrypted = str_eq(cur_bytes(&c, 8), STR(FILESTORE_CRYPT_MAGIC));
	uint32_t format = cur_le32(&c);

	*key = NULL;
	if (!encrypted)
		return keys->allow_unencrypted
			   ? 0
			   : filestore_fail(ERRCODE_CONFIG_FILE_ERROR,
				 "If it was written before encryption was "
				 "turned on, set backup.allow_unencrypted.",
				 "the file is not encrypted, but "
				 "backup.key_file is set");
	if (start.len < HEADER)
		return damaged();
	if (format != FORMAT)
		return filestore_fail(ERRCODE_FEATURE_NOT_SUPPORTED, NULL,
		    "the file has encryption format %u, which this version "
		    "cannot read",
		    format);
	for (uint32_t i = 0; i < keys->n; i++)
		if (memcmp(keys->list[i].id, c.p, KEY_ID) == 0) {
			*key = &keys->list[i];
			return 0;
		}
	return filestore_fail(ERRCODE_CONFIG_FILE_ERROR, NULL,
	    "the file is encrypted with a key that is not in backup.key_file "
	    "(key id %016" PRIx64 ")",
	    cur_be64(&c));
}

/* Appends up to `len` bytes of the inner file. */
static int
read_inner(const struct encrypted *x, const char *name, uint64_t offset,
    size_t len, struct buf *b)
{
	size_t got = 0;
	int code = x->inner->ops->read(
	    x->inner, name, offset, buf_reserve(b, len), len, &got);

	b->len += got;
	return code;
}

/* `b` holds a header and then `count` chunks from number `first` on, or all up
 * to the end of the file. Replaces them by their plaintext. */
static int
unseal(const struct filestore_key *key, const char *name, uint64_t first,
    uint64_t count, struct buf *b)
{
	EVP_CIPHER_CTX *cipher = file_cipher(b->arena, key, b->p, name);
	size_t at = HEADER, end = b->len, n = SEALED;

	b->len = 0;
	for (uint64_t i = 0; i < count && n == SEALED; i++, at += n) {
		n = end - at < SEALED ? end - at : SEALED;
		if (n < TAG ||
		    !transform(cipher, false, first + i, b->p + at, n - TAG))
			return damaged();
		memmove(b->p + b->len, b->p + at, n - TAG);
		b->len += n - TAG;
	}
	return 0;
}

/* The size is authenticated only by a read that reaches it. */
static int
crypt_size(struct filestore *s, const char *name, uint64_t *size)
{
	const struct encrypted *x = encrypted_of(s);
	const struct filestore_key *key = NULL;
	int code = x->inner->ops->size(x->inner, name, size);
	char header[HEADER];
	size_t got = 0;

	if (!code)
		code = x->inner->ops->read(
		    x->inner, name, 0, header, HEADER, &got);
	if (!code)
		code = find_key(*x->keys, str_of(header, got), &key);
	if (code || !key)
		return code;
	if (*size < HEADER || (*size - HEADER) % SEALED < TAG)
		return damaged();
	*size -= HEADER + ((*size - HEADER) / SEALED + 1) * TAG;
	return 0;
}

/* Checks that the file really ends before chunk `first`. `b` holds its header.
 */
static int
check_end(struct encrypted *x, const struct filestore_key *key,
    const char *name, uint64_t first, struct buf *b)
{
	uint64_t size = 0;
	int code = crypt_size(&x->store, name, &size);

	if (!code)
		code = read_inner(
		    x, name, HEADER + size / CHUNK * SEALED, SEALED, b);
	if (!code)
		code = unseal(key, name, size / CHUNK, 2, b);
	b->len = 0;
	return code || size / CHUNK < first ? code : damaged();
}

/* Also decrypts the chunk just after the range, so that a read up to a false
 * end of the file fails. A read from the start is one read of the inner store,
 * because the file may be replaced at any time. */
static int
read_range(struct encrypted *x, struct buf *b, const char *name,
    uint64_t offset, size_t len, struct str *plain)
{
	uint64_t first = offset / CHUNK,
		 count = (offset % CHUNK + len) / CHUNK + 1;
	int code =
	    read_inner(x, name, 0, first ? HEADER : HEADER + count * SEALED, b);
	const struct filestore_key *key = NULL;

	if (!code)
		code = find_key(*x->keys, buf_view(b), &key);
	if (!code && first) {
		b->len = key ? HEADER : 0;
		code = read_inner(x, name,
		    key ? HEADER + first * SEALED : first * CHUNK,
		    count * SEALED, b);
	}
	if (!code && key)
		code = first && b->len == HEADER
			   ? check_end(x, key, name, first, b)
			   : unseal(key, name, first, count, b);
	*plain = str_skip(buf_view(b), offset % CHUNK);
	return code;
}

static int
crypt_read(struct filestore *s, const char *name, uint64_t offset, void *to,
    size_t len, size_t *got)
{
	struct str plain;
	struct buf b;
	int code;

	buf_init(&b, arena_new(NULL, "decryption"));
	code = read_range(encrypted_of(s), &b, name, offset, len, &plain);
	if (!code && len) {
		*got = plain.len < len ? plain.len : len;
		memcpy(to, plain.p, *got);
	}
	arena_free(b.arena);
	return code;
}

/* Finds the bytes in the inner store whose plaintext is `expected`. */
static int
stored_form(const struct encrypted *x, struct arena *a, const char *name,
    struct str expected, struct str *stored)
{
	size_t max = HEADER + (expected.len / CHUNK + 1) * SEALED;
	int code = filestore_read_whole(x->inner, a, name, max, stored);
	const struct filestore_key *key;
	struct buf b;

	if (code)
		return code == ENOENT || code == EFBIG ? FILESTORE_MISMATCH
						       : code;
	buf_init(&b, a);
	buf_str(&b, *stored);
	code = find_key(*x->keys, *stored, &key);
	if (!code && key)
		code = unseal(key, name, 0, UINT64_MAX, &b);
	return code || str_eq(buf_view(&b), expected) ? code
						      : FILESTORE_MISMATCH;
}

static int
crypt_replace(struct filestore *s, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	const struct encrypted *x = encrypted_of(s);
	struct writer *w = writer_new(x, a, name);
	struct str stored = STR_NONE;
	int code = expected && expected->p
		       ? stored_form(x, a, name, *expected, &stored)
		       : 0;

	if (code)
		return code;
	seal(w, bytes);
	seal_chunk(w);
	return x->inner->ops->replace(
	    x->inner, a, name, expected ? &stored : NULL, buf_view(&w->sealed));
}

/* ---- names are not encrypted ---- */

static int
crypt_list(
    struct filestore *s, const char *folder, struct filestore_names *names)
{
	s = encrypted_of(s)->inner;
	return s->ops->list(s, folder, names);
}

static int
crypt_remove(struct filestore *s, const char *name)
{
	s = encrypted_of(s)->inner;
	return s->ops->remove(s, name);
}

static int
crypt_lock(struct filestore *s, enum filestore_locking how)
{
	s = encrypted_of(s)->inner;
	return s->ops->lock(s, how);
}

static struct err *
crypt_sub(struct filestore *s, struct arena *a, const char *folder, bool create,
    struct filestore **out)
{
	TRY(filestore_sub(encrypted_of(s)->inner, a, folder, create, out));
	*out = filestore_encrypted(a, *out, encrypted_of(s)->own);
	encrypted_of(*out)->keys = encrypted_of(s)->keys;
	return NULL;
}

static int
crypt_remove_folder(struct filestore *s, struct arena *a, const char *folder)
{
	s = encrypted_of(s)->inner;
	return s->ops->remove_folder(s, a, folder);
}

static int
crypt_abort_uploads(struct filestore *s, struct arena *a, const char *folder)
{
	s = encrypted_of(s)->inner;
	return s->ops->abort_uploads ? s->ops->abort_uploads(s, a, folder) : 0;
}

struct filestore *
filestore_encrypted(
    struct arena *a, struct filestore *inner, const struct filestore_keys *keys)
{
	static const struct filestore_ops ops = {crypt_create, crypt_append,
	    crypt_close, crypt_size, crypt_read, crypt_list, crypt_remove,
	    crypt_replace, crypt_lock, crypt_sub, crypt_remove_folder,
	    crypt_abort_uploads};
	struct encrypted *x = NEW(a, struct encrypted);

	ASSERT(keys->n > 0);
	*x = (struct encrypted){
	    {.ops = &ops, .path = inner->path, .decrypts = true}, inner, keys,
	    &x->own};
	return &x->store;
}

void
filestore_share_keys(
    struct filestore *s, const struct filestore_keys *_Atomic const *keys)
{
	if (s->decrypts)
		encrypted_of(s)->keys = keys;
}

uint64_t
filestore_key_id(struct filestore *s)
{
	struct cur id;

	if (!s->decrypts)
		return 0;
	id = cur_of(str_of((*encrypted_of(s)->keys)->list[0].id, KEY_ID));
	return cur_be64(&id);
}

bool
filestore_is_encrypted(const struct filestore *s)
{
	return s->decrypts;
}
