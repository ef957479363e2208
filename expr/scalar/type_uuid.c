#include "expr/type_impl.h"
#include "expr/val_set.h"

#define UUID_LEN 16
#define TEXT_LEN 36

/* A digit's value, with the bit IS_DIGIT. A table avoids the branches that the
 * processor cannot predict for random digits. */
#define IS_DIGIT 0x10
/* clang-format off */
static const uint8_t digits[256] = {
    ['0'] = 0x10, 0x11, 0x12, 0x13, 0x14, 0x15, 0x16, 0x17, 0x18, 0x19,
    ['A'] = 0x1a, 0x1b, 0x1c, 0x1d, 0x1e, 0x1f,
    ['a'] = 0x1a, 0x1b, 0x1c, 0x1d, 0x1e, 0x1f};
/* clang-format on */

/* 32 digits, braces around them or not, a hyphen after any four. */
static bool
parse(struct str t, uint8_t *out)
{
	bool braces = str_take_char(&t, '{');
	unsigned valid = IS_DIGIT;

	for (int i = 0; i < UUID_LEN; i += 2) {
		unsigned group = 0;

		if (i)
			(void)str_take_char(&t, '-');
		if (t.len < 4)
			return false;
#pragma GCC unroll 4
		for (int k = 0; k < 4; k++) {
			unsigned digit = digits[(uint8_t)t.p[k]];

			valid &= digit;
			group = group << 4 | (digit & 15);
		}
		out[i] = (uint8_t)(group >> 8);
		out[i + 1] = (uint8_t)group;
		t = str_skip(t, 4);
	}
	return valid && (!braces || str_take_char(&t, '}')) && !t.len;
}

static struct err *
uuid_in(struct arena *a, const struct ex_env *env, struct str text,
    int32_t typmod, struct val *out)
{
	uint8_t *bytes = arena_alloc_raw(a, UUID_LEN);

	(void)env;
	(void)typmod;
	if (!parse(text, bytes))
		return ex_bad_text(a, "uuid", text);
	val_set_str(out, EX_UUID, str_of(bytes, UUID_LEN));
	return NULL;
}

static void
uuid_out(struct buf *b, const struct ex_env *env, struct val v)
{
	char *to = buf_reserve(b, TEXT_LEN);

	(void)env;
#pragma GCC unroll 16
	for (int i = 0; i < UUID_LEN; i++) {
		uint8_t c = (uint8_t)v.u.s.p[i];

		if (i == 4 || i == 6 || i == 8 || i == 10)
			*to++ = '-';
		*to++ = "0123456789abcdef"[c >> 4];
		*to++ = "0123456789abcdef"[c & 15];
	}
	b->len += TEXT_LEN;
}

static struct err *
uuid_recv(struct arena *a, struct str bytes, int32_t typmod, struct val *out)
{
	struct cur c = cur_of(bytes);
	struct str s = cur_bytes(&c, UUID_LEN);

	(void)typmod;
	TRY(ex_recv_end(a, &c));
	*out = val_str(EX_UUID, arena_str(a, s));
	return NULL;
}

static bool
uuid_key_dec(
    struct cur *c, struct cl_key_order o, struct arena *a, struct val *v)
{
	return ex_key_dec_bytes(c, o, a, v) && v->u.s.len == UUID_LEN;
}

static bool
uuid_row_dec(struct arena *a, struct str bytes, struct val *v)
{
	return bytes.len == UUID_LEN && ex_row_dec_bytes(a, bytes, v);
}

const struct ex_type ex_type_def_uuid = {
    .oid = EX_UUID,
    .name = "uuid",
    .sql_name = "uuid",
    .len = UUID_LEN,
    .category = 'U',
    .array = 2951,
    .tag = CL_TAG_UUID,
    .in = uuid_in,
    .out = uuid_out,
    .recv = uuid_recv,
    .send = ex_send_bytes,
    .cmp = ex_cmp_bytes,
    .key_enc = ex_key_enc_bytes,
    .key_dec = uuid_key_dec,
    .key_exact = true,
    .row_enc = ex_row_enc_bytes,
    .row_dec = uuid_row_dec,
};
