/* The rule file and the user name map. The input is the file; every @file that
 * it names is the text after the input's first form feed. */
#include "expr/text/are.h"
#include "gateway/auth/hba.h"
#include "gateway/auth/ident.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static struct str main_file, other_file;

static struct err *
read_input(struct arena *a, const char *path, struct str *text)
{
	(void)a;
	*text = strcmp(path, "dir/main") == 0 ? main_file : other_file;
	return NULL;
}

static bool
in_role(void *arg, struct str role)
{
	(void)arg;
	return str_eq(role, STR("staff"));
}

static void
try_rule(struct arena *a, struct gw_hba_rule *r)
{
	struct gw_hba one = {r, 1};
	struct gw_hba_client c = {
	    .database = STR("shop"), .user = {STR("ann"), in_role, NULL}};

	ASSERT(r->databases.n && r->users.n && r->network.bits <= 128);
	ASSERT(r->type == GW_HBA_HOSTSSL || r->clientcert == GW_HBA_NO_CERT);
	(void)gw_hba_trusts_loopback(r);
	ASSERT((r->method == GW_HBA_LDAP) == (r->ldap != NULL));
	ASSERT(!r->oauth ||
	       (*r->oauth->issuer && *r->oauth->values[GW_OAUTH_AUDIENCE]));
	if (r->ldap) {
		struct str shown[GW_LDAP_SHOWN_MAX];

		ASSERT(r->ldap->servers.n || r->ldap->values[GW_LDAP_BASE_DN]);
		for (uint32_t n = gw_ldap_show(a, r->ldap, shown); n; n--)
			ASSERT(str_utf8(shown[n - 1], NULL));
		(void)gw_ldap_filter(a, r->ldap, STR("a*"));
		(void)gw_ldap_bind_name(a, r->ldap, STR("a,"));
	}
	/* These would ask the system for its interfaces. */
	if (r->hosts == GW_HBA_SAMEHOST || r->hosts == GW_HBA_SAMENET)
		return;
	c.address = r->network;
	c.address.bits = 128;
	ASSERT(!gw_hba_match(a, &one, &c) || r->type != GW_HBA_HOSTSSL);
	c.unix_socket = true;
	ASSERT(!gw_hba_match(a, &one, &c) || r->type == GW_HBA_LOCAL);
}

static void
try_lines(struct arena *a, const struct gw_lines *lines)
{
	struct gw_hba hba;
	struct gw_ident ident;

	gw_hba_parse(a, lines, &hba);
	gw_ident_parse(a, lines, &ident);
	for (uint32_t i = 0; i < lines->n; i++) {
		struct gw_ident one = {&ident.entries[i], 1};

		ASSERT(!i || hba.rules[i].line > hba.rules[i - 1].line);
		if (hba.rules[i].error)
			ASSERT(str_utf8(str_c(hba.rules[i].error), NULL));
		else
			try_rule(a, &hba.rules[i]);
		if (!one.entries->error)
			(void)gw_ident_allows(&one, a, one.entries->map,
			    STR("ann@x"),
			    &(struct gw_auth_user){STR("ann"), in_role, NULL});
	}
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const uint8_t *cut = size ? memchr(data, '\f', size) : NULL;
	struct gw_lines lines;

	main_file = str_of(data, cut ? (size_t)(cut - data) : size);
	other_file = cut ? str_of(cut + 1, size - main_file.len - 1) : STR("");
	if (!gw_lines_read(a, read_input, "dir/main", &lines))
		try_lines(a, &lines);
	ex_are_fini();
	arena_free(a);
	return 0;
}
