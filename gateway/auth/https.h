/* One request to an identity provider. It blocks, so it belongs on the threads
 * of base/blocking.h. */
#ifndef GATEWAY_AUTH_HTTPS_H
#define GATEWAY_AUTH_HTTPS_H

#include "base/buf.h"

#define GW_HTTPS_TIMEOUT_S 10u

struct gw_https_request {
	const char *url;
	const char *ca_file; /* empty: the system's authorities */
	const char *form;    /* the body of a POST request; NULL: GET */
};

/* Returns NULL after an answer of at most 1 MB, and otherwise why there is
 * none. It uses no proxy, and follows no redirection. */
const char *gw_https_ask(struct arena *a, const struct gw_https_request *r,
    long *status, struct str *body);
/* Appends a field of a form or a query string. */
void gw_form_put(struct buf *form, const char *name, struct str value);

#endif
