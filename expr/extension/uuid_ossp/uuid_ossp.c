/* uuid-ossp: the UUIDs of RFC 4122. */
#include <openssl/evp.h>

#include "cluster/catalog.h"
#include "expr/extension/extension.h"
#include "expr/scalar/crypto.h"

/* From 1582-10-15, where UUID timestamps start, to 2000-01-01. */
#define UUID_EPOCH_US (INT64_C(152384) * 86400 * 1000000)

/* The clock sequence and the node are random. The multicast bit says that the
 * node is not a hardware address. */
BODY(uuid_timed)
{
	struct buf time;
	uint64_t ticks;
	uint8_t *p;

	UNUSED(args);
	UNUSED(n);
	TRY(ex_random_bytes(ctx, EX_UUID_BYTES, &p));
	ticks = 10 * (uint64_t)(UUID_EPOCH_US +
				(ctx->env->clock_us
					? ctx->env->clock_us(ctx->env->arg)
					: ctx->env->now_us));
	buf_init(&time, ctx->arena);
	buf_be32(&time, (uint32_t)ticks);
	buf_be16(&time, (uint16_t)(ticks >> 32));
	buf_be16(&time, (uint16_t)(ticks >> 48));
	memcpy(p, time.p, time.len);
	p[10] |= 0x03;
	ex_set_uuid(out, p, 1);
	return NULL;
}

static struct err *
uuid_named(const struct ex_ctx *ctx, const struct val *args, const EVP_MD *md,
    unsigned version, struct val *out)
{
	struct str hash;

	TRY(ex_digest(ctx->arena, md, args[0].u.s, args[1].u.s, &hash));
	ex_set_uuid(out, arena_dup(ctx->arena, hash.p, EX_UUID_BYTES), version);
	return NULL;
}

BODY(uuid_md5)
{
	UNUSED(n);
	return uuid_named(ctx, args, EVP_md5(), 3, out);
}

BODY(uuid_sha1)
{
	UNUSED(n);
	return uuid_named(ctx, args, EVP_sha1(), 5, out);
}

#define CONSTANT(fname, bytes)                                                 \
	BODY(fname)                                                            \
	{                                                                      \
		_Static_assert(sizeof(bytes) == EX_UUID_BYTES + 1, "a UUID");  \
		UNUSED(ctx);                                                   \
		UNUSED(args);                                                  \
		UNUSED(n);                                                     \
		ex_set_str(out, str_of(bytes, EX_UUID_BYTES));                 \
		return NULL;                                                   \
	}
#define NAMESPACE(fname, byte)                                                 \
	CONSTANT(fname, "\x6b\xa7\xb8" byte                                    \
			"\x9d\xad\x11\xd1\x80\xb4\x00\xc0\x4f\xd4\x30\xc8")
CONSTANT(uuid_nil, "\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0")
NAMESPACE(ns_dns, "\x10")
NAMESPACE(ns_url, "\x11")
NAMESPACE(ns_oid, "\x12")
NAMESPACE(ns_x500, "\x14")

#define NAMED(id, name, body)                                                  \
	{                                                                      \
		FN_HEAD(id, name, EX_UUID, EX_UUID, EX_TEXT),                  \
		    .fn = body, .strict = true, FN_NAMES("namespace", "name")  \
	}

static const struct ex_func funcs[] = {
    FN(1474020, "uuid-ossp.uuid_nil", uuid_nil, EX_UUID),
    FN(1474021, "uuid-ossp.uuid_ns_dns", ns_dns, EX_UUID),
    FN(1474022, "uuid-ossp.uuid_ns_url", ns_url, EX_UUID),
    FN(1474023, "uuid-ossp.uuid_ns_oid", ns_oid, EX_UUID),
    FN(1474024, "uuid-ossp.uuid_ns_x500", ns_x500, EX_UUID),
    FN_VOLATILE(1474025, "uuid-ossp.uuid_generate_v1", uuid_timed, EX_UUID),
    FN_VOLATILE(1474026, "uuid-ossp.uuid_generate_v1mc", uuid_timed, EX_UUID),
    NAMED(1474027, "uuid-ossp.uuid_generate_v3", uuid_md5),
    FN_VOLATILE_IS(EX_NO_EFFECT, 1474028, "uuid-ossp.uuid_generate_v4",
	ex_uuid_random, EX_UUID),
    NAMED(1474029, "uuid-ossp.uuid_generate_v5", uuid_sha1),
};
static EX_FUNCS(area);

static const struct ex_funcs *const areas[] = {&area};

EX_EXTENSION(uuid_ossp, .name = "uuid-ossp", .version = "1.1",
    .comment = "UUIDs of versions 1, 3, 4 and 5",
    .level = CL_FEATURE_EXTENSIONS, EX_WITH(areas));
