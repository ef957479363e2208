/* What a file store parses: replies of S3 and its token service, addresses, key
 * files, and encrypted files. Each parser gets every input. */
#include "base/filestore_crypt.h"
#include "base/filestore_s3.h"
#include "regress/lib/filestore_memory.h"

#define PLAIN_MAX (3u << 16)

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_credentials(const struct s3_credentials *c)
{
	ASSERT(*c->key_id && *c->secret && !strpbrk(c->key_id, ", \r\n") &&
	       !strpbrk(c->token, " \r\n"));
}

static void
parse_texts(struct arena *a, struct str input)
{
	const char *text = arena_cstr(a, input), *bucket, *prefix;
	struct filestore_names names = {.arena = a};
	struct filestore_keys keys;
	struct s3_document page;
	struct s3_credentials credentials;
	struct s3_grant grant;
	uint64_t first, end, size;

	if (filestore_s3_xml(a, input, &page) &&
	    filestore_s3_names(&page, "p/", &names))
		for (uint32_t i = 0; i < names.n; i++)
			ASSERT(*names.list[i] && !strchr(names.list[i], '/'));
	ASSERT(filestore_s3_status(200, &page) >= 200);
	(void)filestore_s3_begins_error(input);
	if (filestore_s3_parse_grant(&page, 1700000000, &grant)) {
		check_credentials(&grant.credentials);
		ASSERT(grant.lasts_us && grant.lasts_us <= 86400000000u);
	}
	ASSERT(!strpbrk(
	    filestore_s3_shown_code(text, (const char *const[]){"key", NULL}),
	    "\"\r\n"));
	if (filestore_s3_range(text, &first, &end, &size))
		ASSERT(first < end && end <= size);
	if (filestore_s3_address(a, text, &bucket, &prefix))
		ASSERT(!strpbrk(bucket, "/@:?#") && !strstr(prefix, "/../"));
	if (filestore_s3_host(text).len)
		ASSERT(!strpbrk(text, "@?# "));
	ASSERT(!strpbrk(filestore_s3_escape(a, text, false), "/&=?#+ \r\n"));
	if (filestore_s3_parse_credentials(a, input, &credentials))
		check_credentials(&credentials);
	if (!filestore_keys_parse(a, input, &keys))
		ASSERT(keys.n > 0 && keys.n <= FILESTORE_KEYS_MAX);
}

/* The input describes a file, its damage and a read. The read gives the right
 * bytes or an error, and no error if nothing is damaged. */
static void
read_damaged(struct arena *a, struct cur c)
{
	static const struct filestore_keys keys = {.n = 1};
	static uint8_t plain[PLAIN_MAX], found[PLAIN_MAX];
	struct filestore *inner = filestore_memory(a, "store");
	struct filestore *s = filestore_encrypted(a, inner, &keys);
	size_t size = cur_le32(&c) % PLAIN_MAX;
	size_t offset = cur_le32(&c) % PLAIN_MAX;
	size_t len = cur_le32(&c) % PLAIN_MAX;
	size_t cut = cur_le32(&c), at = cur_le32(&c), got;
	struct str stored, expected = str_skip(str_of(plain, size), offset);
	uint8_t *bytes;

	for (size_t i = 0; i < size; i += 251)
		plain[i] = (uint8_t)i;
	ASSERT(!filestore_replace(s, a, "f", str_of(plain, size)));
	ASSERT(!filestore_read_whole(inner, a, "f", SIZE_MAX, &stored));
	bytes = arena_dup(a, stored.p, stored.len);
	for (size_t i = 0; i < c.left; i++)
		bytes[(at + i) % stored.len] ^= c.p[i];
	ASSERT(!filestore_replace(
	    inner, a, "f", str_of(bytes, stored.len - cut % (stored.len + 1))));
	if (expected.len > len)
		expected.len = len;
	if (filestore_read(s, a, "f", offset, found, len, &got))
		ASSERT(cut || c.left);
	else
		ASSERT(str_eq(str_of(found, got), expected));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");

	parse_texts(a, str_of(data, size));
	read_damaged(a, cur_of(str_of(data, size)));
	arena_free(a);
	return 0;
}
