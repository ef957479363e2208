/* The SQL functions on large objects, and their system catalogs. */
#include <inttypes.h>

#include "gateway/kv/snapshot.h"
#include "gateway/largeobject/object.h"
#include "gateway/session/descriptors.h"
#include "gateway/system/acl.h"
#include "gateway/system/caller.h"

#define INV_WRITE     0x20000
#define INV_READ      0x40000
#define REGROLE_ARRAY 4097u
#define INT4_ARRAY    1007u

#define READ_AHEAD_MAX (1 << 20)

enum { FROM_START, FROM_CURRENT, FROM_END };

struct call {
	const char *name;
	const struct ex_ctx *ctx;
	const struct val *args;
	uint32_t n;
	struct val *out;
	unsigned flags;
	struct err *(*body)(struct gw_lo *x, struct call *c);
	struct gw_descriptor *d; /* with BY_DESCRIPTOR */
	struct gw_portal *view;  /* a reference that ends with the call */
};

enum { BY_OID = 0, BY_DESCRIPTOR = 1, WRITES = 2 };

static uint32_t
oid_of(const struct call *c)
{
	return c->d ? c->d->object : (uint32_t)c->args[0].u.i;
}

static struct err *
check_and_run(struct gw_lo *x, void *arg)
{
	struct call *c = arg;

	if (c->flags & BY_DESCRIPTOR) {
		TRY(gw_descriptor_get(
		    x->session, x->arena, c->args[0].u.i, &c->d));
		x->act.reads_as = c->d->view;
	}
	if (c->flags & WRITES && x->act.reads_as)
		return ERR(x->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "large object descriptor %d was not opened for writing",
		    (int)c->args[0].u.i);
	if (c->flags & WRITES &&
	    gw_settings_derived(gw_session_settings(x->session))->read_only)
		return ERR(x->arena, ERRCODE_READ_ONLY_SQL_TRANSACTION,
		    "cannot execute %s() in a read-only transaction", c->name);
	return c->body(x, c);
}

static struct err *
run(struct call c)
{
	struct gw_session *s;
	struct err *e;

	TRY(gw_running_session(c.ctx, &s));
	e = gw_lo_run(s, c.ctx->arena, check_and_run, &c);
	gw_read_view_unref(c.view);
	return e;
}

/* ---- whole objects ---- */

static struct err *
create(struct gw_lo *x, struct call *c)
{
	struct gw_large_object o;

	/* The argument of lo_creat is a mode, which has no meaning. */
	TRY(gw_lo_create(x, strcmp(c->name, "lo_creat") ? oid_of(c) : 0, &o));
	ex_set_int(c->out, o.oid);
	return c->n > 1 ? gw_lo_write(x, &o, 0, c->args[1].u.s) : NULL;
}

static struct err *
unlink_object(struct gw_lo *x, struct call *c)
{
	struct gw_large_object o;

	TRY(gw_lo_lock(x, oid_of(c), &o));
	if (!gw_lo_unprotected(x))
		TRY(gw_lo_require_owner(x, &o));
	ex_set_int(c->out, 1);
	return gw_lo_remove(x, &o);
}

/* A snapshot from the past must not bring a revoked privilege back. Only the
 * owner may read an object that has been removed since. */
static struct err *
require_still(struct gw_lo *x, struct gw_large_object then, uint32_t privileges)
{
	struct gw_portal *view = x->act.reads_as, *newest;
	struct gw_large_object now;
	struct err *e;

	TRY(gw_read_view_new(x->session, x->arena, NULL, true, &newest));
	x->act.reads_as = newest;
	e = gw_lo_find(x, then.oid, &now);
	x->act.reads_as = view;
	gw_read_view_unref(newest);
	if (e && !err_is(e, ERRCODE_UNDEFINED_OBJECT))
		return e;
	if (!e)
		TRY(gw_lo_require(x, &now, privileges));
	/* Another owner may mean a new object with the same OID. */
	return now.owner == then.owner ? NULL : gw_lo_require_owner(x, &then);
}

/* Without CL_UPDATE, the call continues in a new read view. */
static struct err *
open_object(struct gw_lo *x, struct call *c, uint32_t privileges)
{
	const struct gw_snapshot *snap = gw_txn_info(x->session).snapshot;
	struct gw_large_object o;

	if (!(privileges & CL_UPDATE))
		TRY(gw_read_view_new(
		    x->session, x->arena, x->caller, false, &c->view));
	x->act.reads_as = c->view;
	TRY(gw_lo_find(x, oid_of(c), &o));
	TRY(gw_lo_require(x, &o, privileges));
	return snap && snap->past && !gw_lo_unprotected(x)
		   ? require_still(x, o, privileges)
		   : NULL;
}

static struct err *
check_offset(struct arena *a, int64_t offset)
{
	if (offset >= 0 && offset <= GW_LO_SIZE_MAX)
		return NULL;
	return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
	    "invalid large object seek target: %" PRId64, offset);
}

static struct err *
return_bytes(struct gw_lo *x, struct call *c, int64_t offset, int64_t length)
{
	struct buf bytes;

	buf_init(&bytes, c->ctx->arena);
	TRY(gw_lo_read(x, oid_of(c), offset, length, &bytes));
	ex_set_str(c->out, buf_view(&bytes));
	return NULL;
}

static struct err *
get(struct gw_lo *x, struct call *c)
{
	const int64_t offset = c->n > 1 ? c->args[1].u.i : 0;
	const int64_t length = c->n > 1 ? c->args[2].u.i : GW_LO_SIZE_MAX;

	if (length < 0)
		return ERR(x->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "requested length cannot be negative");
	TRY(open_object(x, c, CL_SELECT));
	TRY(check_offset(x->arena, offset));
	return return_bytes(x, c, offset, length);
}

static struct err *
put(struct gw_lo *x, struct call *c)
{
	struct gw_large_object o;

	TRY(gw_lo_lock(x, oid_of(c), &o));
	TRY(gw_lo_require(x, &o, GW_LO_PRIVILEGES));
	TRY(check_offset(x->arena, c->args[1].u.i));
	ex_set_str(c->out, STR(""));
	return gw_lo_write(x, &o, c->args[1].u.i, c->args[2].u.s);
}

/* ---- descriptors ---- */

static struct err *
open_descriptor(struct gw_lo *x, struct call *c)
{
	const int mode = (int)c->args[1].u.i;

	if (!(mode & (INV_READ | INV_WRITE)))
		return ERR(x->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid flags for opening a large object: %d", mode);
	TRY(open_object(x, c, mode & INV_WRITE ? GW_LO_PRIVILEGES : CL_SELECT));
	c->out->null = false;
	return gw_descriptor_open(x->session, x->arena,
	    (struct gw_descriptor){oid_of(c), 0, c->view}, &c->out->u.i);
}

static struct err *
close_descriptor(struct gw_lo *x, struct call *c)
{
	gw_descriptor_close(x->session, c->d);
	ex_set_int(c->out, 0);
	return NULL;
}

/* Drivers ask for a few kB at a time. Each refill of a sequential reader is
 * twice as large as the last. */
static struct err *
read_buffered(struct gw_lo *x, struct call *c, int64_t length)
{
	struct gw_read_ahead *r = gw_descriptor_read_ahead(x->session, c->d);
	int64_t at = c->d->offset - r->start, have = (int64_t)r->bytes.len;
	struct str rest;

	if (at < 0 || at + length > have) {
		int64_t want = length + (at >= 0 && at <= have ? 2 * have : 0);
		struct buf fresh;

		buf_init(&fresh, x->arena);
		TRY(gw_lo_read(x, oid_of(c), c->d->offset,
		    want < READ_AHEAD_MAX ? want : READ_AHEAD_MAX, &fresh));
		r->start = c->d->offset;
		buf_set(&r->bytes, buf_view(&fresh));
		at = 0;
	}
	rest = str_skip(buf_view(&r->bytes), (size_t)at);
	if (rest.len > (size_t)length)
		rest.len = (size_t)length;
	ex_set_str(c->out, arena_str(c->ctx->arena, rest));
	return NULL;
}

static struct err *
read_next(struct gw_lo *x, struct call *c)
{
	const int64_t length = c->args[1].u.i;

	if (c->d->view && length > 0 && length < READ_AHEAD_MAX)
		TRY(read_buffered(x, c, length));
	else
		TRY(return_bytes(x, c, c->d->offset, length));
	c->d->offset += (int64_t)c->out->u.s.len;
	return NULL;
}

static struct err *
write_next(struct gw_lo *x, struct call *c)
{
	const struct str data = c->args[1].u.s;
	struct gw_large_object o;

	TRY(gw_lo_lock(x, oid_of(c), &o));
	TRY(gw_lo_write(x, &o, c->d->offset, data));
	c->d->offset += (int64_t)data.len;
	ex_set_int(c->out, (int64_t)data.len);
	return NULL;
}

static struct err *
resize(struct gw_lo *x, struct call *c)
{
	struct gw_large_object o;

	TRY(gw_lo_lock(x, oid_of(c), &o));
	ex_set_int(c->out, 0);
	return gw_lo_truncate(x, &o, c->args[1].u.i);
}

static struct err *
tell(struct gw_lo *x, struct call *c)
{
	if (c->out->type == EX_INT4 && c->d->offset > INT32_MAX)
		return ERR(x->arena, ERRCODE_NUMERIC_VALUE_OUT_OF_RANGE,
		    "%s result out of range for large-object descriptor %d",
		    c->name, (int)c->args[0].u.i);
	ex_set_int(c->out, c->d->offset);
	return NULL;
}

static struct err *
seek(struct gw_lo *x, struct call *c)
{
	const int whence = (int)c->args[2].u.i;
	int64_t to = whence == FROM_CURRENT ? c->d->offset : 0;
	struct gw_large_object o;

	if (whence < FROM_START || whence > FROM_END)
		return ERR(x->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid whence setting: %d", whence);
	if (whence == FROM_END) {
		TRY(gw_lo_find(x, oid_of(c), &o));
		to = o.size;
	}
	/* An overflow wraps to a negative offset. */
	to = (int64_t)((uint64_t)to + (uint64_t)c->args[1].u.i);
	TRY(check_offset(x->arena, to));
	c->d->offset = to;
	return tell(x, c);
}

/* ---- the tables ---- */

#define LO_BODY(name, action, flags)                                           \
	BODY(name)                                                             \
	{                                                                      \
		return run((struct call){                                      \
		    #name, ctx, args, n, out, flags, .body = action});         \
	}

LO_BODY(lo_creat, create, WRITES)
LO_BODY(lo_create, create, WRITES)
LO_BODY(lo_from_bytea, create, WRITES)
LO_BODY(lo_unlink, unlink_object, WRITES)
LO_BODY(lo_get, get, BY_OID)
LO_BODY(lo_put, put, WRITES)
LO_BODY(lo_open, open_descriptor, BY_OID)
LO_BODY(lo_close, close_descriptor, BY_DESCRIPTOR)
LO_BODY(loread, read_next, BY_DESCRIPTOR)
LO_BODY(lowrite, write_next, BY_DESCRIPTOR | WRITES)
LO_BODY(lo_truncate, resize, BY_DESCRIPTOR | WRITES)
LO_BODY(lo_tell, tell, BY_DESCRIPTOR)
LO_BODY(lo_lseek, seek, BY_DESCRIPTOR)

BODY(server_file)
{
	UNUSED(args);
	UNUSED(n);
	UNUSED(out);
	return err_hint(
	    ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		"server-side lo_import and lo_export are not supported"),
	    "Use psql's \\lo_import and \\lo_export, or those of your driver.");
}

BODY(large_object_acl)
{
	const struct cl_acl acl =
	    gw_lo_decode_acl(ctx->arena, args[0], args[1]);
	struct gw_caller call;

	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	return gw_acl_array(ctx->arena, &call.env, &acl, out);
}

#define FN_LO(...) FN_VOLATILE_IS(EX_RUNS_STATEMENTS, __VA_ARGS__)

static const struct ex_func funcs[] = {
    FN_LO(957, "lo_creat", lo_creat, EX_OID, EX_INT4),
    FN_LO(715, "lo_create", lo_create, EX_OID, EX_OID),
    FN_LO(3457, "lo_from_bytea", lo_from_bytea, EX_OID, EX_OID, EX_BYTEA),
    FN_LO(964, "lo_unlink", lo_unlink, EX_INT4, EX_OID),
    FN_LO(3458, "lo_get", lo_get, EX_BYTEA, EX_OID),
    FN_LO(3459, "lo_get", lo_get, EX_BYTEA, EX_OID, EX_INT8, EX_INT4),
    FN_LO(3460, "lo_put", lo_put, EX_VOID, EX_OID, EX_INT8, EX_BYTEA),
    FN_LO(952, "lo_open", lo_open, EX_INT4, EX_OID, EX_INT4),
    FN_LO(953, "lo_close", lo_close, EX_INT4, EX_INT4),
    FN_LO(954, "loread", loread, EX_BYTEA, EX_INT4, EX_INT4),
    FN_LO(955, "lowrite", lowrite, EX_INT4, EX_INT4, EX_BYTEA),
    FN_LO(1004, "lo_truncate", lo_truncate, EX_INT4, EX_INT4, EX_INT4),
    FN_LO(3172, "lo_truncate64", lo_truncate, EX_INT4, EX_INT4, EX_INT8),
    FN_LO(958, "lo_tell", lo_tell, EX_INT4, EX_INT4),
    FN_LO(3171, "lo_tell64", lo_tell, EX_INT8, EX_INT4),
    FN_LO(956, "lo_lseek", lo_lseek, EX_INT4, EX_INT4, EX_INT4, EX_INT4),
    FN_LO(3170, "lo_lseek64", lo_lseek, EX_INT8, EX_INT4, EX_INT8, EX_INT4),
    FN_LO(764, "lo_import", server_file, EX_OID, EX_TEXT),
    FN_LO(767, "lo_import", server_file, EX_OID, EX_TEXT, EX_OID),
    FN_LO(765, "lo_export", server_file, EX_INT4, EX_OID, EX_TEXT),
    FN_STABLE(2110001, "skaidb.large_object_acl", large_object_acl,
	EX_ACLITEM_ARRAY, REGROLE_ARRAY, INT4_ARRAY),
};
GW_FUNCTIONS(large_objects);

/* Their rows come from sql_lo_query. */
static const struct gw_relation relations[] = {
    {GW_TABLE(SQL_PG_LARGEOBJECT, "pg_largeobject", 10025, 10024),
	.restricted = true, .columns = "loid oid!, pageno int4!, data bytea!"},
    {GW_TABLE(
	 SQL_PG_LARGEOBJECT_METADATA, "pg_largeobject_metadata", 10023, 10022),
	.columns = "oid oid!, lomowner oid!, lomacl aclitem[]"},
};
GW_RELATIONS(large_objects);
