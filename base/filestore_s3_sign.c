/* AWS Signature Version 4. libcurl can sign too, but version 8.14 signs an
 * encoded plus sign in a query wrongly, and continuation tokens contain them.
 */
#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <time.h>

#include "base/clock.h"
#include "base/filestore_s3.h"

#define ALGORITHM "AWS4-HMAC-SHA256"

const char *
filestore_s3_hex(struct arena *a, const uint8_t *bytes, size_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (size_t i = 0; i < n; i++)
		buf_printf(&b, "%02x", bytes[i]);
	return buf_cstr(&b);
}

static const char *
hash(struct arena *a, struct str bytes)
{
	uint8_t sum[SHA256_DIGEST_LENGTH];

	ASSERT(SHA256((const uint8_t *)bytes.p, bytes.len, sum));
	return filestore_s3_hex(a, sum, sizeof sum);
}

static const char *
signature(struct arena *a, const char *secret, const char *region,
    const char *day, const char *text)
{
	const char *const steps[] = {day, region, "s3", "aws4_request", text};
	struct str key = str_c(arena_printf(a, "AWS4%s", secret));
	uint8_t sum[SHA256_DIGEST_LENGTH];

	for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
		ASSERT(HMAC(EVP_sha256(), key.p, (int)key.len,
		    (const uint8_t *)steps[i], strlen(steps[i]), sum, NULL));
		key = arena_str(a, str_of(sum, sizeof sum));
	}
	return filestore_s3_hex(a, sum, sizeof sum);
}

/* Servers refuse these headers in reads and in the parts of an upload. */
static void
add_encryption(const struct s3_access *access, struct s3_headers *h)
{
	if (*access->encryption)
		filestore_s3_header(
		    h, "x-amz-server-side-encryption", access->encryption);
	if (*access->kms_key_id)
		filestore_s3_header(h,
		    "x-amz-server-side-encryption-aws-kms-key-id",
		    access->kms_key_id);
}

void
filestore_s3_sign(struct arena *a, const char *region,
    const struct s3_signer *signer, const struct s3_request *r,
    const char *path, struct s3_headers *h)
{
	const struct s3_credentials *keys = &signer->credentials;
	time_t seconds = (time_t)(clock_wall_us() / 1000000);
	const char *payload = hash(a, r->body), *day, *scope, *text;
	struct buf canonical, names;
	char now[32];
	struct tm tm;

	ASSERT(gmtime_r(&seconds, &tm) &&
	       strftime(now, sizeof now, "%Y%m%dT%H%M%SZ", &tm));
	filestore_s3_header(h, "x-amz-content-sha256", payload);
	filestore_s3_header(h, "x-amz-date", arena_strdup(a, now));
	if (*keys->token)
		filestore_s3_header(h, "x-amz-security-token", keys->token);
	if (r->creates)
		add_encryption(&signer->access, h);

	buf_init(&canonical, a);
	buf_init(&names, a);
	buf_printf(&canonical, "%s\n%s\n%s\n", r->method, path,
	    r->query ? r->query : "");
	for (uint32_t i = 0; i < h->n; i++) {
		ASSERT(!i || strcmp(h->list[i - 1].name, h->list[i].name) < 0);
		buf_printf(
		    &canonical, "%s:%s\n", h->list[i].name, h->list[i].value);
		buf_printf(&names, "%s%s", i ? ";" : "", h->list[i].name);
	}
	buf_printf(&canonical, "\n%s\n%s", buf_cstr(&names), payload);

	day = arena_printf(a, "%.8s", now);
	scope = arena_printf(a, "%s/%s/s3/aws4_request", day, region);
	text = arena_printf(a, ALGORITHM "\n%s\n%s\n%s", now, scope,
	    hash(a, buf_view(&canonical)));
	filestore_s3_header(h, "authorization",
	    arena_printf(a,
		ALGORITHM " Credential=%s/%s, SignedHeaders=%s, Signature=%s",
		keys->key_id, scope, buf_cstr(&names),
		signature(a, keys->secret, region, day, text)));
}
