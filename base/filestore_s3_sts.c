/* Exchanges a web identity token for temporary credentials, with the action
 * AssumeRoleWithWebIdentity of a security token service (STS). The request is
 * not signed, because the token is its proof.
 *
 * As for S3, errors are made only from status numbers and error codes. */
#include <time.h>

#include "base/clock.h"
#include "base/filestore_s3.h"
#include "base/text_file.h"

#define REPLY_MAX         65536u
#define LASTS_SECONDS_MAX 86400
#define CREDENTIALS       "AssumeRoleWithWebIdentityResult/Credentials/"

const char *
filestore_s3_load_token(struct arena *a, const char *path, const char **token)
{
	struct str text;
	const char *problem = filestore_s3_load_text(a, path, &text);

	if (problem)
		return problem;
	text = text_trimmed(text);
	*token = arena_cstr(a, text);
	if (!text.len)
		return "the file is empty";
	return filestore_s3_is_word(*token, "")
		   ? NULL
		   : "the token contains an invalid character";
}

/* ---- the reply ---- */

/* Takes a time of RFC 3339, and drops the fraction of a second. */
static bool
parse_time(const char *text, int64_t *seconds)
{
	struct tm tm = {0};
	long offset;

	text = strptime(text, "%Y-%m-%dT%H:%M:%S", &tm);
	if (text && *text == '.')
		text += 1 + strspn(text + 1, "0123456789");
	if (text)
		text = strptime(text, "%z", &tm);
	if (!text || *text)
		return false;
	offset = tm.tm_gmtoff;
	*seconds = (int64_t)timegm(&tm) - offset;
	return true;
}

bool
filestore_s3_parse_grant(
    const struct s3_document *reply, int64_t now, struct s3_grant *out)
{
	int64_t end;

	out->credentials = (struct s3_credentials){
	    filestore_s3_field(reply, CREDENTIALS "AccessKeyId"),
	    filestore_s3_field(reply, CREDENTIALS "SecretAccessKey"),
	    filestore_s3_field(reply, CREDENTIALS "SessionToken")};
	if (strcmp(reply->root, "AssumeRoleWithWebIdentityResponse") != 0 ||
	    !filestore_s3_are_valid(&out->credentials) ||
	    !*out->credentials.token ||
	    !parse_time(
		filestore_s3_field(reply, CREDENTIALS "Expiration"), &end) ||
	    end <= now)
		return false;
	if (end - now > LASTS_SECONDS_MAX)
		end = now + LASTS_SECONDS_MAX;
	out->lasts_us = (uint64_t)(end - now) * 1000000;
	return true;
}

/* ---- failures ---- */

static struct s3_sts_failure *
outage(struct arena *a, const char *hint, const char *text)
{
	struct s3_sts_failure *f = NEW(a, struct s3_sts_failure);

	*f = (struct s3_sts_failure){.sqlstate = ERRCODE_IO_ERROR,
	    .hint = hint,
	    .text = text,
	    .is_outage = true};
	return f;
}

/* An expired token counts as an outage, since another program renews it. */
static const struct s3_sts_failure *
refusal(struct arena *a, long received, const struct s3_document *reply,
    const char *token)
{
	const char *code = filestore_s3_error_code(reply);
	long status = filestore_s3_status(received, reply);
	bool is_faulty = status >= 500 || status == 408 || status == 429 ||
			 strstr(code, "Throttling") ||
			 strcmp(code, "IDPCommunicationError") == 0;
	struct s3_sts_failure *f = outage(a, NULL,
	    arena_printf(a, "the token service %s (HTTP %ld, %s)",
		is_faulty ? "failed" : "refused the web identity", received,
		filestore_s3_shown_code(
		    code, (const char *const[]){token, NULL})));

	if (is_faulty)
		return f;
	f->sqlstate = ERRCODE_INSUFFICIENT_PRIVILEGE;
	f->hint = "Check the token file, s3.role_arn, the role's trust policy "
		  "and s3.sts_endpoint.";
	f->is_outage = str_has_prefix(str_c(code), STR("ExpiredToken"));
	return f;
}

static const struct s3_sts_failure *
no_reply(struct arena *a, enum s3_outcome outcome, const char *why)
{
	struct s3_sts_failure *f =
	    outage(a, "Check s3.sts_endpoint and the network.",
		"the token service sent an invalid reply");

	if (outcome == S3_BROKEN || outcome == S3_UNTRUSTED)
		f->text = arena_printf(
		    a, "the connection to the token service failed: %s", why);
	if (outcome == S3_UNTRUSTED) {
		f->hint = "Check s3.sts_endpoint and s3.ca_file.";
		f->is_outage = false;
	} else if (outcome == S3_TIMED_OUT) {
		f->text = "the token service did not answer in time";
	} else if (outcome == S3_INTERRUPTED) {
		f->sqlstate = ERRCODE_QUERY_CANCELED;
		f->hint = NULL;
		f->text = "the request to the token service was canceled";
	}
	return f;
}

/* ---- the request ---- */

/* The token goes into the body, because servers log URLs. Some services take
 * the permissions from the token, and need no role. */
static struct str
form(struct arena *a, const struct s3_access *access, const char *token)
{
	return str_c(arena_printf(a,
	    "Action=AssumeRoleWithWebIdentity&Version=2011-06-15%s%s"
	    "&RoleSessionName=%s&WebIdentityToken=%s",
	    *access->role ? "&RoleArn=" : "",
	    filestore_s3_escape(a, access->role, false),
	    filestore_s3_escape(a, access->session, false),
	    filestore_s3_escape(a, token, false)));
}

const struct s3_sts_failure *
filestore_s3_assume_role(struct arena *a, const struct s3_access *access,
    const char *ca_file, uint64_t timeout_us, struct s3_grant *out)
{
	struct str body;
	struct buf reply;
	struct s3_exchange x = {.method = "POST",
	    .url = access->sts_endpoint,
	    .ca_file = ca_file,
	    .body = &body,
	    .timeout_us = timeout_us,
	    .reply_max = REPLY_MAX,
	    .reply = &reply};
	const char *token = "";
	const char *problem = filestore_s3_load_token(a, access->file, &token);
	struct s3_document document;
	enum s3_outcome outcome;
	void *connections = NULL;

	if (problem)
		return outage(a, NULL,
		    arena_printf(a, "could not read the web identity token: %s",
			problem));
	body = form(a, access, token);
	buf_init(&reply, a);
	filestore_s3_header(
	    &x.headers, "content-type", "application/x-www-form-urlencoded");
	outcome = filestore_s3_exchange(&connections, a, &x);
	filestore_s3_disconnect(&connections);
	if (outcome != S3_DONE)
		return no_reply(a, outcome, x.why);
	if (!filestore_s3_xml(a, buf_view(&reply), &document) &&
	    filestore_s3_begins_error(buf_view(&reply)))
		return no_reply(a, S3_MALFORMED, NULL);
	if (filestore_s3_status(x.status, &document) != 200)
		return refusal(a, x.status, &document, token);
	/* The service's own date makes the lifetime independent of this clock.
	 */
	if (!x.date)
		x.date = (int64_t)(clock_wall_us() / 1000000);
	return filestore_s3_parse_grant(&document, x.date, out)
		   ? NULL
		   : no_reply(a, S3_MALFORMED, NULL);
}
