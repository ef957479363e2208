/* Reads and checks the options for S3. An error never shows a value. */
#include <errno.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/conf.h"
#include "base/filestore_s3.h"

#define REGION_CHARACTERS "abcdefghijklmnopqrstuvwxyz0123456789-"

static const char *
variable(const char *name, const char *otherwise)
{
	const char *value = getenv(name);

	return value && *value ? value : otherwise;
}

static const char *
option(const struct conf *c, const char *name, const char *otherwise)
{
	const char *value = conf_text(c, name);

	return *value ? value : otherwise;
}

static struct err *
check_word(
    struct arena *a, const char *name, const char *value, const char *forbidden)
{
	return filestore_s3_is_word(value, forbidden)
		   ? NULL
		   : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			 "%s contains an invalid character", name);
}

static struct err *
take_word(struct arena *a, const struct conf *c, const char *name,
    const char *forbidden, const char **out)
{
	*out = conf_text(c, name);
	return **out ? check_word(a, name, *out, forbidden)
		     : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			   "s3.endpoint requires %s", name);
}

static struct err *
check_endpoint(struct arena *a, const char *name, const char *value)
{
	return filestore_s3_host(value).len
		   ? NULL
		   : ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			 "%s must be https://host[:port] or http://host[:port]",
			 name);
}

/* ---- credentials ---- */

/* A token for another kind of server must not go to AWS by default. */
const char *
filestore_s3_default_sts(
    struct arena *a, const char *endpoint, const char *region)
{
	static const char *const domains[] = {
	    ".amazonaws.com", ".amazonaws.com.cn"};
	const char *named =
	    variable("AWS_ENDPOINT_URL_STS", variable("AWS_ENDPOINT_URL", ""));
	struct str host = filestore_s3_host(endpoint);

	region = variable("AWS_REGION", variable("AWS_DEFAULT_REGION", region));
	if (*named || !host.len || region[strspn(region, REGION_CHARACTERS)])
		return named;
	host.len = strcspn(host.p, ":/");
	for (size_t i = 0; i < sizeof domains / sizeof *domains; i++) {
		struct str domain = str_c(domains[i]);

		if (host.len > domain.len &&
		    str_ieq(str_skip(host, host.len - domain.len), domain))
			return arena_printf(
			    a, "https://sts.%s%s", region, domains[i]);
	}
	return "";
}

static struct err *
read_web_identity(struct arena *a, const struct conf *c,
    const struct s3_conf *conf, struct s3_access *out)
{
	const char *token, *problem;

	out->source = S3_FROM_WEB_IDENTITY;
	out->file = option(c, "s3.web_identity_token_file",
	    variable("AWS_WEB_IDENTITY_TOKEN_FILE", ""));
	out->role = option(c, "s3.role_arn", variable("AWS_ROLE_ARN", ""));
	out->session = option(c, "s3.role_session_name",
	    variable("AWS_ROLE_SESSION_NAME", "skaidb"));
	out->sts_endpoint =
	    option(c, "s3.sts_endpoint", conf->default_sts_endpoint);
	if (!*out->file)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "s3.role_arn requires s3.web_identity_token_file or "
		    "AWS_WEB_IDENTITY_TOKEN_FILE");
	if (!*out->sts_endpoint)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "a web identity requires s3.sts_endpoint or "
		    "AWS_ENDPOINT_URL_STS for this s3.endpoint and region");
	TRY(check_endpoint(
	    a, "s3.sts_endpoint or AWS_ENDPOINT_URL_STS", out->sts_endpoint));
	TRY(check_word(a, "s3.role_arn or AWS_ROLE_ARN", out->role, ""));
	TRY(check_word(a, "s3.role_session_name or AWS_ROLE_SESSION_NAME",
	    out->session, ""));
	problem = filestore_s3_load_token(a, out->file, &token);
	return problem
		   ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
			 "could not read the web identity token: %s", problem)
		   : NULL;
}

/* A platform may set AWS's variables for all its programs, so they do not
 * replace keys that the operator has given. */
static bool
has_web_identity(const struct conf *c)
{
	if (*conf_text(c, "s3.web_identity_token_file") ||
	    *conf_text(c, "s3.role_arn"))
		return true;
	return *variable("AWS_WEB_IDENTITY_TOKEN_FILE", "") &&
	       !*conf_text(c, "s3.access_key_id") &&
	       !*conf_text(c, "s3.secret_access_key");
}

static struct err *
read_credentials(struct arena *a, const struct conf *c,
    const struct s3_conf *conf, struct s3_access *out,
    struct s3_credentials *keys)
{
	const char *problem;

	out->file = conf_text(c, "s3.credentials_file");
	if (*out->file) {
		out->source = S3_FROM_FILE;
		problem = filestore_s3_load_credentials(a, out->file, keys);
		return problem ? ERR(a, ERRCODE_CONFIG_FILE_ERROR,
				     "could not read s3.credentials_file: %s",
				     problem)
			       : NULL;
	}
	if (has_web_identity(c))
		return read_web_identity(a, c, conf, out);
	out->source = S3_FROM_OPTIONS;
	TRY(take_word(a, c, "s3.access_key_id", ",", &keys->key_id));
	TRY(take_word(a, c, "s3.secret_access_key", "", &keys->secret));
	keys->token = conf_text(c, "s3.session_token");
	return check_word(a, "s3.session_token", keys->token, "");
}

/* ---- all options ---- */

static struct err *
read_encryption(struct arena *a, const struct conf *c, struct s3_access *out)
{
	bool uses_kms;

	out->kms_key_id = conf_text(c, "s3.kms_key_id");
	out->encryption = option(
	    c, "s3.server_side_encryption", *out->kms_key_id ? "aws:kms" : "");
	uses_kms = strcmp(out->encryption, "aws:kms") == 0 ||
		   strcmp(out->encryption, "aws:kms:dsse") == 0;
	if (*out->encryption && !uses_kms &&
	    strcmp(out->encryption, "AES256") != 0)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "s3.server_side_encryption must be AES256, aws:kms or "
		    "aws:kms:dsse");
	if (*out->kms_key_id && !uses_kms)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "s3.kms_key_id cannot be used with "
		    "s3.server_side_encryption = AES256");
	return check_word(a, "s3.kms_key_id", out->kms_key_id, "");
}

struct err *
filestore_s3_read_access(struct arena *a, const struct conf *c,
    const struct s3_conf *conf, struct s3_access *out,
    struct s3_credentials *keys)
{
	*out =
	    (struct s3_access){.role = "", .session = "", .sts_endpoint = ""};
	*keys = (struct s3_credentials){"", "", ""};
	TRY(read_credentials(a, c, conf, out, keys));
	return read_encryption(a, c, out);
}

bool
filestore_s3_reloads(const char *name)
{
	static const char *const names[] = {"s3.access_key_id",
	    "s3.secret_access_key", "s3.session_token", "s3.credentials_file",
	    "s3.web_identity_token_file", "s3.role_arn", "s3.role_session_name",
	    "s3.sts_endpoint", "s3.server_side_encryption", "s3.kms_key_id"};

	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcmp(name, names[i]) == 0)
			return true;
	return false;
}

/* Only the calling thread reloads the file, so the values belong together. */
struct err *
filestore_s3_reload(
    struct arena *a, const struct conf *c, const struct s3_conf *conf)
{
	struct s3_credentials keys;
	struct s3_access access;

	if (!*conf->endpoint)
		return NULL;
	TRY(filestore_s3_read_access(a, c, conf, &access, &keys));
	filestore_s3_set_access(&access, &keys);
	return NULL;
}

struct err *
filestore_s3_setup(struct arena *a, const struct conf *c, struct s3_conf *out)
{
	*out = (struct s3_conf){.endpoint = conf_text(c, "s3.endpoint"),
	    .ca_file = conf_text(c, "s3.ca_file"),
	    .path_style = conf_bool(c, "s3.path_style"),
	    .part_size = (size_t)conf_int(c, "s3.part_size"),
	    .timeout_us = (uint64_t)conf_int(c, "s3.timeout"),
	    .retry_us = (uint64_t)conf_int(c, "s3.retry_time"),
	    .retries = (unsigned)conf_int(c, "s3.retries")};
	if (!*out->endpoint)
		return NULL;
	TRY(check_endpoint(a, "s3.endpoint", out->endpoint));
	TRY(take_word(a, c, "s3.region", ":/,", &out->region));
	out->default_sts_endpoint =
	    filestore_s3_default_sts(a, out->endpoint, out->region);
	TRY(filestore_s3_reload(a, c, out));
	if (*out->ca_file && access(out->ca_file, R_OK) != 0)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "could not read s3.ca_file: %s", strerror(errno));
	return filestore_s3_init(a);
}
