/* Writes S3 objects: small ones in one request, and large ones in parts.
 *
 * A write succeeds only if reading it back gives the right size and the right
 * last part. That exposes a server that acknowledges what it did not store. It
 * also recognizes a write whose reply was lost, and whose retry was refused
 * because the first attempt had taken effect. */
#include <errno.h>

#include "base/filestore_s3.h"

/* S3 limits the number of parts, so those of a very large file grow. */
#define PARTS_MAX      10000u
#define PARTS_PER_SIZE 1000u
#define DOUBLINGS_MAX  5u

struct upload {
	struct arena *arena;
	struct s3_store *store;
	const char *name;
	const char *id; /* NULL until the first part is sent */
	bool encrypted; /* by the server, so that ETags need not be MD5 sums */
	uint32_t parts;
	uint64_t offset; /* of `part` in the file */
	struct buf part;
	struct buf completion; /* the XML that lists the parts */
};

static const char *
upload_query(struct arena *a, const char *id)
{
	return arena_printf(
	    a, "uploadId=%s", filestore_s3_escape(a, id, false));
}

void
filestore_s3_discard(struct s3_store *s, struct arena *a, const char *name,
    const char *upload_id)
{
	struct s3_request r = {.method = "DELETE",
	    .name = name,
	    .query = upload_id ? upload_query(a, upload_id) : NULL,
	    .cleanup = true,
	    .quiet = true};

	(void)filestore_s3_send(s, a, &r);
}

static int
not_stored(void)
{
	return filestore_fail(ERRCODE_IO_ERROR,
	    "The server is faulty, or another writer has just replaced the "
	    "file.",
	    "the S3 server acknowledged the data, but holds other data or "
	    "none");
}

/* FILESTORE_MISMATCH unless the object is `bytes` from `offset` to its end. */
static int
compare(struct s3_store *s, struct arena *a, const char *name, uint64_t offset,
    struct str bytes, const char **etag)
{
	struct s3_request r = {
	    .method = "GET", .name = name, .offset = offset, .len = bytes.len};
	int code = filestore_s3_send(s, a, &r);

	if (code)
		return code == ENOENT || r.status == 416 ? FILESTORE_MISMATCH
							 : code;
	*etag = r.etag;
	return r.size == offset + bytes.len && str_eq(buf_view(&r.reply), bytes)
		   ? 0
		   : FILESTORE_MISMATCH;
}

/* Sends the request that makes an object visible, and reads its end back. */
static int
publish(struct s3_store *s, struct arena *a, struct s3_request *r,
    uint64_t offset, struct str end)
{
	int code = filestore_s3_send(s, a, r), found;
	const char *etag;

	filestore_s3_forget(s, r->name);
	if (code && r->status != 412 && r->status != 404)
		return code;
	found = compare(s, a, r->name, offset, end, &etag);
	if (found != FILESTORE_MISMATCH)
		return found;
	return code ? code : not_stored();
}

/* ---- new files ---- */

int
filestore_s3_create(struct filestore_file *f)
{
	struct arena *a = arena_new(f->arena, "S3 upload");
	struct upload *u = NEW(a, struct upload);

	*u = (struct upload){
	    .arena = a, .store = s3_of(f->store), .name = f->name};
	buf_init(&u->part, a);
	buf_init(&u->completion, a);
	buf_str(&u->completion, STR("<CompleteMultipartUpload>"));
	f->state = u;
	return 0;
}

static int
begin_parts(struct upload *u)
{
	struct s3_request r = {.method = "POST",
	    .name = u->name,
	    .query = "uploads=",
	    .creates = true,
	    .root = "InitiateMultipartUploadResult"};
	int code = filestore_s3_send(u->store, u->arena, &r);
	const char *id = filestore_s3_field(&r.document, "UploadId");

	if (code || !*id)
		return code ? code : filestore_s3_malformed();
	u->id = id;
	u->encrypted = r.encrypted;
	return 0;
}

static int
send_part(struct upload *u)
{
	struct s3_request r = {.method = "PUT",
	    .name = u->name,
	    .body = buf_view(&u->part),
	    .needs_etag = true};
	int code = u->parts == PARTS_MAX ? EFBIG : u->id ? 0 : begin_parts(u);
	struct arena *a;

	if (code)
		return code;
	a = arena_new(u->arena, "S3 request");
	r.query = arena_printf(
	    a, "partNumber=%u&%s", u->parts + 1, upload_query(a, u->id));
	code = filestore_s3_send(u->store, a, &r);
	if (!code && r.etag_differs && !r.encrypted && !u->encrypted)
		code = not_stored();
	if (!code) {
		buf_printf(&u->completion, "<Part><PartNumber>%u</PartNumber>",
		    ++u->parts);
		filestore_s3_put_element(&u->completion, "ETag", r.etag);
		buf_str(&u->completion, STR("</Part>"));
	}
	arena_free(a);
	return code;
}

/* A full part waits for another byte, so that the last part is never empty. */
int
filestore_s3_append(struct filestore_file *f, struct str bytes)
{
	struct upload *u = f->state;

	for (;;) {
		unsigned doublings = u->parts / PARTS_PER_SIZE;
		size_t size =
		    u->store->conf->part_size
		    << (doublings < DOUBLINGS_MAX ? doublings : DOUBLINGS_MAX);
		size_t room = size - u->part.len;
		int code;

		if (bytes.len <= room)
			break;
		buf_put(&u->part, bytes.p, room);
		bytes = str_skip(bytes, room);
		code = send_part(u);
		if (code)
			return code;
		u->offset += size;
		u->part.len = 0;
	}
	buf_str(&u->part, bytes);
	return 0;
}

static int
finish(struct upload *u)
{
	struct str end = buf_view(&u->part);
	struct s3_request r = {.method = "PUT",
	    .name = u->name,
	    .condition = S3_IF_MISSING,
	    .creates = !u->id,
	    .body = end};
	int code = u->id ? send_part(u) : 0;

	if (code)
		return code;
	if (u->id) {
		buf_str(&u->completion, STR("</CompleteMultipartUpload>"));
		r.method = "POST";
		r.query = upload_query(u->arena, u->id);
		r.body = buf_view(&u->completion);
		r.root = "CompleteMultipartUploadResult";
		r.lengthy = true;
	}
	code = publish(u->store, u->arena, &r, u->offset, end);
	/* A plain backup works without conditions: see filestore_reserve. */
	if (r.status == 501) {
		r.condition = NULL;
		code = publish(u->store, u->arena, &r, u->offset, end);
	}
	return code == FILESTORE_MISMATCH ? EEXIST : code;
}

int
filestore_s3_close(struct filestore_file *f, bool durable)
{
	struct upload *u = f->state;
	int code = durable ? finish(u) : 0;

	if (u->id && (code || !durable))
		filestore_s3_discard(u->store, u->arena, u->name, u->id);
	arena_free(u->arena);
	return code;
}

/* ---- replacing ---- */

/* A server that ignores conditions would let two swaps succeed, so the first
 * swap tries two false conditions on a scratch file. */
static int
test_conditions(struct s3_store *s, struct arena *a)
{
	static const char *const conditions[] = {
	    S3_IF_MISSING, "\"00000000000000000000000000000000\""};
	struct s3_request r = {.method = "PUT",
	    .name = filestore_unique_draft(a, "test"),
	    .creates = true,
	    .body = STR("test")};
	int code = publish(s, a, &r, 0, r.body);

	for (size_t i = 0; !code && i < sizeof conditions / sizeof *conditions;
	     i++) {
		r.condition = conditions[i];
		code = filestore_s3_send(s, a, &r);
		if (code == FILESTORE_MISMATCH)
			code = 0;
		else if (!code || r.status == 501)
			code = filestore_fail(ERRCODE_FEATURE_NOT_SUPPORTED,
			    "The server must honor If-Match and If-None-Match "
			    "in PUT requests.",
			    "the S3 server does not support conditional "
			    "writes");
	}
	filestore_s3_discard(s, a, r.name, NULL);
	s->conditions_work = !code;
	return code;
}

int
filestore_s3_replace(struct filestore *store, struct arena *a, const char *name,
    const struct str *expected, struct str bytes)
{
	struct s3_store *s = s3_of(store);
	struct s3_request r = {.method = "PUT",
	    .name = name,
	    .condition = expected ? S3_IF_MISSING : NULL,
	    .creates = true,
	    .body = bytes};
	int code = expected && !s->conditions_work ? test_conditions(s, a) : 0;
	const char *etag = "";

	if (!code && expected && expected->p) {
		code = compare(s, a, name, 0, *expected, &etag);
		if (!code && !*etag)
			code = filestore_s3_malformed();
		r.condition = etag;
	}
	if (!code)
		code = publish(s, a, &r, 0, bytes);
	return code == ENOENT && expected ? FILESTORE_MISMATCH : code;
}
