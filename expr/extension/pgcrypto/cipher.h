/* The block ciphers of pgcrypto, on OpenSSL, and its functions encrypt() and
 * decrypt(), which use them without any format. */
#ifndef EXPR_EXTENSION_PGCRYPTO_CIPHER_H
#define EXPR_EXTENSION_PGCRYPTO_CIPHER_H

#include "expr/func_define.h"

#define EX_CIPHER_KEY_MAX   56u
#define EX_CIPHER_BLOCK_MAX 16u

struct ex_cipher {
	const char *name, *openssl;
	uint8_t pgp_id; /* of RFC 4880; 0: none */
	uint8_t key_bytes, block_bytes;
	uint8_t key_max; /* if the key may have any length up to it; or 0 */
};

/* Both return NULL for a cipher that OpenPGP or pgcrypto lacks. */
const struct ex_cipher *ex_pgp_cipher(uint8_t id);
const struct ex_cipher *ex_pgp_cipher_named(struct str name);

enum ex_direction { EX_DECRYPT, EX_ENCRYPT };

/* Appends `data` to `out` in cipher feedback mode. The key has key_bytes. An
 * empty `iv` stands for zeros. It polls. */
struct err *ex_cipher_cfb(const struct ex_cipher *c, enum ex_direction way,
    struct str key, struct str iv, struct str data, struct buf *out);

extern const struct ex_funcs ex_funcs_cipher;

#endif
