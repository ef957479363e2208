/* base/sorter.h with its runs in one file, where each record follows its 32-bit
 * length. All runs are merged at once. */
#include "storage/engine/sorter.h"

#include <errno.h>

#include "base/buf.h"
#include "base/sorter.h"
#include "base/spill.h"

#define WRITE_BYTES (256u << 10)
/* Bounds of the buffer for reading one run. */
#define READ_MIN (4u << 10)
#define READ_MAX (256u << 10)

struct st_sorter {
	struct arena *arena; /* a root */
	struct sorter *sorter;
	const char *dir;
	size_t memory;
	int fd; /* -1 until the first run */
	uint64_t size;
	uint32_t n_runs;
	struct buf unwritten;
	bool reading;
	struct buf last; /* the key that was given last */
};

struct run {
	struct st_sorter *owner;
	uint64_t at, end; /* the part in the file that has not been read */
	struct buf bytes;
	size_t used; /* of `bytes`, up to the end of the present record */
};

static struct err *
failure(struct st_sorter *s, int number)
{
	struct err *e = ERR(s->arena, ERRCODE_IO_ERROR, "could not sort");

	errno = number;
	return e;
}

static struct err *
op_corrupt(void *owner)
{
	return failure(owner, EIO);
}

static void *
op_begin(void *owner, struct arena *a)
{
	struct run *r = NEW(a, struct run);

	r->owner = owner;
	r->owner->n_runs++;
	r->at = r->owner->size;
	buf_init(&r->bytes, a);
	return r;
}

static struct err *
op_flush(void *run)
{
	struct run *r = run;
	struct st_sorter *s = r->owner;

	if (s->fd < 0)
		s->fd = spill_open(s->dir);
	if (s->fd < 0 ||
	    !spill_write(s->fd, s->size, s->unwritten.p, s->unwritten.len))
		return failure(s, errno);
	r->end = s->size += s->unwritten.len;
	s->unwritten.len = 0;
	return NULL;
}

static struct err *
op_write(void *run, struct str record)
{
	struct buf *out = &((struct run *)run)->owner->unwritten;
	uint32_t len = (uint32_t)record.len;

	if (out->len >= WRITE_BYTES)
		TRY(op_flush(run));
	buf_put(out, &len, sizeof len);
	buf_str(out, record);
	return NULL;
}

/* Makes sure that the run's buffer has n unused bytes. */
static struct err *
fill(struct run *r, size_t n)
{
	struct st_sorter *s = r->owner;
	size_t have = r->bytes.len - r->used, more;

	if (have >= n)
		return NULL;
	more = s->memory / (s->n_runs + 1);
	more = more < READ_MIN ? READ_MIN : more > READ_MAX ? READ_MAX : more;
	more = (n > more ? n : more) - have;
	if (more > r->end - r->at)
		more = r->end - r->at;
	if (have + more < n)
		return op_corrupt(s);
	if (have)
		memmove(r->bytes.p, r->bytes.p + r->used, have);
	r->used = 0;
	r->bytes.len = have;
	if (!spill_read(s->fd, r->at, buf_reserve(&r->bytes, more), more))
		return failure(s, errno);
	r->bytes.len += more;
	r->at += more;
	return NULL;
}

static struct err *
op_read(void *run, struct str *record)
{
	struct run *r = run;
	uint32_t len;

	*record = STR_NONE;
	if (r->used == r->bytes.len && r->at == r->end)
		return NULL;
	TRY(fill(r, sizeof len));
	memcpy(&len, r->bytes.p + r->used, sizeof len);
	TRY(fill(r, sizeof len + len));
	*record = str_of(r->bytes.p + r->used + sizeof len, len);
	r->used += sizeof len + len;
	return NULL;
}

struct st_sorter *
st_sorter_new(const char *dir, size_t memory)
{
	static const struct sorter_ops ops = {
	    op_begin, op_write, op_flush, op_read, op_corrupt, NULL};
	struct arena *a = arena_new(NULL, "sorter");
	struct st_sorter *s = NEW(a, struct st_sorter);

	*s = (struct st_sorter){.arena = a,
	    .sorter = sorter_new(a, &ops, s, 0),
	    .dir = dir,
	    .memory = memory,
	    .fd = -1};
	buf_init(&s->unwritten, a);
	buf_init(&s->last, a);
	return s;
}

void
st_sorter_free(struct st_sorter *s)
{
	if (s->fd >= 0)
		spill_close(s->fd);
	arena_free(s->arena);
}

bool
st_sorter_add(struct st_sorter *s, struct str key, struct str value)
{
	ASSERT(!s->reading && key.len);
	if (sorter_memory(s->sorter) + key.len + value.len > s->memory &&
	    sorter_spill(s->sorter))
		return false;
	return !sorter_add(s->sorter, key, value);
}

bool
st_sorter_next(struct st_sorter *s, struct str *key, struct str *value)
{
	*key = *value = STR_NONE;
	if (!s->reading && sorter_finish(s->sorter, UINT32_MAX))
		return false;
	s->reading = true;
	do {
		if (sorter_next(s->sorter, key, value))
			return false;
	} while (key->len && str_eq(*key, buf_view(&s->last)));
	buf_set(&s->last, *key);
	return true;
}
