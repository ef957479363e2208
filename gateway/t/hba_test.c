/* The rule file and the user name map: syntax, errors and matching. */
#include "gateway/auth/hba.h"

#include "gateway/auth/ident.h"
#include "regress/lib/cu.h"

#define COUNT(array) (sizeof(array) / sizeof *(array))

static const char *main_text;

static struct err *
read_file(struct arena *a, const char *path, struct str *text)
{
	static const char *const files[][2] = {
	    {"/etc/names", "ann, bob # two\n@sub/more\n"},
	    {"/etc/sub/more", "\"all\" +staff\n"}, {"/etc/empty", "# none\n"},
	    {"/etc/loop", "@loop"}};

	*text = strcmp(path, "/etc/hba") == 0 ? str_c(main_text) : STR_NONE;
	for (size_t i = 0; i < COUNT(files); i++)
		if (strcmp(path, files[i][0]) == 0)
			*text = str_c(files[i][1]);
	return text->p ? NULL
		       : ERR(a, ERRCODE_CONFIG_FILE_ERROR, "no %s", path);
}

static struct gw_lines
lines_of(struct arena *a, const char *text)
{
	struct gw_lines lines;

	main_text = text;
	MUST(!gw_lines_read(a, read_file, "/etc/hba", &lines));
	return lines;
}

/* Only sue is a member of staff. */
static bool
in_role(void *user, struct str role)
{
	const struct str *name = user;

	return str_eq(role, *name) ||
	       (str_eq(role, STR("staff")) && str_eq(*name, STR("sue")));
}

static const struct {
	const char *rules, *from, *database, *user;
	bool tls;
	uint32_t line; /* of the rule that matches */
} matches[] = {
    {"host all all all trust\nlocal all all trust", NULL, "d", "u", 0, 2},
    {"local all all trust\nhost all all all trust", "::1", "d", "u", 0, 2},
    {"hostssl all all all trust\nhostnossl all all all trust", "::1", "d", "u",
	0, 2},
    {"hostnossl all all all trust\nhostssl all all all trust", "::1", "d", "u",
	1, 2},
    {"hostgssenc all all all trust\nhostnogssenc all all all trust", "::1", "d",
	"u", 1, 2},
    {"host all all 10.0.0.0/9 trust", "10.127.0.1", "d", "u", 0, 1},
    {"host all all 10.0.0.0/9 trust", "10.128.0.1", "d", "u", 0, 0},
    {"host all all 10.9.9.9 255.128.0.0 trust", "10.127.0.1", "d", "u", 0, 1},
    {"host all all 10.9.9.9 255.128.0.0 trust", "10.128.0.1", "d", "u", 0, 0},
    {"host all all 10.0.0.0/8 trust", "::ffff:10.0.0.1", "d", "u", 0, 1},
    {"host all all ::/0 trust\nhost all all 0.0.0.0/0 trust", "10.0.0.1", "d",
	"u", 0, 2},
    {"host all all 0.0.0.0/0 trust\nhost all all fd00:: ff00:: trust",
	"fd12::1", "d", "u", 0, 2},
    {"host all all localhost trust", "::1", "d", "u", 0, 1},
    {"host all all localhost trust", "127.0.0.2", "d", "u", 0, 0},
    {"host all all samehost trust\nhost all all samenet trust", "127.0.0.2",
	"d", "u", 0, 2},
    {"host all all samehost trust", "127.0.0.1", "d", "u", 0, 1},
    {"host all all \"all\" trust", "10.0.0.1", "d", "u", 0, 1},
    {"local sameuser all trust", NULL, "u", "u", 0, 1},
    {"local sameuser all trust", NULL, "sameuser", "u", 0, 0},
    {"local samerole all trust", NULL, "staff", "sue", 0, 1},
    {"local samerole all trust", NULL, "staff", "u", 0, 0},
    {"local replication all trust\nlocal \"replication\" all trust", NULL,
	"replication", "u", 0, 2},
    {"local \"all\" all trust\nlocal all \"all\" trust", NULL, "d", "u", 0, 0},
    {"local a,b, d x,\"u\" trust", NULL, "d", "u", 0, 1},
    {"local \"a, #\"\"b\" all trust", NULL, "a, #\"b", "u", 0, 1},
    {"local all \"+staff\" trust\nlocal all +staff trust", NULL, "d", "sue", 0,
	2},
    {"local all /^tmp_ reject\nlocal all all trust", NULL, "d", "tmp_x", 0, 1},
    {"local all /^tmp_ reject\nlocal all all trust", NULL, "d", "TMP_x", 0, 2},
    {"local x,/live all trust", NULL, "a_live_b", "u", 0, 1},
    {"local \"/^d\\d{2,3}$\" all trust", NULL, "d123", "u", 0, 1},
    {"local \"/^d\\d{2,3}$\" all trust", NULL, "d1", "u", 0, 0},
    {"local / /^.$ trust", NULL, "d", "\xc3\xa4", 0, 1},
    {"local all /^x trust", NULL, "d", "/^x", 0, 0},
    {"local all /x md5\nlocal all all trust", NULL, "d", "\xff", 0, 0},
    {"local all U trust", NULL, "d", "u", 0, 0},
    {"local all @names trust", NULL, "d", "bob", 0, 1},
    {"local all @names trust", NULL, "d", "sue", 0, 1},
    {"local all @names trust", NULL, "d", "u", 0, 0},
    {"local all @empty trust\nlocal all @empty,u trust", NULL, "d", "u", 0, 2},
    {"\xef\xbb\xbf# c\r\n\r\nlocal\tall \\\r\n x trust\r\nlocal all u trust#c",
	NULL, "d", "u", 0, 5},
    {"# continued \\\nlocal all all trust", NULL, "d", "u", 0, 0},
};

static void
the_first_matching_rule_is_found(void)
{
	for (size_t i = 0; i < COUNT(matches); i++) {
		struct arena *a = arena_new(NULL, "test");
		struct gw_lines lines = lines_of(a, matches[i].rules);
		struct gw_hba_client c = {.unix_socket = !matches[i].from,
		    .encrypted = matches[i].tls,
		    .database = str_c(matches[i].database),
		    .user = {str_c(matches[i].user), in_role, &c.user.name}};
		const struct gw_hba_rule *r;
		struct gw_hba hba;

		MUST(c.unix_socket ||
		     cidr_parse(str_c(matches[i].from), &c.address));
		gw_hba_parse(a, &lines, &hba);
		r = gw_hba_match(a, &hba, &c);
		CHECK_STR(arena_printf(a, "%zu: %u", i, r ? r->line : 0),
		    arena_printf(a, "%zu: %u", i, matches[i].line));
		arena_free(a);
	}
}

static const char *const errors[][2] = {
    {"hots all all all trust", "invalid connection type \"hots\""},
    {"host,local all all trust",
	"multiple values specified for connection type"},
    {"local", "end-of-line before database specification"},
    {"local all", "end-of-line before role specification"},
    {"host all all", "end-of-line before IP address specification"},
    {"host all all 10.0.0.1", "end-of-line before netmask specification"},
    {"host all all all", "end-of-line before authentication method"},
    {"host all all 10.0.0.1 trust", "invalid IP mask \"trust\""},
    {"host all all 10.0.0.1 255.0.255.0 trust", "invalid IP mask"},
    {"host all all ::1 255.0.0.0 trust", "IP address and mask do not match"},
    {"host all all 10.0.0.0/33 trust", "invalid CIDR mask in address"},
    {"host all all 10.0.0.256/8 trust", "invalid IP address \"10.0.0.256\""},
    {"host all all db.example trust",
	"host name \"db.example\" is not supported"},
    {"host all all all TRUST", "invalid authentication method \"TRUST\""},
    {"host all all all pam",
	"invalid authentication method \"pam\": not supported"},
    {"local all all ldap", "authentication method \"ldap\" requires argument"},
    {"local all all ldap ldapprefix=",
	"authentication method \"ldap\" requires argument \"ldapserver\""},
    {"local all all md5 ldapserver=h",
	"authentication option \"ldapserver\" is only valid"},
    {"local all all ldap map=m", "authentication option \"map\" is only valid"},
    {"local all all ldap ldapsuffix=s ldapbinddn=d", "cannot use ldapbinddn"},
    {"local all all ldap ldapurl=ldap://h/o=x?uid?sub?(a=b)",
	"cannot use ldapsearchattribute together"},
    {"local all all ldap ldapurl=http://h", "could not parse LDAP URL"},
    {"local all all ldap ldapurl=ldapi://h/o=x", "unsupported LDAP scheme"},
    {"local all all ldap ldapurl=ldap://h/o=x?uid?sub?(a=b)?!e",
	"critical extensions"},
    {"local all all ldap ldapurl=ldaps://h/o=x ldaptls=1",
	"cannot use ldaptls"},
    {"local all all ldap ldaptls=true", "invalid value for ldaptls"},
    {"local all all ldap ldapbasedn= ldapport=65536", "invalid LDAP port"},
    {"local all all ldap ldapbasedn= ldapserver=ldap://h",
	"invalid LDAP server"},
    {"local all all ldap ldapbasedn= ldapserver=\"a,b\"",
	"invalid LDAP server"},
    {"local all all ldap ldapbasedn= ldapserver=\"a b c d e f g h i j k l m n "
     "o p q\"",
	"more than 16"},
    {"host all all all peer", "peer authentication is only supported on local"},
    {"host all all all cert",
	"cert authentication is only supported on hostssl"},
    {"host all all all md5 clientcert=verify-ca",
	"clientcert can only be configured"},
    {"hostssl all all all md5 clientcert=1",
	"invalid value for clientcert: \"1\""},
    {"hostssl all all all cert clientcert=verify-ca",
	"clientcert can only be set to"},
    {"hostssl all all all cert clientname=cn", "invalid value for clientname"},
    {"local all all md5 map=m", "authentication option \"map\" is only valid"},
    {"local all all md5 x=1", "unrecognized authentication option name: \"x\""},
    {"local all all md5 x",
	"authentication option not in name=value format: x"},
    {"local all \"x trust", "unterminated quoted string"},
    {"local all \xff trust", "the line is not valid UTF-8"},
    {"local /( all trust", "invalid regular expression"},
    {"local all /^a{1,2} trust", "invalid regular expression"},
    {"include_dir more", "include directives are not supported"},
    {"local all @missing trust", "no /etc/missing"},
    {"local all @loop trust", "/etc/loop:1: /etc/loop:1: "},
};

static void
a_bad_line_has_its_own_error(void)
{
	for (size_t i = 0; i < COUNT(errors); i++) {
		struct arena *a = arena_new(NULL, "test");
		struct gw_lines lines = lines_of(a,
		    arena_printf(a, "\n%s\nlocal all all trust", errors[i][0]));
		struct gw_hba hba;

		gw_hba_parse(a, &lines, &hba);
		MUST(hba.n == 2 && hba.rules[0].error && !hba.rules[1].error);
		CHECK(hba.rules[0].line == 2);
		CHECK_STR(arena_printf(a, "%.*s", (int)strlen(errors[i][1]),
			      hba.rules[0].error),
		    errors[i][1]);
		arena_free(a);
	}
}

static const struct gw_hba_rule *
rule_of(struct arena *a, const char *prefix, const char *rest)
{
	struct gw_lines lines =
	    lines_of(a, arena_printf(a, "%s%s", prefix, rest));
	struct gw_hba hba;

	gw_hba_parse(a, &lines, &hba);
	MUST(hba.n == 1);
	return hba.rules;
}

static const struct gw_ldap *
ldap_of(struct arena *a, const char *options)
{
	const struct gw_hba_rule *r =
	    rule_of(a, "local all all ldap ", options);

	MUST(!r->error);
	return r->ldap;
}

static void
errors_never_quote_the_ldap_password(void)
{
	static const char *const bad[] = {"ldap ldapbindpasswd=open sesame",
	    "ldap ldapbindpasswd=open,sesame=1", "ldap ldapbindpasswd sesame",
	    "ldap ldapbindpasswd:sesame", "ldapbindpasswd=sesame",
	    "ldap ldapbindpasswd=open @sesame", "md5 ldapbindpasswd=sesame",
	    "ldap ldapbindpasswd=\"sesame",
	    "ldap ldapurl=ldap://u:sesame@h/o=x"};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < COUNT(bad); i++) {
		const char *error = rule_of(a, "local all all ", bad[i])->error;

		CHECK(error && !strstr(error, "sesame"));
	}
	CHECK(
	    !strstr(rule_of(a, "", "ldapbindpasswd=sesame")->error, "sesame"));
	arena_free(a);
}

static void
ldap_servers_get_their_ports(void)
{
	static const char *const want[] = {
	    "a:636", "b:7", "[::1]:636", "[::2]:636", "[::3]:8"};
	struct arena *a = arena_new(NULL, "test");
	const struct gw_ldap *l =
	    ldap_of(a, "ldapscheme=ldaps ldapprefix= "
		       "ldapserver=\" a  b:7 ::1 [::2] [::3]:8\"");

	MUST(l->servers.n == COUNT(want));
	for (size_t i = 0; i < COUNT(want); i++)
		CHECK_STR(l->servers.addresses[i], want[i]);
	CHECK_STR(ldap_of(a, "ldapurl=ldap://[::1]/o=x")->servers.addresses[0],
	    "[::1]:389");
	CHECK(ldap_of(a, "ldapurl=ldap:///dc=x")->servers.n == 0);
	arena_free(a);
}

static void
a_name_stays_text_for_ldap(void)
{
	struct arena *a = arena_new(NULL, "test");
	const struct gw_ldap *dn =
	    ldap_of(a, "ldapserver=h ldapprefix=cn= ldapsuffix=\",o=x\"");
	const struct gw_ldap *domain =
	    ldap_of(a, "ldapserver=h ldapsuffix=@example.com");
	const struct gw_ldap *search = ldap_of(
	    a, "ldapbasedn=o=x ldapsearchfilter=(|(a=$username)(b=$username))");

	CHECK_STR(gw_ldap_bind_name(a, dn, STR(" a b,ou=y+\\\"<>;#\n ")),
	    "cn=\\20a b\\2Cou\\3Dy\\2B\\5C\\22\\3C\\3E\\3B\\23\\0A\\20,o=x");
	CHECK_STR(gw_ldap_bind_name(a, domain, STR("a+b")), "a+b@example.com");
	CHECK_STR(gw_ldap_filter(a, search, STR("*)(\\$username")),
	    "(|(a=\\2A\\29\\28\\5C$username)(b=\\2A\\29\\28\\5C$username))");
	CHECK_STR(gw_ldap_filter(a, ldap_of(a, "ldapbasedn=o=x"), STR("a*")),
	    "(uid=a\\2A)");
	arena_free(a);
}

static void
trust_of_loopback_is_noticed(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_lines lines = lines_of(a, "host all all all trust\n"
					    "host d u 127.0.0.9/32 trust\n"
					    "hostssl all all ::/0 trust\n"
					    "host all all 0.0.0.0/0 trust\n"
					    "host all all 10.0.0.0/8 trust\n"
					    "host all all ::1/128 md5\n"
					    "local all all trust\n");
	struct gw_hba hba;

	gw_hba_parse(a, &lines, &hba);
	MUST(hba.n == 7);
	for (uint32_t i = 0; i < hba.n; i++)
		CHECK(gw_hba_trusts_loopback(&hba.rules[i]) == (i < 4));
	arena_free(a);
}

static bool
allows(const struct gw_ident *m, struct arena *a, const char *map,
    const char *system, const char *role)
{
	struct gw_auth_user user = {str_c(role), in_role, &user.name};

	return gw_ident_allows(m, a, str_c(map), str_c(system), &user);
}

static void
maps_name_several_roles(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_lines lines =
	    lines_of(a, "m root all\nm ann \"all\"\nm bob +staff\n"
			"m /^ci /^test_\nn /(.*) \\1");
	struct gw_ident m;

	gw_ident_parse(a, &lines, &m);
	CHECK(allows(&m, a, "m", "root", "sue"));
	CHECK(!allows(&m, a, "m", "ann", "sue"));
	CHECK(allows(&m, a, "m", "bob", "sue"));
	CHECK(!allows(&m, a, "m", "bob", "ann"));
	CHECK(allows(&m, a, "m", "ci7", "test_1"));
	CHECK(!allows(&m, a, "m", "ci7", "sue"));
	CHECK(!allows(&m, a, "n", "all", "sue"));
	CHECK(!allows(&m, a, "n", "+staff", "sue"));
	CHECK(!allows(&m, a, "n", "/.", "sue"));
	arena_free(a);
}

static void
maps_translate_names(void)
{
	struct arena *a = arena_new(NULL, "test");
	struct gw_lines lines =
	    lines_of(a, "m root postgres\nm /^(\\w+)@x$ app_\\1\nn ann bob");
	struct gw_ident m;

	gw_ident_parse(a, &lines, &m);
	CHECK(allows(&m, a, "m", "root", "postgres"));
	CHECK(allows(&m, a, "m", "ann@x", "app_ann"));
	CHECK(!allows(&m, a, "m", "ann@x", "app_bob"));
	CHECK(!allows(&m, a, "m", "ann@xy", "app_ann"));
	CHECK(!allows(&m, a, "m", "ann", "bob"));
	CHECK(!allows(&m, a, "m", "ann", "ann"));
	CHECK(allows(&m, a, "", "ann", "ann"));
	CHECK(!allows(&m, a, "", "root", "postgres"));
	lines =
	    lines_of(a, "m root\nm a b c\nm a,b c\nm /( x\nm /a \\1\nm a /(");
	gw_ident_parse(a, &lines, &m);
	MUST(m.n == 6);
	for (uint32_t i = 0; i < m.n; i++)
		CHECK(m.entries[i].error != NULL);
	arena_free(a);
}

CU_MAIN("gateway/hba",
    {"the_first_matching_rule_is_found", the_first_matching_rule_is_found},
    {"a_bad_line_has_its_own_error", a_bad_line_has_its_own_error},
    {"errors_never_quote_the_ldap_password",
	errors_never_quote_the_ldap_password},
    {"ldap_servers_get_their_ports", ldap_servers_get_their_ports},
    {"a_name_stays_text_for_ldap", a_name_stays_text_for_ldap},
    {"trust_of_loopback_is_noticed", trust_of_loopback_is_noticed},
    {"maps_name_several_roles", maps_name_several_roles},
    {"maps_translate_names", maps_translate_names})
