/* The files of an extension. The input serves as a control file, as a script,
 * and as the middle parts of script names, one on each line. It is also read as
 * the lists that the catalog stores about members. */
#include "cluster/extension_member.h"
#include "gateway/extension/control.h"
#include "gateway/extension/script_text.h"
#include "gateway/extension/versions.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
as_control_file(struct arena *a, struct str text)
{
	struct gw_control primary, secondary;

	if (gw_control_parse(a, "x.control", text, NULL, &primary))
		return;
	ASSERT(!(primary.relocatable && primary.schema));
	ASSERT(str_utf8(str_c(primary.comment), NULL));
	if (!gw_control_parse(a, "x--1.control", text, &primary, &secondary))
		ASSERT(secondary.required.n == primary.required.n);
}

static void
as_script(struct arena *a, struct str text)
{
	const struct gw_placeholder list[] = {
	    {"@extschema@", STR("a b"), "schema"},
	    {"@extowner@", STR("a'b"), "owner"}};
	struct str sql = gw_script_without_echo(a, text), expanded;

	ASSERT(sql.len <= text.len + 1);
	(void)gw_script_needs_c(sql);
	if (!gw_script_expand(a, sql, list, 2, &expanded))
		ASSERT(expanded.len <= sql.len);
}

/* No version on a path could lead out of the directory. */
static void
as_script_names(struct arena *a, struct str text)
{
	struct gw_versions all = {0};

	while (text.len) {
		const char *end = memchr(text.p, '\n', text.len);
		size_t len = end ? (size_t)(end - text.p) : text.len;

		if (!memchr(text.p, 0, len) &&
		    gw_versions_add(a, &all, str_of(text.p, len)))
			return;
		text = str_skip(text, len + 1);
	}
	gw_versions_finish(a, &all);
	for (uint32_t i = 0; i < all.n; i++) {
		const struct gw_version *v = all.items[i];
		struct gw_version_path path = gw_install_path(a, &all, v->name);

		ASSERT(!strchr(v->name, '/') && !path.n == !v->origin);
		ASSERT(!path.n || (path.names[0] == v->origin->name &&
				      path.names[path.n - 1] == v->name));
	}
}

static void
as_member_lists(struct str bytes)
{
	struct cl_initial_acl x;
	struct str condition;
	struct cl_grant grant;
	uint32_t oid;

	for (struct str list = bytes; cl_config_next(&list, &oid, &condition);)
		ASSERT(condition.len + list.len < bytes.len);
	for (size_t at = 0; cl_initial_acl_next(bytes, &at, &x);)
		for (uint32_t i = 0; cl_acl_entry(x.acl, i, &grant); i++)
			ASSERT(i < bytes.len);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");

	as_control_file(a, str_of(data, size));
	as_script(a, str_of(data, size));
	as_script_names(a, str_of(data, size));
	as_member_lists(str_of(data, size));
	arena_free(a);
	return 0;
}
