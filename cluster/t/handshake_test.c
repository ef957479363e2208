#include "cluster/handshake.h"

#include "cluster/credentials.h"
#include "cluster/t/vec.h"

static void
a_proof_fits_one_side_one_key_and_two_nonces(void)
{
	uint8_t a[CL_NONCE] = {1}, b[CL_NONCE] = {2}, proof[CL_PROOF];
	struct str key = STR("0123456789abcdef0123456789abcdef");

	cl_proof(key, 's', a, b, proof);
	CHECK(cl_proof_ok(key, 's', a, b, str_of(proof, CL_PROOF)));
	CHECK(!cl_proof_ok(key, 'c', a, b, str_of(proof, CL_PROOF)));
	CHECK(!cl_proof_ok(key, 's', b, a, str_of(proof, CL_PROOF)));
	CHECK(!cl_proof_ok(STR("another key of the right length."), 's', a, b,
	    str_of(proof, CL_PROOF)));
	CHECK(!cl_proof_ok(key, 's', a, b, str_of(proof, CL_PROOF - 1)));
	proof[31] ^= 1;
	CHECK(!cl_proof_ok(key, 's', a, b, str_of(proof, CL_PROOF)));
}

static void
a_proof_is_what_it_was(void)
{
	uint8_t a[CL_NONCE] = {1}, b[CL_NONCE] = {2}, proof[CL_PROOF];

	(void)vec_arena();
	cl_proof(STR("0123456789abcdef0123456789abcdef"), 'c', a, b, proof);
	CHECK_STR(vec_hex(str_of(proof, CL_PROOF)),
	    "69970d28deba2dd952ff0e4368a73c76"
	    "aca7193e9ed73ed827639146bf59788c");
}

static struct err *
parse(const char *text, struct cl_key_file *key)
{
	return cl_cluster_key_parse(vec_arena(), "f", str_c(text), key);
}

static void
a_key_is_hexadecimal_and_long_enough(void)
{
	static const char digits[] = "00112233445566778899AABBCCDDEEFF"
				     "00112233445566778899aabbccddeeff";
	struct cl_key_file key;

	CHECK(!parse(digits, &key));
	CHECK(key.current.len == CL_KEY_MIN &&
	      (uint8_t)key.current.p[10] == 0xaa);
	CHECK(!parse("00112233445566778899aabbccddeeff\r\n"
		     " 0011223344556677 8899aabbccddeeff\n",
	    &key));
	CHECK(key.current.len == CL_KEY_MIN);
	CHECK(!parse("\xef\xbb\xbf"
		     "00112233445566778899aabbccddeeff\r"
		     "00112233445566778899aabbccddeeff\r",
	    &key));
	for (size_t n = 0; n < sizeof digits - 1; n++)
		CHECK(cl_cluster_key_parse(
			  vec_arena(), "f", str_of(digits, n), &key) &&
		      !key.current.len);
	CHECK(parse("g0112233445566778899aabbccddeeff"
		    "00112233445566778899aabbccddeeff",
		  &key) != NULL);
	CHECK(cl_cluster_key_parse(vec_arena(), "f",
		  str_of(digits, sizeof digits), &key) != NULL);
}

#define HALF_A "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa"
#define HALF_B "bbbbbbbbbbbbbbbbbbbbbbbbbbbbbbbb"
#define KEY_A  HALF_A HALF_A
#define KEY_B  HALF_B HALF_B
#define KEY_C  HALF_A HALF_B

static void
only_the_word_previous_starts_a_second_key(void)
{
	static const char *const bad[] = {KEY_A "\nprevious",
	    KEY_A "\nprevious " HALF_B, "previous " KEY_B, KEY_A "\nprev",
	    KEY_A " previous " KEY_B " previous " KEY_C};
	struct cl_key_file file;

	CHECK(!parse(KEY_A "\n" KEY_B "\n", &file));
	CHECK(file.current.len == 64 && !file.previous.len);
	CHECK(!parse(KEY_A "\nprevious " KEY_B "\n", &file));
	CHECK_STR(vec_hex(file.current), KEY_A);
	CHECK_STR(vec_hex(file.previous), KEY_B);
	CHECK(!parse(KEY_A " previous " KEY_A, &file) && !file.previous.len);
	for (size_t i = 0; i < sizeof bad / sizeof *bad; i++)
		CHECK(parse(bad[i], &file) && !file.current.len);
}

static struct cl_key_file
file_of(struct arena *a, const char *text)
{
	struct cl_key_file file;

	CHECK(!cl_cluster_key_parse(a, "f", str_c(text), &file));
	return file;
}

/* Takes the nonce in hexadecimal. */
static const char *
choice(const char *listener, const char *nonce)
{
	struct arena *a = vec_arena();
	const struct cl_keyring *r = cl_keyring_new(a, file_of(a, listener));

	return vec_hex(
	    cl_keyring_choose(r, (const uint8_t *)file_of(a, nonce).current.p)
		->bytes);
}

/* The tags are those of the nonce that begins with RANDOM. */
#define RANDOM "000102030405060708090a0b0c0d0e0f"
#define TAG_A  "3cd318264b9b654e"
#define TAG_B  "72155e99efabb5ca"
#define NO_TAG "0000000000000000"

static void
a_listener_takes_the_first_tagged_key_or_else_its_oldest(void)
{
	static const char both[] = KEY_B " previous " KEY_A;

	CHECK_STR(choice(both, RANDOM TAG_B TAG_A), KEY_B);
	CHECK_STR(choice(both, RANDOM TAG_A TAG_B), KEY_A);
	CHECK_STR(choice(both, RANDOM TAG_B NO_TAG), KEY_B);
	CHECK_STR(choice(both, RANDOM NO_TAG TAG_B), KEY_B);
	CHECK_STR(choice(both, RANDOM NO_TAG NO_TAG), KEY_A);
	CHECK_STR(choice(KEY_A, RANDOM TAG_B TAG_A), KEY_A);
}

static void
a_rotation_keeps_the_key_in_use_and_outdates_connections(void)
{
	struct arena *a = vec_arena();
	struct cl_keyring *r = cl_keyring_new(a, file_of(a, KEY_A));
	struct cl_credentials old = cl_credentials_begin(NULL);
	struct cl_renewal pace = {0};

	old.key = cl_keyring_keys(r)->current;
	CHECK(cl_keyring_rotate(r, a, "f", file_of(a, KEY_B)) != NULL);
	CHECK(!cl_keyring_rotate(r, a, "f", file_of(a, KEY_A)));
	CHECK(cl_keyring_keys(r)->generation == 0);
	CHECK(!cl_renewal_begin(&pace, &old, r, 1));

	CHECK(
	    !cl_keyring_rotate(r, a, "f", file_of(a, KEY_B "previous" KEY_A)));
	CHECK(!cl_credentials_revoked(&old, r));
	CHECK(cl_renewal_begin(&pace, &old, r, 1));
	CHECK(!cl_renewal_begin(&pace, &old, r, 2));
	CHECK(cl_renewal_begin(&pace, &old, r, 1000000));
	pace = (struct cl_renewal){0};
	old.renewal_delay_us = 300;
	CHECK(!cl_renewal_begin(&pace, &old, r, 1));
	CHECK(!cl_renewal_begin(&pace, &old, r, 300));
	CHECK(cl_renewal_begin(&pace, &old, r, 301));
	CHECK(cl_keyring_rotate(r, a, "f", file_of(a, KEY_A)) != NULL);

	CHECK(!cl_keyring_rotate(r, a, "f", file_of(a, KEY_B)));
	CHECK(cl_credentials_revoked(&old, r));
}

CU_MAIN("handshake",
    {"a_proof_fits_one_side_one_key_and_two_nonces",
	a_proof_fits_one_side_one_key_and_two_nonces},
    {"a_proof_is_what_it_was", a_proof_is_what_it_was},
    {"a_key_is_hexadecimal_and_long_enough",
	a_key_is_hexadecimal_and_long_enough},
    {"only_the_word_previous_starts_a_second_key",
	only_the_word_previous_starts_a_second_key},
    {"a_listener_takes_the_first_tagged_key_or_else_its_oldest",
	a_listener_takes_the_first_tagged_key_or_else_its_oldest},
    {"a_rotation_keeps_the_key_in_use_and_outdates_connections",
	a_rotation_keeps_the_key_in_use_and_outdates_connections})
