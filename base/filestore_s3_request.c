/* One request to S3 through libcurl: timeouts, retries and errors.
 *
 * Servers quote credentials in their messages, and libcurl quotes the endpoint.
 * So errors are made only from status numbers and error codes. */
#include <ctype.h>
#include <curl/curl.h>
#include <errno.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/filestore_s3.h"

#define DOCUMENT_MAX     (8u << 20)
#define CODE_MAX         48u
#define ETAG_MAX         200u
#define PROGRESS_BYTES   65536
#define LENGTHY_FACTOR   10u
#define POLL_MS          50
#define BACKOFF_US       100000u
#define BACKOFF_MAX_US   10000000u
#define CLEANUP_PAUSE_US 5000000u
/* After an interrupt: the time for each request, and for all together. */
#define GRACE_US       1000000u
#define GRACE_TOTAL_US 5000000u

enum outcome { DONE, REFUSED, MALFORMED, BROKEN, TIMED_OUT, INTERRUPTED };

struct transfer {
	struct s3_store *store;
	struct s3_request *request;
	struct arena *arena;
	CURL *easy;
	const char *md5; /* of the body, as an ETag */
	CURLcode result;
};

struct err *
filestore_s3_init(struct arena *a)
{
	return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK
		   ? NULL
		   : ERR(a, ERRCODE_IO_ERROR, "could not initialize libcurl");
}

void
filestore_s3_disconnect(struct s3_store *s)
{
	if (s->connections)
		curl_multi_cleanup(s->connections);
	s->connections = NULL;
}

/* ---- the request ---- */

static bool
has_body(const struct s3_request *r)
{
	return strcmp(r->method, "PUT") == 0 || strcmp(r->method, "POST") == 0;
}

/* OpenSSL may lack MD5. The signature covers the body in any case. */
static void
add_md5(struct transfer *t, struct s3_headers *h)
{
	uint8_t sum[16], *base64 = arena_alloc(t->arena, 2 * sizeof sum);
	struct str body = t->request->body;

	t->md5 = "";
	if (!body.len ||
	    !EVP_Digest(body.p, body.len, sum, NULL, EVP_md5(), NULL))
		return;
	EVP_EncodeBlock(base64, sum, sizeof sum);
	filestore_s3_header(h, "content-md5", (const char *)base64);
	t->md5 = arena_printf(
	    t->arena, "\"%s\"", filestore_s3_hex(t->arena, sum, sizeof sum));
}

/* libcurl only reads the list, so it can live in the arena. */
static struct curl_slist *
make_headers(struct transfer *t, const char *path)
{
	const struct s3_request *r = t->request;
	struct s3_headers h = {0};
	struct curl_slist *lines;

	add_md5(t, &h);
	if (has_body(r))
		filestore_s3_header(&h, "content-type",
		    r->root && r->body.len ? "application/xml"
					   : "application/octet-stream");
	filestore_s3_header(&h, "host", t->store->host);
	if (r->condition && *r->condition)
		filestore_s3_header(&h, "if-match", r->condition);
	else if (r->condition)
		filestore_s3_header(&h, "if-none-match", "*");
	if (r->len)
		filestore_s3_header(&h, "range",
		    arena_printf(t->arena, "bytes=%" PRIu64 "-%" PRIu64,
			r->offset, r->offset + r->len - 1));
	filestore_s3_sign(t->arena, &t->store->signer, r, path, &h);
	lines = NEW_N(t->arena, struct curl_slist, h.n);
	for (uint32_t i = 0; i < h.n; i++) {
		lines[i].data = arena_printf(
		    t->arena, "%s: %s", h.list[i].name, h.list[i].value);
		lines[i].next = i + 1 < h.n ? &lines[i + 1] : NULL;
	}
	return lines;
}

static const char *
make_path(const struct transfer *t)
{
	const struct s3_store *s = t->store;

	if (!t->request->name)
		return *s->root ? s->root : "/";
	return filestore_s3_escape(t->arena,
	    arena_printf(
		t->arena, "%s/%s%s", s->root, s->prefix, t->request->name),
	    true);
}

static size_t
receive_ev(char *bytes, size_t size, size_t n, void *arg)
{
	struct s3_request *r = arg;

	if (r->reply.len + size * n > r->len + DOCUMENT_MAX)
		return 0;
	buf_put(&r->reply, bytes, size * n);
	return size * n;
}

/* Requests go only to the endpoint: through no proxy of the environment, and
 * without following redirects. */
static bool
configure(struct transfer *t)
{
	const struct s3_conf *conf = t->store->conf;
	const struct s3_request *r = t->request;
	const char *path = make_path(t);
	const char *url = arena_printf(t->arena, "%s%s%s%s%s", t->store->scheme,
	    t->store->host, path, r->query ? "?" : "",
	    r->query ? r->query : "");
	struct curl_slist *headers = make_headers(t, path);
	CURL *c = t->easy;

	if (*conf->ca_file &&
	    (curl_easy_setopt(c, CURLOPT_CAINFO, conf->ca_file) ||
		curl_easy_setopt(c, CURLOPT_CAPATH, NULL)))
		return false;
	if (has_body(r) && (curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE,
				(curl_off_t)r->body.len) ||
			       curl_easy_setopt(c, CURLOPT_POSTFIELDS,
				   r->body.len ? r->body.p : "")))
		return false;
	return !curl_easy_setopt(c, CURLOPT_URL, url) &&
	       !curl_easy_setopt(c, CURLOPT_PATH_AS_IS, 1L) &&
	       !curl_easy_setopt(c, CURLOPT_PROXY, "") &&
	       !curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, r->method) &&
	       !curl_easy_setopt(c, CURLOPT_USERAGENT, "skaidb") &&
	       !curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L) &&
	       !curl_easy_setopt(
		   c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	       !curl_easy_setopt(c, CURLOPT_HTTPHEADER, headers) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, receive_ev) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEDATA, t->request);
}

/* ---- one attempt ---- */

static bool
grace_is_over(uint64_t start_us)
{
	uint64_t since = filestore_interrupted_us(), now = clock_mono_us();

	return since &&
	       (now > start_us + GRACE_US || now > since + GRACE_TOTAL_US);
}

static enum outcome
await_reply(struct transfer *t)
{
	uint64_t limit_us = t->store->conf->timeout_us *
			    (t->request->lengthy ? LENGTHY_FACTOR : 1);
	uint64_t start_us = clock_mono_us(), progress_us = start_us;
	CURLM *multi = t->store->connections;
	curl_off_t counted = 0, moved = 0;
	int n;

	while (!grace_is_over(start_us)) {
		const CURLMsg *done;

		if (curl_multi_perform(multi, &n) != CURLM_OK)
			return BROKEN;
		done = curl_multi_info_read(multi, &n);
		if (done) {
			t->result = done->data.result;
			return t->result == CURLE_WRITE_ERROR ? MALFORMED
			       : t->result                    ? BROKEN
							      : DONE;
		}
		(void)curl_easy_getinfo(
		    t->easy, CURLINFO_SIZE_UPLOAD_T, &moved);
		moved += (curl_off_t)t->request->reply.len;
		if (moved - counted >= PROGRESS_BYTES) {
			counted = moved;
			progress_us = clock_mono_us();
		} else if (clock_mono_us() - progress_us > limit_us) {
			return TIMED_OUT;
		}
		(void)curl_multi_poll(multi, NULL, 0, POLL_MS, NULL);
	}
	return INTERRUPTED;
}

static const char *
header(const struct transfer *t, const char *name)
{
	struct curl_header *h;

	return curl_easy_header(t->easy, name, 0, CURLH_HEADER, -1, &h)
		   ? ""
		   : arena_strdup(t->arena, h->value);
}

/* The ETag goes back to the server in a header. */
static bool
take_etag(const struct transfer *t)
{
	struct s3_request *r = t->request;

	r->etag = header(t, "ETag");
	r->etag_differs =
	    *t->md5 && strlen(r->etag) == strlen(t->md5) &&
	    strspn(r->etag, "\"0123456789abcdef") == strlen(t->md5) &&
	    strcmp(r->etag, t->md5) != 0 &&
	    !*header(t, "x-amz-server-side-encryption");
	for (const char *p = r->etag; *p; p++)
		if (*p < ' ' || *p > '~')
			return false;
	return strlen(r->etag) <= ETAG_MAX;
}

static bool
is_requested_range(const struct transfer *t)
{
	struct s3_request *r = t->request;
	uint64_t first, end;

	r->size = r->reply.len;
	if (r->status != 206)
		return r->status == 200 && !r->offset && r->size <= r->len;
	return filestore_s3_range(
		   header(t, "Content-Range"), &first, &end, &r->size) &&
	       first == r->offset && end - first == r->reply.len &&
	       (r->reply.len == r->len ||
		   (r->reply.len < r->len && end == r->size));
}

static enum outcome
check_reply(struct transfer *t)
{
	struct s3_request *r = t->request;

	(void)curl_easy_getinfo(t->easy, CURLINFO_RESPONSE_CODE, &r->status);
	if (!take_etag(t))
		return MALFORMED;
	/* An empty object has no range. */
	if (r->status == 416 && r->len && !r->offset) {
		r->size = r->reply.len = 0;
		return DONE;
	}
	if (r->root || r->status / 100 != 2)
		(void)filestore_s3_xml(
		    t->arena, buf_view(&r->reply), &r->document);
	/* A request can fail after the server has sent the status 200. */
	if (r->status / 100 != 2 || strcmp(r->document.root, "Error") == 0)
		return REFUSED;
	if (r->root && strcmp(r->document.root, r->root) != 0)
		return MALFORMED;
	return !r->len || is_requested_range(t) ? DONE : MALFORMED;
}

static enum outcome
attempt(struct transfer *t)
{
	struct s3_request *r = t->request;
	struct s3_store *s = t->store;
	enum outcome outcome;

	r->status = 0;
	r->reply.len = 0;
	r->document = (struct s3_document){.root = ""};
	t->result = CURLE_FAILED_INIT;
	filestore_s3_renew(s);
	if (!s->connections)
		s->connections = curl_multi_init();
	curl_easy_cleanup(t->easy);
	t->easy = curl_easy_init();
	if (!s->connections || !t->easy || !configure(t) ||
	    curl_multi_add_handle(s->connections, t->easy) != CURLM_OK)
		return BROKEN;
	outcome = await_reply(t);
	(void)curl_multi_remove_handle(s->connections, t->easy);
	return outcome == DONE ? check_reply(t) : outcome;
}

/* ---- failures ---- */

static bool
means_full(long status, const char *code)
{
	return status == 507 || strstr(code, "Quota") ||
	       strstr(code, "StorageFull");
}

static bool
may_renew(const struct transfer *t)
{
	return *t->store->conf->credentials_file;
}

/* Whether the server works, and only time can end its refusal. */
static bool
asks_for_patience(const struct transfer *t, enum outcome outcome)
{
	const char *code = filestore_s3_field(&t->request->document, "Code");
	long status = t->request->status;

	if (outcome != REFUSED || means_full(status, code))
		return false;
	return status == 429 || status == 503 ||
	       strcmp(code, "SlowDown") == 0 ||
	       (may_renew(t) && strcmp(code, "ExpiredToken") == 0);
}

static bool
is_temporary(const struct transfer *t, enum outcome outcome)
{
	static const char *const codes[] = {"RequestTimeout", "BadDigest",
	    "IncompleteBody", "XAmzContentSHA256Mismatch", "InternalError",
	    "SlowDown", "OperationAborted", "ConditionalRequestConflict"};
	const char *code = filestore_s3_field(&t->request->document, "Code");
	long status = t->request->status;

	if (outcome != REFUSED)
		return outcome != DONE &&
		       t->result != CURLE_PEER_FAILED_VERIFICATION &&
		       t->result != CURLE_SSL_CACERT_BADFILE;
	for (size_t i = 0; i < sizeof codes / sizeof *codes; i++)
		if (strcmp(code, codes[i]) == 0)
			return true;
	/* The request may have raced with a renewal of the credentials. */
	return !means_full(status, code) &&
	       (status == 408 || asks_for_patience(t, outcome) ||
		   (status == 403 && may_renew(t)) ||
		   (status >= 500 && status != 501));
}

int
filestore_s3_malformed(void)
{
	return filestore_fail(
	    ERRCODE_IO_ERROR, NULL, "the S3 server sent an invalid reply");
}

static bool
may_show(const struct s3_conf *conf, const char *code)
{
	for (const char *p = code; *p; p++)
		if (!isalnum((uint8_t)*p))
			return false;
	return *code && strlen(code) <= CODE_MAX &&
	       !strstr(code, conf->key_id) && !strstr(code, conf->secret) &&
	       !(*conf->token && strstr(code, conf->token));
}

int
filestore_s3_refused(const struct s3_store *s, long status, const char *code)
{
	const char *sqlstate = ERRCODE_IO_ERROR, *what = "refused the request",
		   *hint = NULL;

	if (means_full(status, code)) {
		sqlstate = ERRCODE_DISK_FULL;
		what = "is full";
	} else if (status == 401 || status == 403 ||
		   strcmp(code, "AccessDenied") == 0) {
		sqlstate = ERRCODE_INSUFFICIENT_PRIVILEGE;
		what = "denied access";
		hint = "Check the credentials, s3.region, the bucket's policy "
		       "and this machine's clock.";
	} else if (strcmp(code, "NoSuchBucket") == 0) {
		what = "has no such bucket";
	} else if (strcmp(code, "EntityTooSmall") == 0) {
		hint = "Increase s3.part_size.";
	} else if (strcmp(code, "ExpiredToken") == 0) {
		hint = "Keep current credentials in s3.credentials_file.";
	} else if (status / 100 == 3 || strstr(code, "Authorization")) {
		hint = "Check s3.endpoint, s3.region and s3.path_style.";
	} else if (status >= 500) {
		what = "failed";
	}
	return filestore_fail(sqlstate, hint, "the S3 server %s (HTTP %ld, %s)",
	    what, status, may_show(&s->signer, code) ? code : "no error code");
}

static int
describe(const struct transfer *t, enum outcome outcome)
{
	const char *code = filestore_s3_field(&t->request->document, "Code");
	long status = t->request->status;

	switch (outcome) {
	case DONE:
		return 0;
	case REFUSED:
		/* A 404 without this code may come from a proxy. */
		if (status == 404 && strcmp(code, "NoSuchKey") == 0)
			return ENOENT;
		return status == 412
			   ? FILESTORE_MISMATCH
			   : filestore_s3_refused(t->store, status, code);
	case MALFORMED:
		return filestore_s3_malformed();
	case BROKEN:
		return filestore_fail(ERRCODE_IO_ERROR,
		    is_temporary(t, outcome)
			? "Check s3.endpoint and the network."
			: "Check s3.endpoint and s3.ca_file.",
		    "the connection to the S3 server failed: %s",
		    curl_easy_strerror(t->result));
	case TIMED_OUT:
		return filestore_fail(ERRCODE_IO_ERROR, NULL,
		    "the S3 server made no progress within s3.timeout");
	case INTERRUPTED:
		break;
	}
	return filestore_fail(ERRCODE_QUERY_CANCELED, NULL,
	    "the request to the S3 server was canceled");
}

/* Exponential backoff with jitter. Returns false after an interrupt. */
static bool
back_off(unsigned retry)
{
	uint64_t us = BACKOFF_US, jitter, end_us;

	for (; retry && us < BACKOFF_MAX_US; retry--)
		us = 2 * us < BACKOFF_MAX_US ? 2 * us : BACKOFF_MAX_US;
	clock_random(&jitter, sizeof jitter);
	end_us = clock_mono_us() + us + jitter % us;
	while (!filestore_interrupted_us() && clock_mono_us() < end_us)
		(void)usleep(POLL_MS * 1000);
	return !filestore_interrupted_us();
}

/* Throttled attempts do not use up s3.retries, so a connection that breaks late
 * in a period of throttling is still retried. */
static enum outcome
attempt_with_retries(struct transfer *t)
{
	const struct s3_conf *conf = t->store->conf;
	uint64_t patient_us = clock_mono_us() + conf->retry_us;
	enum outcome outcome = attempt(t);

	for (unsigned i = 0, failures = 0;
	     outcome != INTERRUPTED && is_temporary(t, outcome); i++) {
		if (asks_for_patience(t, outcome)
			? i >= conf->retries && clock_mono_us() >= patient_us
			: failures++ >= conf->retries)
			break;
		outcome = back_off(i) ? attempt(t) : INTERRUPTED;
	}
	return outcome;
}

/* A failed backup has many files to remove, and must not wait for a dead server
 * once for each. So after a failure, one failed cleanup ends the others. */
int
filestore_s3_send(struct s3_store *s, struct arena *a, struct s3_request *r)
{
	struct transfer t = {.store = s, .request = r, .arena = a};
	bool hurried = r->cleanup && s->failing;
	enum outcome outcome;

	if (hurried && clock_mono_us() < s->no_cleanup_until_us)
		return r->quiet ? EIO
				: filestore_fail(ERRCODE_IO_ERROR, NULL,
				      "the S3 server is unavailable");
	buf_init(&r->reply, a);
	outcome = hurried ? attempt(&t) : attempt_with_retries(&t);
	curl_easy_cleanup(t.easy);
	s->failing = is_temporary(&t, outcome);
	s->no_cleanup_until_us =
	    r->cleanup ? clock_mono_us() + CLEANUP_PAUSE_US : 0;
	return r->quiet && outcome != DONE ? EIO : describe(&t, outcome);
}
