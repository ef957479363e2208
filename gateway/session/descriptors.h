/* The large objects that a transaction has opened. A statement restart undoes
 * all changes to descriptors. ROLLBACK TO only closes the newer ones. */
#ifndef GATEWAY_SESSION_DESCRIPTORS_H
#define GATEWAY_SESSION_DESCRIPTORS_H

#include "gateway/session/portal.h"

/* A *read view* fixes a snapshot and a state of the write buffer. It is a
 * portal without a statement, for gw_activation.reads_as. It takes the snapshot
 * of the transaction, or else that of `caller` (may be NULL), or else a new
 * one. `newest` always takes a new one. Can yield. */
struct err *gw_read_view_new(struct gw_session *s, struct arena *a,
    const struct gw_portal *caller, bool newest, struct gw_portal **out);
void gw_read_view_unref(struct gw_portal *view); /* accepts NULL */

struct gw_descriptor {
	uint32_t object; /* 0: it is closed */
	int64_t offset;
	struct gw_portal *view; /* NULL: it is open for writing */
};

/* Takes its own reference to the view. 54000 if too many are open. */
struct err *gw_descriptor_open(struct gw_session *s, struct arena *a,
    struct gw_descriptor d, int64_t *number);
/* Returns a descriptor whose offset the caller may change; 42704. The pointer
 * is valid until another one is opened. */
struct err *gw_descriptor_get(struct gw_session *s, struct arena *a,
    int64_t number, struct gw_descriptor **out);
/* Closes a result of gw_descriptor_get. */
void gw_descriptor_close(struct gw_session *s, struct gw_descriptor *d);
void gw_descriptors_close_object(struct gw_session *s, uint32_t object);

/* Bytes that were read through a descriptor's view, so they cannot change. */
struct gw_read_ahead {
	int64_t start;
	struct buf bytes;
};
/* Returns the transaction's one buffer, emptied if another descriptor had it.
 */
struct gw_read_ahead *gw_descriptor_read_ahead(
    struct gw_session *s, struct gw_descriptor *d);

/* ---- for the session ---- */

/* Undo or keep the changes of the innermost running statement. */
void gw_descriptors_rewind(struct gw_session *s);
void gw_descriptors_statement_end(struct gw_session *s);
/* Closes those that were opened after the session's first n portals. */
void gw_descriptors_close_newer(struct gw_session *s, uint64_t n);
void gw_descriptors_end_txn(struct gw_session *s);

#endif
