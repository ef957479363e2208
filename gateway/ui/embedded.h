/* The table that gateway/ui/embed generates. Use it through ui.h. */
#ifndef GATEWAY_UI_EMBEDDED_H
#define GATEWAY_UI_EMBEDDED_H

#include <stddef.h>

struct gw_embedded_file {
	const char *path; /* relative to the source tree; NULL ends the table */
	const unsigned char *bytes;
	size_t size;
};

extern const struct gw_embedded_file gw_embedded_files[];

#endif
