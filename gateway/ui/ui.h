/* Files that are compiled into the gateway: the web UI, and every other file
 * that a module.am adds to gateway_embedded. */
#ifndef GATEWAY_UI_UI_H
#define GATEWAY_UI_UI_H

#include "base/str.h"

/* The Content-Security-Policy header to send with the files of the web UI. */
#define GW_UI_POLICY                                                           \
	"default-src 'none'; script-src 'self'; style-src 'self'; "            \
	"img-src 'self'; connect-src 'self'; base-uri 'none'; "                \
	"form-action 'none'; frame-ancestors 'none'; "                         \
	"require-trusted-types-for 'script'"

/* Finds an embedded file by its path in the source tree. Returns false if there
 * is none. The contents are static. */
bool gw_embedded(const char *path, struct str *body);

/* Returns the name of the next embedded file of a directory, which ends with a
 * slash, or NULL. *at starts at 0. */
const char *gw_embedded_next(const char *directory, size_t *at);

/* Finds a file of the web UI and its media type. `path` is what follows "/ui/"
 * in the URL; an empty path names the start page. Returns false if there is no
 * such file. */
bool gw_ui_file(struct str path, const char **type, struct str *body);

#endif
