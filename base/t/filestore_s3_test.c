/* The options for S3 and the replies of a token service. Sends no request. */
#include "base/filestore_s3.h"

#include <unistd.h>

#include "base/filestore_conf.h"
#include "regress/lib/cu.h"

#define KEYS "--s3-access-key-id=id --s3-secret-access-key=secret "
#define NOON 1798891200 /* 2027-01-02T12:00:00Z */

static struct arena *
begin(void)
{
	MUST(clearenv() == 0);
	return arena_new(NULL, "test");
}

static void
set(const char *name, const char *value)
{
	MUST(setenv(name, value, 1) == 0);
}

static void
only_aws_has_a_default_token_service(void)
{
	static const char *const cases[][3] = {
	    {"https://s3.eu-west-1.amazonaws.com", "eu-west-1",
		"https://sts.eu-west-1.amazonaws.com"},
	    {"http://S3.AmazonAWS.com:80/", "us-east-1",
		"https://sts.us-east-1.amazonaws.com"},
	    {"https://s3.cn-north-1.amazonaws.com.cn", "cn-north-1",
		"https://sts.cn-north-1.amazonaws.com.cn"},
	    {"https://s3.example.com", "us-east-1", ""},
	    {"https://s3.amazonaws.com.example.com", "us-east-1", ""},
	    {"https://s3-amazonaws.com", "us-east-1", ""},
	    {"https://s3.amazonaws.com", "example.com#", ""},
	    {"", "us-east-1", ""}};
	const char *aws = "https://s3.amazonaws.com";
	struct arena *a = begin();

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
		CHECK_STR(filestore_s3_default_sts(a, cases[i][0], cases[i][1]),
		    cases[i][2]);
	set("AWS_DEFAULT_REGION", "b");
	CHECK_STR(filestore_s3_default_sts(a, aws, "a"),
	    "https://sts.b.amazonaws.com");
	set("AWS_REGION", "c");
	CHECK_STR(filestore_s3_default_sts(a, aws, "a"),
	    "https://sts.c.amazonaws.com");
	set("AWS_ENDPOINT_URL", "http://127.0.0.1:1");
	CHECK_STR(filestore_s3_default_sts(a, aws, "a"), "http://127.0.0.1:1");
	set("AWS_ENDPOINT_URL_STS", "http://127.0.0.1:2");
	CHECK_STR(filestore_s3_default_sts(a, aws, "a"), "http://127.0.0.1:2");
	arena_free(a);
}

/* Returns the error's message, or "". */
static const char *
read_flags(struct arena *a, const char *flags, struct s3_access *out)
{
	static const struct conf_item items[] = {FILESTORE_CONF_ITEMS, {0}};
	const struct s3_conf conf = {
	    .default_sts_endpoint = filestore_s3_default_sts(a, "", "")};
	char *argv[16] = {NULL}, *rest = arena_strdup(a, flags);
	struct s3_credentials keys;
	const struct err *e;
	struct conf *c;
	int argc = 1;

	while ((argv[argc] = strtok_r(rest, " ", &rest)))
		argc++;
	MUST(!conf_load(a, "test", items, argc, argv, &c));
	e = filestore_s3_read_access(a, c, &conf, out, &keys);
	return e ? e->message : "";
}

static bool
refuses(struct arena *a, const char *flags, const char *words)
{
	struct s3_access x;

	return strstr(read_flags(a, flags, &x), words) != NULL;
}

static void
options_come_before_the_variables_of_aws(void)
{
	char path[] = "/tmp/skaidb-token.XXXXXX";
	struct arena *a = begin();
	int fd = mkstemp(path);
	struct s3_access x;

	CHECK(refuses(a, "", "requires s3.access_key_id"));
	CHECK(refuses(a, "--s3-role-arn=r", "requires s3.web_identity_token"));
	set("AWS_WEB_IDENTITY_TOKEN_FILE", path);
	CHECK(refuses(a, "", "requires s3.sts_endpoint"));
	set("AWS_ENDPOINT_URL_STS", "http://127.0.0.1:1");
	CHECK(refuses(a, "", "the file is empty"));
	MUST(write(fd, "a.b.c\r\n", 7) == 7);
	MUST(!*read_flags(a, "", &x));
	CHECK(x.source == S3_FROM_WEB_IDENTITY && !*x.role);
	CHECK_STR(x.session, "skaidb");

	set("AWS_ROLE_ARN", "theirs");
	set("AWS_ROLE_SESSION_NAME", "pod");
	MUST(!*read_flags(a, "", &x));
	CHECK_STR(x.role, "theirs");
	CHECK_STR(x.session, "pod");
	CHECK(!*read_flags(a, KEYS, &x) && x.source == S3_FROM_OPTIONS);
	MUST(!*read_flags(a,
	    KEYS "--s3-role-arn=ours --s3-role-session-name=db "
		 "--s3-sts-endpoint=http://127.0.0.1:2",
	    &x));
	CHECK(x.source == S3_FROM_WEB_IDENTITY);
	CHECK_STR(x.role, "ours");
	CHECK_STR(x.session, "db");
	CHECK_STR(x.sts_endpoint, "http://127.0.0.1:2");

	CHECK(refuses(a, "--s3-sts-endpoint=127.0.0.1", "must be https://"));
	CHECK(refuses(a, "--s3-role-arn=a\nb", "invalid character"));
	CHECK(refuses(a, "--s3-web-identity-token-file=/tmp", "directory"));
	MUST(write(fd, "more", 4) == 4);
	CHECK(refuses(a, "", "invalid character"));
	MUST(ftruncate(fd, 1 << 20) == 0);
	CHECK(refuses(a, "", "too large"));
	CHECK(close(fd) == 0 && unlink(path) == 0);
	arena_free(a);
}

static void
a_key_id_implies_kms(void)
{
	struct arena *a = begin();
	struct s3_access x;

	CHECK(!*read_flags(a, KEYS, &x) && !*x.encryption);
	MUST(!*read_flags(a, KEYS "--s3-kms-key-id=alias/k", &x));
	CHECK_STR(x.encryption, "aws:kms");
	CHECK(refuses(a, KEYS "--s3-server-side-encryption=on", "must be"));
	CHECK(refuses(a, KEYS "--s3-kms-key-id=k\r\nx:y", "invalid character"));
	CHECK(refuses(a,
	    KEYS "--s3-kms-key-id=k --s3-server-side-encryption=AES256",
	    "cannot be used"));
	arena_free(a);
}

/* Returns for how many seconds after NOON the credentials last; 0: refused. */
static uint64_t
lasts(struct arena *a, const char *token, const char *expiration)
{
	const char *xml = arena_printf(a,
	    "<AssumeRoleWithWebIdentityResponse>"
	    "<AssumeRoleWithWebIdentityResult><Credentials>"
	    "<AccessKeyId>id</AccessKeyId><SecretAccessKey>s</SecretAccessKey>"
	    "<SessionToken>%s</SessionToken><Expiration>%s</Expiration>"
	    "</Credentials></AssumeRoleWithWebIdentityResult>"
	    "</AssumeRoleWithWebIdentityResponse>",
	    token, expiration);
	struct s3_document reply;
	struct s3_grant grant;

	MUST(filestore_s3_xml(a, str_c(xml), &reply));
	return filestore_s3_parse_grant(&reply, NOON, &grant)
		   ? grant.lasts_us / 1000000
		   : 0;
}

static void
a_grant_needs_a_token_and_a_future(void)
{
	struct arena *a = begin();

	CHECK(lasts(a, "t", "2027-01-02T13:00:00Z") == 3600);
	CHECK(lasts(a, "t", "2027-01-02T12:15:00.123456789Z") == 900);
	CHECK(lasts(a, "t", "2027-01-02T14:00:00+01:30") == 1800);
	CHECK(lasts(a, "t", "9999-12-31T23:59:59Z") == 86400);
	CHECK(!lasts(a, "t", "2027-01-02T12:00:00Z"));
	CHECK(!lasts(a, "t", "2027-01-02T13:00:00"));
	CHECK(!lasts(a, "t", "2027-01-02T13:00:00Zx"));
	CHECK(!lasts(a, "t", ""));
	CHECK(!lasts(a, "", "2027-01-02T13:00:00Z"));
	CHECK(!lasts(a, "t&#10;x: y", "2027-01-02T13:00:00Z"));
	arena_free(a);
}

static void
an_error_code_reveals_no_secret(void)
{
	static const char *const secrets[] = {"", "eyJhbGci.eyJzdWIi", NULL};
	static const char *const hidden[] = {
	    "", "eyJhbGci", "BadeyJhbGci.eyJzdWIi", "a\"b", "a\nb"};

	CHECK_STR(filestore_s3_shown_code("KMS.DisabledException", secrets),
	    "KMS.DisabledException");
	for (size_t i = 0; i < sizeof hidden / sizeof *hidden; i++)
		CHECK_STR(filestore_s3_shown_code(hidden[i], secrets),
		    "no error code");
}

static void
an_error_under_status_200_gets_its_usual_status(void)
{
	static const struct {
		long received, usual;
		const char *xml;
	} cases[] = {{200, 200, "<DeleteResult/>"}, {200, 500, "<Error/>"},
	    {200, 500, "<Error><Code>Unheard</Code></Error>"},
	    {200, 403, "<Error><Code>InvalidAccessKeyId</Code></Error>"},
	    {200, 400, "<Error><Code>InvalidPart</Code></Error>"},
	    {200, 501, " \n<Error><Code>NotImplemented</Code></Error>"},
	    {409, 409, "<Error><Code>NoSuchKey</Code></Error>"},
	    {200, 503,
		"<DeleteResult><Error><Key>k</Key><Code>SlowDown</Code></Error>"
		"</DeleteResult>"}};
	struct arena *a = begin();
	struct s3_document d;

	for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
		MUST(filestore_s3_xml(a, str_c(cases[i].xml), &d));
		CHECK(filestore_s3_status(cases[i].received, &d) ==
		      cases[i].usual);
	}
	CHECK(filestore_s3_begins_error(STR(" <Er")));
	CHECK(!filestore_s3_begins_error(STR("<html>")));
	CHECK(!filestore_s3_begins_error(STR(" ")));
	arena_free(a);
}

CU_MAIN("filestore_s3",
    {"an_error_under_status_200_gets_its_usual_status",
	an_error_under_status_200_gets_its_usual_status},
    {"only_aws_has_a_default_token_service",
	only_aws_has_a_default_token_service},
    {"options_come_before_the_variables_of_aws",
	options_come_before_the_variables_of_aws},
    {"a_key_id_implies_kms", a_key_id_implies_kms},
    {"a_grant_needs_a_token_and_a_future", a_grant_needs_a_token_and_a_future},
    {"an_error_code_reveals_no_secret", an_error_code_reveals_no_secret})
