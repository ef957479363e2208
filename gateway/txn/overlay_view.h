/* States of an overlay (overlay.h), for those who only keep them. */
#ifndef GATEWAY_TXN_OVERLAY_VIEW_H
#define GATEWAY_TXN_OVERLAY_VIEW_H

#include <stddef.h>

struct gw_overlay;
struct gw_overlay_node;

/* A state of the write set; good as long as the overlay. */
struct gw_overlay_view {
	const struct gw_overlay_node *root;
};
struct gw_overlay_mark {
	struct gw_overlay_view view;
	size_t bytes;
	size_t tables_read; /* gw_tables_read.n */
};

#endif
