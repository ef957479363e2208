#include "gateway/auth/https.h"

#include <ctype.h>
#include <curl/curl.h>

#define BODY_MAX (1u << 20)

static size_t
receive_ev(char *data, size_t size, size_t n, void *arg)
{
	struct buf *body = arg;

	if (body->len + size * n > BODY_MAX)
		return CURL_WRITEFUNC_ERROR;
	buf_put(body, data, size * n);
	return size * n;
}

static bool
configure(CURL *c, const struct gw_https_request *r, struct buf *body)
{
	if (*r->ca_file && (curl_easy_setopt(c, CURLOPT_CAINFO, r->ca_file) ||
			       curl_easy_setopt(c, CURLOPT_CAPATH, NULL)))
		return false;
	if (r->form && curl_easy_setopt(c, CURLOPT_POSTFIELDS, r->form))
		return false;
	return !curl_easy_setopt(c, CURLOPT_URL, r->url) &&
	       !curl_easy_setopt(c, CURLOPT_PROTOCOLS_STR, "https") &&
	       !curl_easy_setopt(c, CURLOPT_PROXY, "") &&
	       !curl_easy_setopt(c, CURLOPT_USERAGENT, "skaidb") &&
	       !curl_easy_setopt(c, CURLOPT_NOSIGNAL, 1L) &&
	       !curl_easy_setopt(
		   c, CURLOPT_TIMEOUT, (long)GW_HTTPS_TIMEOUT_S) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEFUNCTION, receive_ev) &&
	       !curl_easy_setopt(c, CURLOPT_WRITEDATA, body);
}

/* From version 7.84 on, libcurl initializes itself safely on any thread. */
const char *
gw_https_ask(struct arena *a, const struct gw_https_request *r, long *status,
    struct str *out)
{
	CURLcode result = CURLE_FAILED_INIT;
	CURL *c = curl_easy_init();
	struct buf body;

	buf_init(&body, a);
	if (c && configure(c, r, &body))
		result = curl_easy_perform(c);
	if (!result)
		result = curl_easy_getinfo(c, CURLINFO_RESPONSE_CODE, status);
	curl_easy_cleanup(c);
	*out = buf_view(&body);
	if (result == CURLE_WRITE_ERROR)
		return "its answer is too large";
	return result ? curl_easy_strerror(result) : NULL;
}

void
gw_form_put(struct buf *form, const char *name, struct str value)
{
	buf_printf(form, "%s%s=", form->len ? "&" : "", name);
	for (size_t i = 0; i < value.len; i++) {
		const uint8_t c = (uint8_t)value.p[i];

		if (c < 0x80 &&
		    (isalnum(c) || c == '-' || c == '_' || c == '.'))
			buf_u8(form, c);
		else
			buf_printf(form, "%%%02X", c);
	}
}
