/* One HTTP request to S3 or its token service, through libcurl. Its time and
 * the size of its reply are bounded, and an interrupt ends it. */
#include <curl/curl.h>

#include "base/clock.h"
#include "base/filestore_s3.h"
#include "base/text_file.h"

#define PROGRESS_BYTES 65536
#define POLL_MS        50
/* After an interrupt: the time for each request, and for all together. */
#define GRACE_US       1000000u
#define GRACE_TOTAL_US 5000000u

struct err *
filestore_s3_init(struct arena *a)
{
	return curl_global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK
		   ? NULL
		   : ERR(a, ERRCODE_IO_ERROR, "could not initialize libcurl");
}

void
filestore_s3_disconnect(void **connections)
{
	if (*connections)
		curl_multi_cleanup(*connections);
	*connections = NULL;
}

void
filestore_s3_header(struct s3_headers *h, const char *name, const char *value)
{
	ASSERT(h->n < S3_HEADERS_MAX);
	h->list[h->n].name = name;
	h->list[h->n++].value = value;
}

/* libcurl only reads the list, so it can live in the arena. */
static struct curl_slist *
header_lines(struct arena *a, const struct s3_headers *h)
{
	struct curl_slist *lines = NEW_N(a, struct curl_slist, h->n);

	ASSERT(h->n);
	for (uint32_t i = 0; i < h->n; i++) {
		lines[i].data = arena_printf(
		    a, "%s: %s", h->list[i].name, h->list[i].value);
		lines[i].next = i + 1 < h->n ? &lines[i + 1] : NULL;
	}
	return lines;
}

static size_t
receive_ev(char *bytes, size_t size, size_t n, void *arg)
{
	const struct s3_exchange *x = arg;

	if (x->reply->len + size * n > x->reply_max)
		return 0;
	buf_put(x->reply, bytes, size * n);
	return size * n;
}

/* Requests go only to their URL: through no proxy of the environment, and
 * without following redirects. */
static bool
configure(CURL *c, struct arena *a, struct s3_exchange *x)
{
	struct curl_slist *headers = header_lines(a, &x->headers);

	if (*x->ca_file && (curl_easy_setopt(c, CURLOPT_CAINFO, x->ca_file) ||
			       curl_easy_setopt(c, CURLOPT_CAPATH, NULL)))
		return false;
	if (x->body && (curl_easy_setopt(c, CURLOPT_POSTFIELDSIZE_LARGE,
			    (curl_off_t)x->body->len) ||
			   curl_easy_setopt(c, CURLOPT_POSTFIELDS,
			       x->body->len ? x->body->p : "")))
		return false;
	return !curl_easy_setopt(c, CURLOPT_URL, x->url) &&
	       !curl_easy_setopt(c, CURLOPT_PATH_AS_IS, 1L) &&
	       !curl_easy_setopt(c, CURLOPT_PROXY, "") &&
	       !curl_easy_setopt(c, CURLOPT_CUSTOMREQUEST, x->method) &&
	       !curl_easy_setopt(c, CURLOPT_USERAGENT, "skaidb") &&
	       !curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L) &&
	       !curl_easy_setopt(
		   c, CURLOPT_HTTP_VERSION, (long)CURL_HTTP_VERSION_1_1) &&
	       !curl_easy_setopt(c, CURLOPT_HTTPHEADER, headers) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, receive_ev) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEDATA, x);
}

static bool
grace_is_over(uint64_t start_us)
{
	uint64_t since = filestore_interrupted_us(), now = clock_mono_us();

	return since &&
	       (now > start_us + GRACE_US || now > since + GRACE_TOTAL_US);
}

static enum s3_outcome
outcome_of(CURLcode result, struct s3_exchange *x)
{
	const char *problem = result == CURLE_SSL_CACERT_BADFILE
				  ? text_pem_problem(x->ca_file)
				  : NULL;

	x->why = problem ? problem : curl_easy_strerror(result);
	if (result == CURLE_PEER_FAILED_VERIFICATION ||
	    result == CURLE_SSL_CACERT_BADFILE)
		return S3_UNTRUSTED;
	if (result == CURLE_WRITE_ERROR)
		return S3_MALFORMED;
	return result ? S3_BROKEN : S3_DONE;
}

static enum s3_outcome
await_reply(CURLM *multi, CURL *easy, struct s3_exchange *x)
{
	uint64_t start_us = clock_mono_us(), progress_us = start_us;
	curl_off_t counted = 0, moved = 0;
	int n;

	while (!grace_is_over(start_us)) {
		const CURLMsg *done;

		if (curl_multi_perform(multi, &n) != CURLM_OK)
			return S3_BROKEN;
		done = curl_multi_info_read(multi, &n);
		if (done)
			return outcome_of(done->data.result, x);
		(void)curl_easy_getinfo(easy, CURLINFO_SIZE_UPLOAD_T, &moved);
		moved += (curl_off_t)x->reply->len;
		if (moved - counted >= PROGRESS_BYTES) {
			counted = moved;
			progress_us = clock_mono_us();
		} else if (clock_mono_us() - progress_us > x->timeout_us) {
			return S3_TIMED_OUT;
		}
		(void)curl_multi_poll(multi, NULL, 0, POLL_MS, NULL);
	}
	return S3_INTERRUPTED;
}

static const char *
header(CURL *easy, struct arena *a, const char *name)
{
	struct curl_header *h;

	return curl_easy_header(easy, name, 0, CURLH_HEADER, -1, &h)
		   ? ""
		   : arena_strdup(a, h->value);
}

static void
take_headers(CURL *easy, struct arena *a, struct s3_exchange *x)
{
	time_t date = curl_getdate(header(easy, a, "Date"), NULL);

	(void)curl_easy_getinfo(easy, CURLINFO_RESPONSE_CODE, &x->status);
	x->etag = header(easy, a, "ETag");
	x->range = header(easy, a, "Content-Range");
	x->encryption = header(easy, a, "x-amz-server-side-encryption");
	x->date = date > 0 ? date : 0;
}

enum s3_outcome
filestore_s3_exchange(
    void **connections, struct arena *a, struct s3_exchange *x)
{
	enum s3_outcome outcome = outcome_of(CURLE_FAILED_INIT, x);
	CURL *easy = curl_easy_init();

	if (!*connections)
		*connections = curl_multi_init();
	if (*connections && easy && configure(easy, a, x) &&
	    curl_multi_add_handle(*connections, easy) == CURLM_OK) {
		outcome = await_reply(*connections, easy, x);
		(void)curl_multi_remove_handle(*connections, easy);
	}
	if (outcome == S3_DONE)
		take_headers(easy, a, x);
	curl_easy_cleanup(easy);
	return outcome;
}
