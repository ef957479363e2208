#include "sql/parse/normalize.h"

#include <stdio.h>

#include "regress/lib/cu.h"
#include "sql/parse/outline.h"
#include "sql/parse/redact.h"

static bool
is(struct buf *b, const char *want)
{
	bool same = str_eq(buf_view(b), str_c(want));

	if (!same)
		printf("got:  %s\nwant: %s\n", buf_cstr(b), want);
	return same;
}

static uint64_t
id_of(const char *text)
{
	return sql_normalize(str_c(text), 0, NULL);
}

static void
constants_become_parameters(void)
{
	static const char *const cases[][2] = {
	    {"SELECT 1, 'a', E'\\'', $x$ b $x$, 1.5e3, x'ff'",
		"SELECT $1, $2, $3, $4, $5, $6"},
	    {"select -1, a - 2, (b) -3, c * -4 where -5 < d",
		"select $1, a - $2, (b) -$3, c * $4 where $5 < d"},
	    {"select null, TRUE, not false, a is null, b IS NOT true, t.null",
		"select $1, $2, not $3, a is null, b IS NOT true, t.null"},
	    {"select 5 from t group by 1, 2 order by 2 desc, 1 + a, f(1, 2) "
	     "limit 3",
		"select $1 from t group by 1, 2 order by 2 desc, $2 + a, "
		"f($3, $4) limit $5"},
	    {"select (select a from t order by 1), 2",
		"select (select a from t order by 1), $1"},
	    {"select a from t group by 1 union select 2, 3",
		"select a from t group by 1 union select $1, $2"},
	    {"select 1::numeric(10, 2), 3, cast(a as varchar(4))",
		"select $1::numeric(10, 2), $2, cast(a as varchar(4))"},
	    {"select 'a'\n'b', interval '1 day' /* 7 */, \"8\", c9",
		"select $1, interval $2 /* 7 */, \"8\", c9"},
	    {"", ""},
	};
	struct arena *a = arena_new(NULL, "t");
	struct buf b;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		buf_init(&b, a);
		CHECK(sql_normalize(str_c(cases[i][0]), 0, &b) ==
		      id_of(cases[i][1]));
		CHECK(is(&b, cases[i][1]));
	}
	buf_init(&b, a);
	(void)sql_normalize(STR("select 7, $2, 8"), 2, &b);
	CHECK(is(&b, "select $3, $2, $4"));
	arena_free(a);
}

static void
the_id_depends_on_the_tokens(void)
{
	CHECK(id_of("SELECT a FROM t WHERE b = 1") ==
	      id_of("select A /* x */ from T\nwhere b=-2.5"));
	CHECK(id_of("select a from t") != id_of("select \"A\" from t"));
	CHECK(id_of("select a b") != id_of("select ab"));
	CHECK(id_of("select a order by 1") != id_of("select a order by 2"));
	/* Gateways of different releases add up their entries by it. */
	CHECK(id_of("select 1") == UINT64_C(0xb4e7a581fa8e2f98));
}

static void
passwords_are_cut_off(void)
{
	static const char *const cases[][2] = {
	    {"CREATE ROLE a PASSWORD 'x' LOGIN",
		"CREATE ROLE a PASSWORD <redacted>"},
	    {"alter user a password\"x\"", "alter user a password <redacted>"},
	    {"alter role a password x", "alter role a password <redacted>"},
	    {"altr role a password 'x", "altr role a password <redacted>"},
	    {"alter/* x */role a password/**/$$x$$",
		"alter/* x */role a password <redacted>"},
	    {"alter/* x */role a password'x'",
		"alter/* x */role a password <redacted>"},
	    {"do $$ begin execute format('alter role a password %L', 'x'); end "
	     "$$",
		"do $$ begin execute format('alter role a password <redacted>"},
	    {"create table users (password text)", NULL},
	    {"select password, 'password', 'x' from t", NULL},
	    {"create role password_admin", NULL},
	    {"create user a with pass x", "create user a with <redacted>"},
	    {"create role a login connection limit -1 valid until 'x' in role "
	     "b, c admin d; select 1, x",
		NULL},
	    {"alter role a in database b set c = d", NULL},
	    {"alter group a add user b", NULL},
	    {"select role, pass from t", NULL},
	    {"backup to 's3://b/a?X-Amz-Date=1&X-Amz-Signature=x'",
		"backup to 's3 <redacted>"},
	    {"restore t from 's3://id:x/y@b/a'",
		"restore t from 's3 <redacted>"},
	    {"select 'https://h:80/a?design=1&to=b@c', 'ftp://me@h/sig=1'",
		NULL},
	};
	struct arena *a = arena_new(NULL, "t");
	struct buf b;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		buf_init(&b, a);
		sql_put_redacted(&b, str_c(cases[i][0]));
		CHECK(is(&b, cases[i][cases[i][1] != NULL]));
	}
	arena_free(a);
}

#define X SQL_SECRET

static const struct {
	enum sql_text_kind kind;
	const char *text, *want; /* NULL: unchanged */
} redactions[] = {
    {SQL_TEXT_VALID, "insert into t values ('a') -- b", NULL},
    {SQL_TEXT_VALID, "backup to 's3://bucket/a'", NULL},
    {SQL_TEXT_VALID, "create table u (password text)", NULL},
    {SQL_TEXT_VALID, "select a.password = b.password, pwd = $1", NULL},
    {SQL_TEXT_VALID, "ALTER ROLE a PASSWORD E'x'\n'y' LOGIN; drop table t",
	"ALTER ROLE a PASSWORD " X " LOGIN; drop table t"},
    {SQL_TEXT_VALID, "/* password 'x' */drop table t", " drop table t"},
    {SQL_TEXT_VALID,
	"do $$ declare p text := 'x'; begin execute "
	"format('alter role a password %L', p); end $$",
	"do $$ declare p text := " X
	"; begin execute format($q1$alter role a password %L$q1$, p); "
	"end$$"},
    {SQL_TEXT_VALID, "/* pwd */do $a$drop table t$a$", " do $$drop table t$$"},
    {SQL_TEXT_VALID, "do language plpgsql E'\\x64rop '\n'f(''x'')' --pwd",
	"do language plpgsql $$drop f(" X ")$$"},
    {SQL_TEXT_VALID, "do U&'!0061 pwd' uescape '!'", "do $$a pwd$$"},
    {SQL_TEXT_VALID, "create function pwd(language plx) as 'drop '\n't'",
	"create function pwd(language plx) as $$drop t$$"},
    {SQL_TEXT_VALID, "do $$pwd int := 12; a := 1$$",
	"do $$pwd int := " X "; a := " X "$$"},
    {SQL_TEXT_VALID, "do $$execute format('password %L', 123)$$",
	"do $$execute format($q1$password %L$q1$, " X ")$$"},
    {SQL_TEXT_VALID, "do 'pwd text default 1.5e3; f(0x1F, 1_000, $1)'",
	"do $$pwd text default " X "; f(" X ", " X ", $1)$$"},
    {SQL_TEXT_VALID, "do 'pwd text default \"x\"'",
	"do $$pwd text default " X "$$"},
    {SQL_TEXT_VALID, "create function f(pwd int default 1)",
	"create function f(pwd int default " X ")"},
    {SQL_TEXT_VALID, "do 'grant a to b identified by x-1.y; c'",
	"do $$grant a to b identified by " X "; c$$"},
    {SQL_TEXT_VALID, "do 'alter user a identified with m by \"x\"'",
	"do $$alter user a identified with m by " X "$$"},
    {SQL_TEXT_VALID, "do 'for i in a..identified by 1+f()'",
	"do $$for i in a..identified by " X "f()$$"},
    {SQL_TEXT_INVALID, "create user a identified by x", "create user a " X},
    {SQL_TEXT_INVALID, "grant a to b identified by x",
	"grant a to b identified by " X},
    {SQL_TEXT_INVALID, "begin; crate role a login my_secret",
	"begin; crate role a login " X},
    {SQL_TEXT_INVALID, "create role a 1234", "create role a " X},
    {SQL_TEXT_INVALID, "set app.pass x", "set app.pass " X},
    {SQL_TEXT_INVALID, "select role, a frm t", NULL},
    {SQL_TEXT_VALID, "do $$create role a pasword 'x' login; drop table t$$",
	"do $$create role a " X " " X " login; drop table t$$"},
    {SQL_TEXT_VALID, "do 'alter user a with x-y; alter role a set b = c'",
	"do $$alter user a with " X "-" X "; alter role a set b = c$$"},
    {SQL_TEXT_VALID, "do $$execute format('create role %I admin b', r)$$",
	"do $$execute format($q1$create role %I admin b$q1$, r)$$"},
    {SQL_TEXT_VALID, "create role a valid until '2030-01-01'", NULL},
    {SQL_TEXT_DYNAMIC, "call p('x', 1) -- y", "call p(" X ", " X ")"},
    {SQL_TEXT_VALID, "do 'alter role a password x'",
	"do $$alter role a password " X "$$"},
    {SQL_TEXT_VALID, "do $$execute 'password 'x-1''; f('a',b,'c')$$",
	"do $$execute $q1$password$q1$" X "; f(" X ",b," X ")$$"},
    {SQL_TEXT_VALID, "do 'alter role a password x-y!;b'",
	"do $$alter role a password " X ";b$$"},
    {SQL_TEXT_VALID, "do 'pwd := \"x\"; f(\"pwd=x\", \"pwd\")'",
	"do $$pwd := " X "; f(" X ", \"pwd\")$$"},
    {SQL_TEXT_VALID, "do 'pwd(\"x\")' language 'plperl'",
	"do " X " language " X},
    {SQL_TEXT_VALID, "do $$ pwd := 'it's x' $$", "do " X},
    {SQL_TEXT_VALID, "do 'pwd(\"x\")' language plperl",
	"do " X " language plperl"},
    {SQL_TEXT_VALID, "alter subscription s connection 'x'",
	"alter subscription s connection " X},
    {SQL_TEXT_VALID, "create user mapping for a server s options (k 'x')",
	"create user mapping for a server s options (k " X ")"},
    {SQL_TEXT_VALID, "backup to 's3://k:x/y@b'", "backup to " X},
    {SQL_TEXT_VALID, "backup to 's3://b?key=x'", "backup to " X},
    {SQL_TEXT_VALID, "set app.passphrase to x", "set app.passphrase to " X},
    {SQL_TEXT_VALID, "select pgp_sym_encrypt(a, 'x')",
	"select pgp_sym_encrypt(a, " X ")"},
    {SQL_TEXT_SENSITIVE, "execute p('x', 1)", "execute p(" X ", 1)"},
    {SQL_TEXT_INVALID, "alter role a password 'it's x'",
	"alter role a password " X},
    {SQL_TEXT_INVALID, "alter role a pasword 'x'", "alter role a " X},
    {SQL_TEXT_INVALID, "backup to s3://k:x@b", "backup to s3 " X},
    {SQL_TEXT_INVALID, "do $$ p := 'x'; password", "do " X},
    {SQL_TEXT_MESSAGE, "the password of 'a' has expired", NULL},
    {SQL_TEXT_VALID, "set a.secret = -12", "set a.secret = -" X},
    {SQL_TEXT_MESSAGE, "{\\\"pwd\\\":\\\"x\\\"}", "{\\\"pwd " X},
    {SQL_TEXT_MESSAGE, "pwd\n= x", "pwd " X},
    {SQL_TEXT_MESSAGE, "host=a password=x", "host=a password " X},
    {SQL_TEXT_MESSAGE, "run alter role a password 'x'",
	"run alter role a password " X},
};

static void
logs_get_no_secrets(void)
{
	struct arena *a = arena_new(NULL, "t");
	struct buf b;

	for (size_t i = 0; i < sizeof redactions / sizeof *redactions; i++) {
		buf_init(&b, a);
		sql_redact(
		    &b, str_c(redactions[i].text), redactions[i].kind, 1000);
		CHECK(is(&b, redactions[i].want ? redactions[i].want
						: redactions[i].text));
	}
	arena_free(a);
}

static void
addresses_lose_their_credentials(void)
{
	static const char *const cases[][2] = {
	    {"open \"https://h/c?sig=x\": no", "open \"https://" X "\": no"},
	    {"s3://k:x/y@b and s3://b/c", "s3://" X " and s3://b/c"},
	    {"no credentials: /a?b", "no credentials: /a?b"},
	};
	struct arena *a = arena_new(NULL, "t");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_STR(arena_cstr(a, sql_redact_urls(a, str_c(cases[i][0]))),
		    cases[i][1]);
	arena_free(a);
}

static void
an_error_quotes_only_what_its_statement_shows(void)
{
	static const char *const cases[][2] = {
	    {"relation \"users\" does not exist", NULL},
	    {"violates constraint \"own\"", NULL},
	    {"invalid input: \"ten\"", NULL},
	    {"division by zero", NULL},
	    {"invalid input: \"x\"", "invalid input: " X},
	    {"invalid input: \"ten\" x \"ten\"", "invalid input: " X},
	    {"out of range: 1-2", "out of range: " X},
	    {"near \"x\" in \"users\"", "near " X},
	    {"near \"\"x", "near " X},
	    {"near 'x", "near " X},
	    {"near \"users\" pwd=x", "near \"users\" pwd " X},
	};
	struct arena *a = arena_new(NULL, "t");

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		struct err *e = ERR(a, "22000", "%s", cases[i][0]);
		struct sql_shown_error shown;

		e->constraint = "own";
		e->detail = e->hint = "x";
		shown = sql_redact_error(
		    a, e, STR("select 'ten' from Users"), false);
		CHECK_STR(arena_cstr(a, shown.message),
		    cases[i][1] ? cases[i][1] : cases[i][0]);
		CHECK(!shown.detail.len && !shown.hint.len);
	}
	arena_free(a);
}

/* An unbounded look past each word would take minutes. */
static void
nested_comments_end_the_search(void)
{
	struct arena *a = arena_new(NULL, "t");
	struct buf b;

	buf_init(&b, a);
	for (int i = 0; i < 80000; i++)
		buf_str(&b, STR("password /*"));
	for (int i = 0; i < 80000; i++)
		buf_str(&b, STR("*/"));
	CHECK(str_eq(sql_before_password(buf_view(&b)), STR("password")));
	arena_free(a);
}

static void
an_outline_has_no_values(void)
{
	static const char *const cases[][2] = {
	    {"select a, \"B\" /* x */ from t where c = 'x' and d > -1.5e3 -- x",
		"select a, \"B\" from t where c = ? and d > -?"},
	    {"insert into t values (e'\\'x', $q$x$q$, u&'x', x'1f', 0x1f, $1)",
		"insert into t values (?, ?, ?, ?, ?, $1)"},
	    {"select 1; set a.b to x; (table t)",
		"select ?; set ...; (table t)"},
	    {"do $$ x; select x $$", "do ..."},
	    {"'x'", "? ..."},
	    {"select 'it's x', 'it's x'", "select ? ..."},
	    {"select 'a\\' x \\''", "select ? ..."},
	    {"select 'x", "select ..."},
	    {"select /* x", "select ..."},
	    {"", ""},
	};
	struct arena *a = arena_new(NULL, "t");
	struct buf b;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		buf_init(&b, a);
		sql_outline(&b, str_c(cases[i][0]));
		CHECK(is(&b, cases[i][1]));
	}
	arena_free(a);
}

CU_MAIN("normalize", {"an_outline_has_no_values", an_outline_has_no_values},
    {"nested_comments_end_the_search", nested_comments_end_the_search},
    {"an_error_quotes_only_what_its_statement_shows",
	an_error_quotes_only_what_its_statement_shows},
    {"addresses_lose_their_credentials", addresses_lose_their_credentials},
    {"logs_get_no_secrets", logs_get_no_secrets},
    {"constants_become_parameters", constants_become_parameters},
    {"the_id_depends_on_the_tokens", the_id_depends_on_the_tokens},
    {"passwords_are_cut_off", passwords_are_cut_off})
