/* Access control lists and default privileges: the bytes are read as both. */
#include "cluster/acl.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
read_list(struct arena *a, const struct cl_catalog *c, struct str bytes)
{
	const struct cl_acl_context x = {.catalog = c, .owner = 1};
	struct cl_acl acl = cl_acl_decode(a, bytes);

	if (!cl_acl_valid(bytes) || !acl.n)
		return;
	ASSERT(str_eq(cl_acl_encode(a, &acl), bytes));
	(void)cl_acl_grant(a, &x, &acl, acl.items[acl.n - 1]);
	ASSERT(!cl_acl_revoke(a, &x, &acl, acl.items[0], true));
	ASSERT(cl_acl_valid(cl_acl_encode(a, &acl)));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cl_catalog *c = cl_catalog_new();
	struct str bytes = str_of(data, size), rest;
	struct cl_default_acl d;
	size_t at = 0;

	read_list(a, c, bytes);
	while (cl_defaults_next(bytes, &at, &d))
		read_list(a, c, d.acl);
	at = 0;
	if (cl_defaults_valid(bytes) && cl_defaults_next(bytes, &at, &d)) {
		d.acl = STR_NONE;
		rest = cl_defaults_put(a, bytes, &d);
		ASSERT(cl_defaults_valid(rest));
		ASSERT(!cl_defaults_find(rest, &d).len);
	}
	cl_catalog_unref(c);
	arena_free(a);
	return 0;
}
