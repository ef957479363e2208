/* Operations on one large object. Those that take a gw_lo can yield, and check
 * no privileges unless they say so. */
#ifndef GATEWAY_LARGEOBJECT_OBJECT_H
#define GATEWAY_LARGEOBJECT_OBJECT_H

#include "cluster/acl.h"
#include "gateway/largeobject/store.h"

#define GW_LO_SIZE_MAX   ((int64_t)INT32_MAX * GW_LO_PAGE)
#define GW_LO_PRIVILEGES (CL_SELECT | CL_UPDATE)

struct gw_large_object {
	uint32_t oid, owner;
	int64_t size;
	struct cl_acl acl; /* with the default filled in */
	bool has_acl, commented;
};

/* ---- object.c ---- */

/* Decode a row of table "objects", or its two ACL columns. */
struct gw_large_object gw_lo_decode(struct arena *a, const struct val *row);
struct cl_acl gw_lo_decode_acl(
    struct arena *a, struct val roles, struct val rights);

/* Both return 42704 if it does not exist. Every change begins with the lock. */
struct err *gw_lo_find(
    struct gw_lo *x, uint32_t oid, struct gw_large_object *out);
struct err *gw_lo_lock(
    struct gw_lo *x, uint32_t oid, struct gw_large_object *out);
/* Creates a locked, empty object of the current role. OID 0 chooses one. */
struct err *gw_lo_create(
    struct gw_lo *x, uint32_t oid, struct gw_large_object *out);
/* Stores the changed members. */
struct err *gw_lo_save(struct gw_lo *x, const struct gw_large_object *o);
struct err *gw_lo_remove(struct gw_lo *x, const struct gw_large_object *o);
/* An empty text means no comment. */
struct err *gw_lo_set_comment(
    struct gw_lo *x, struct gw_large_object *o, struct str text);
/* Leaves *out unchanged if there is none. */
struct err *gw_lo_get_comment(
    struct gw_session *s, struct arena *a, uint32_t oid, struct val *out);

/* For functions about privileges. Sets out->oid to 0 if it does not exist. */
struct err *gw_lo_look_up(struct gw_session *s, struct arena *a, uint32_t oid,
    struct gw_large_object *out);
/* The result is valid until the fiber yields. */
struct cl_acl_context gw_lo_acl_context(
    const struct gw_lo *x, const struct gw_large_object *o);
/* Whether lo_compat_privileges is on. */
bool gw_lo_unprotected(const struct gw_lo *x);
/* Check the current role: 42501. */
struct err *gw_lo_require(
    struct gw_lo *x, const struct gw_large_object *o, uint32_t privileges);
struct err *gw_lo_require_owner(
    struct gw_lo *x, const struct gw_large_object *o);

/* ---- content.c ---- */

/* Fills an empty buffer with up to `length` bytes. 54000 above EX_VALUE_MAX. */
struct err *gw_lo_read(struct gw_lo *x, uint32_t oid, int64_t offset,
    int64_t length, struct buf *out);
struct err *gw_lo_write(struct gw_lo *x, struct gw_large_object *o,
    int64_t offset, struct str data);
/* Shortens or extends it. */
struct err *gw_lo_truncate(
    struct gw_lo *x, struct gw_large_object *o, int64_t size);

#endif
