/* crypt() and gen_salt(), on libxcrypt. */
#include "expr/extension/pgcrypto/password.h"

#include <crypt.h>

#include "base/sandbox.h"
#include "expr/scalar/crypto.h"

#define SALT_ENTROPY 16
/* The library cannot be interrupted, so a cancelled call still runs to its
 * end. This cost takes a few seconds. */
#define BCRYPT_COST_MAX 16
#define ALPHABET                                                               \
	"./0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"

struct algorithm {
	const char *name, *prefix;
	int64_t rounds, fewest, most;
	size_t salt_min, salt_max; /* in bytes, with the prefix */
	size_t significant;        /* bytes of the password */
};

enum { BCRYPT, MD5, EXTENDED_DES, DES, ALGORITHMS };
static const struct algorithm algorithms[ALGORITHMS] = {
    [BCRYPT] = {"bf", "$2a$", 6, 4, 31, 29, 29, 72},
    [MD5] = {"md5", "$1$", 1000, 1000, 1000, 3, 11, SIZE_MAX},
    [EXTENDED_DES] = {"xdes", "_", 725, 1, 0xffffff, 9, 9, SIZE_MAX},
    [DES] = {"des", "", 25, 25, 25, 2, 2, 8},
};

BODY(gen_salt)
{
	const struct algorithm *x = algorithms;
	char *salt = arena_alloc(ctx->arena, CRYPT_GENSALT_OUTPUT_SIZE);
	uint8_t *entropy;
	int64_t rounds;

	while (!str_ieq(args[0].u.s, str_c(x->name)))
		if (++x == algorithms + ALGORITHMS)
			return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
			    "gen_salt: Unknown salt algorithm");
	rounds = n > 1 && args[1].u.i ? args[1].u.i : x->rounds;
	if (rounds < x->fewest || rounds > x->most ||
	    (x == &algorithms[EXTENDED_DES] && rounds % 2 == 0))
		return ERR(ctx->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "gen_salt: Incorrect number of rounds");
	TRY(ex_random_bytes(ctx, SALT_ENTROPY, &entropy));
	if (!crypt_gensalt_rn(x->prefix,
		x->fewest == x->most ? 0 : (unsigned long)rounds,
		(const char *)entropy, SALT_ENTROPY, salt,
		CRYPT_GENSALT_OUTPUT_SIZE))
		return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "the system's libcrypt lacks the algorithm \"%s\"",
		    x->name);
	ex_set_str(out, str_c(salt));
	return NULL;
}

/* As in PostgreSQL, a salt with an unknown prefix is one of DES. */
static const struct algorithm *
algorithm_of(struct str salt)
{
	const struct algorithm *x = algorithms;

	if (str_has_prefix(salt, STR("$2x$")))
		return &algorithms[BCRYPT];
	while (!str_has_prefix(salt, str_c(x->prefix)))
		x++;
	return x;
}

static struct err *
invalid_salt(struct arena *a)
{
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE, "invalid salt");
}

static struct err *
check_salt(struct arena *a, const struct algorithm *x, struct str salt)
{
	int cost;

	if (salt.len < x->salt_min)
		return invalid_salt(a);
	for (size_t i = 0; i < salt.len; i++)
		if (salt.p[i] & 0x80)
			return invalid_salt(a);
	if (x != &algorithms[BCRYPT])
		return NULL;
	cost = (salt.p[4] - '0') * 10 + (salt.p[5] - '0');
	if (cost > x->most)
		return invalid_salt(a);
	return cost <= BCRYPT_COST_MAX
		   ? NULL
		   : ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			 "bcrypt cost %d exceeds the maximum of %d", cost,
			 BCRYPT_COST_MAX);
}

/* A request to the sandbox. Both strings end with NUL. */
struct hashing {
	char input[CRYPT_MAX_PASSPHRASE_SIZE];
	char setting[CRYPT_OUTPUT_SIZE];
};

/* The reply is empty if the salt is invalid. */
static void
compute_hash(struct arena *a, struct str request, struct buf *reply)
{
	const struct hashing *h = (const void *)request.p;
	struct crypt_data *d = NEW(a, struct crypt_data);

	ASSERT(request.len == sizeof *h);
	if (crypt_rn(h->input, h->setting, d, sizeof *d))
		buf_str(reply, str_c(d->output));
}

BODY(hash_password)
{
	struct str password = args[0].u.s, salt = args[1].u.s;
	const struct algorithm *x = algorithm_of(salt);
	char *hash = arena_alloc(ctx->arena, CRYPT_OUTPUT_SIZE);
	bool is_des = x >= &algorithms[EXTENDED_DES];
	struct hashing *d = NEW(ctx->arena, struct hashing);
	struct str reply;

	UNUSED(n);
	if (str_has_prefix(salt, STR("$2$")))
		return ERR(ctx->arena,
		    ERRCODE_EXTERNAL_ROUTINE_INVOCATION_EXCEPTION,
		    "crypt(3) returned NULL");
	if (salt.len > x->salt_max)
		salt.len = x->salt_max;
	if (password.len > x->significant)
		password.len = x->significant;
	TRY(check_salt(ctx->arena, x, salt));
	if (password.len >= CRYPT_MAX_PASSPHRASE_SIZE)
		return ERR(ctx->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "password exceeds the maximum length of %d bytes",
		    CRYPT_MAX_PASSPHRASE_SIZE - 1);
	if (password.len)
		memcpy(d->input, password.p, password.len);
	memcpy(d->setting, salt.p, salt.len);
	/* PostgreSQL's DES reads other characters as zero, and applications
	 * rely on it when they mark a locked account with a hash such as "!!".
	 */
	for (size_t i = strlen(x->prefix); is_des && i < salt.len; i++)
		if (!strchr(ALPHABET, d->setting[i]))
			d->setting[i] = ALPHABET[0];
	TRY(sandbox_call_cancellable(
	    ctx->arena, compute_hash, str_of(d, sizeof *d), &reply));
	if (!reply.len || reply.len >= CRYPT_OUTPUT_SIZE)
		return invalid_salt(ctx->arena);
	memcpy(hash, reply.p, reply.len);
	if (is_des)
		memcpy(hash, salt.p, salt.len);
	ex_set_str(out, str_c(hash));
	return NULL;
}

/* crypt() is stable, so that passwords and slow hashes stay off the nodes. */
static const struct ex_func funcs[] = {
    FN_STABLE(
	2090020, "pgcrypto.crypt", hash_password, EX_TEXT, EX_TEXT, EX_TEXT),
    FN_VOLATILE(2090021, "pgcrypto.gen_salt", gen_salt, EX_TEXT, EX_TEXT),
    FN_VOLATILE(
	2090022, "pgcrypto.gen_salt", gen_salt, EX_TEXT, EX_TEXT, EX_INT4),
};
EX_FUNCS(ex_funcs_password);
