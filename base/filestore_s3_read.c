/* Reads S3 objects by ranges, with read-ahead. The cache keeps the start of an
 * object, which has its headers, and one window that moves forward. */
#include "base/filestore_s3.h"

#define START_BYTES (256u << 10)
#define AHEAD_BYTES (2u << 20)

/* All its bytes belong to one version of the object. */
struct s3_cached {
	struct arena *arena; /* a root */
	const char *name, *etag;
	uint64_t size;
	struct str start;
	uint64_t offset; /* of the window */
	struct buf window;
};

static void
drop(struct s3_cached **slot)
{
	if (*slot)
		arena_free((*slot)->arena);
	*slot = NULL;
}

void
filestore_s3_forget(struct s3_store *s, const char *name)
{
	for (uint32_t i = 0; i < S3_CACHED_MAX; i++)
		if (s->cached[i] &&
		    (!name || strcmp(s->cached[i]->name, name) == 0))
			drop(&s->cached[i]);
}

/* Moves the file's slot to the front. It is empty if the file is not cached. */
static struct s3_cached **
slot_of(struct s3_store *s, const char *name)
{
	struct s3_cached *found;
	uint32_t i = 0;

	while (i < S3_CACHED_MAX &&
	       (!s->cached[i] || strcmp(s->cached[i]->name, name) != 0))
		i++;
	if (i == S3_CACHED_MAX)
		drop(&s->cached[--i]);
	for (found = s->cached[i]; i > 0; i--)
		s->cached[i] = s->cached[i - 1];
	s->cached[0] = found;
	return &s->cached[0];
}

/* Fills the slot with the current version and at least its first `len` bytes.
 */
static int
fetch_start(
    struct s3_store *s, struct s3_cached **slot, const char *name, size_t len)
{
	struct s3_request r = {.method = "GET",
	    .name = name,
	    .len = len > START_BYTES ? len : START_BYTES};
	struct arena *a = arena_new(NULL, "S3 cache");
	int code = filestore_s3_send(s, a, &r);

	drop(slot);
	if (code) {
		arena_free(a);
		return code;
	}
	*slot = NEW(a, struct s3_cached);
	**slot = (struct s3_cached){.arena = a,
	    .name = arena_strdup(a, name),
	    .etag = r.etag,
	    .size = r.size,
	    .start = buf_view(&r.reply)};
	buf_init(&(*slot)->window, a);
	return 0;
}

/* Makes the window cover a range that lies within the object. */
static int
move_window(
    struct s3_store *s, struct s3_cached *c, uint64_t offset, size_t len)
{
	struct s3_request r = {.method = "GET", .name = c->name};
	uint64_t end = c->offset + c->window.len;
	size_t kept = offset >= c->offset && offset < end ? end - offset : 0;
	struct arena *scratch;
	int code;

	if (kept >= len)
		return 0;
	if (kept)
		memmove(c->window.p, c->window.p + (offset - c->offset), kept);
	c->offset = offset;
	c->window.len = kept;
	r.offset = offset + kept;
	r.len = len - kept > AHEAD_BYTES ? len - kept : AHEAD_BYTES;
	scratch = arena_new(c->arena, "S3 request");
	code = filestore_s3_send(s, scratch, &r);
	if (!code && (r.size != c->size || strcmp(r.etag, c->etag) != 0))
		code = filestore_fail(ERRCODE_IO_ERROR, NULL,
		    "the file changed while it was being read");
	if (!code)
		buf_str(&c->window, buf_view(&r.reply));
	arena_free(scratch);
	return code;
}

int
filestore_s3_size(struct filestore *store, const char *name, uint64_t *size)
{
	struct s3_cached **slot = slot_of(s3_of(store), name);
	int code = fetch_start(s3_of(store), slot, name, 0);

	if (!code)
		*size = (*slot)->size;
	return code;
}

int
filestore_s3_read(struct filestore *store, const char *name, uint64_t offset,
    void *to, size_t len, size_t *got)
{
	struct s3_store *s = s3_of(store);
	struct s3_cached **slot = slot_of(s, name), *c = *slot;
	int code = 0;

	/* One request reads a whole file, even if it is replaced often. */
	if (!c || (!offset && len > c->start.len && c->size > c->start.len))
		code = fetch_start(s, slot, name, offset ? 0 : len);
	c = *slot;
	if (code || offset >= c->size || !len)
		return code;
	if (len > c->size - offset)
		len = c->size - offset;
	if (offset + len <= c->start.len) {
		memcpy(to, c->start.p + offset, len);
	} else {
		code = move_window(s, c, offset, len);
		if (code) {
			drop(slot);
			return code;
		}
		memcpy(to, c->window.p + (offset - c->offset), len);
	}
	*got = len;
	return 0;
}
