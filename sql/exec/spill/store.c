/* A store is a sequence of blocks. Rows fill a block from its start, and a
 * 32-bit end offset per row fills it backward from its end. The first blocks
 * stay in memory. Once they exceed work_mem, rows collect in one buffer that is
 * written to the temporary file whenever it is full. */
#include "sql/exec/spill/store.h"

#include "base/arena_room.h"
#include "sql/exec/row_key.h"

#define BLOCK_MIN 512u
#define BLOCK_MAX 32768u /* unless a single row is larger */
#define ROW_MAX   (1u << 30)
#define SLOT      sizeof(uint32_t)

/* ---- packed rows ---- */

/* A packed value is its form (1 byte), its type (4) and a body. */
enum form { FORM_NULL, FORM_WORD, FORM_WIDE, FORM_BYTES };
#define HEAD 5u

static enum form
form_of(const struct val *v)
{
	const struct ex_type *t;

	if (v->null)
		return FORM_NULL;
	switch (v->type) {
	case EX_BOOL:
	case EX_INT4:
	case EX_INT8:
	case EX_FLOAT8:
		return FORM_WORD;
	case EX_TEXT:
	case EX_NUMERIC:
		return FORM_BYTES;
	case EX_INTERVAL:
		return FORM_WIDE;
	case EX_VOID:
		return FORM_WORD;
	default:
		break;
	}
	if (val_has_bytes(v->type))
		return FORM_BYTES;
	t = ex_type(v->type);
	return t->len > 0 && t->len <= 8 ? FORM_WORD : FORM_WIDE;
}

void
sql_row_pack(struct buf *b, const struct val *row, uint32_t n)
{
	for (const struct val *v = row; v < row + n; v++) {
		enum form form = form_of(v);
		size_t body =
		    form == FORM_BYTES ? SLOT + v->u.s.len : 8 * (size_t)form;
		uint8_t *p = buf_reserve(b, HEAD + body + sizeof v->u);
		uint32_t len = (uint32_t)(body - SLOT);

		b->len += HEAD + body;
		p[0] = (uint8_t)form;
		memcpy(p + 1, &v->type, sizeof v->type);
		if (form != FORM_BYTES) {
			memcpy(p + HEAD, &v->u, sizeof v->u);
			continue;
		}
		memcpy(p + HEAD, &len, SLOT);
		if (len)
			memcpy(p + HEAD + SLOT, v->u.s.p, len);
	}
}

bool
sql_row_unpack(struct str bytes, struct val *row, uint32_t n)
{
	const char *p = bytes.p;
	size_t left = bytes.len;

	for (struct val *v = row; v < row + n; v++) {
		uint8_t form = left >= HEAD ? (uint8_t)p[0] : UINT8_MAX;
		size_t body = form == FORM_BYTES ? SLOT : 8 * (size_t)form;
		uint32_t len;

		if (form > FORM_BYTES || left - HEAD < body)
			return false;
		*v = (struct val){.null = form == FORM_NULL};
		memcpy(&v->type, p + 1, sizeof v->type);
		if (form == FORM_WORD) {
			memcpy(&v->u, p + HEAD, 8);
		} else if (form == FORM_WIDE) {
			memcpy(&v->u, p + HEAD, sizeof v->u);
		} else if (form == FORM_BYTES) {
			memcpy(&len, p + HEAD, SLOT);
			body += len;
			if (left - HEAD < body)
				return false;
			v->u.s = str_of(p + HEAD + SLOT, len);
		}
		p += HEAD + body;
		left -= HEAD + body;
	}
	return left == 0;
}

/* ---- blocks ---- */

struct block {
	uint64_t first;  /* number of its first row */
	uint8_t *p;      /* NULL: in the file */
	uint64_t offset; /* in the file */
	uint32_t size;
	uint32_t n_rows;
};

struct sql_store {
	struct sql_temp *temp;
	struct arena *arena;
	struct arena *memory; /* the blocks that stay in memory */
	struct arena *buffer; /* the last block, once the store has spilled */
	bool on_disk;         /* spills from the first row on */
	uint32_t width;
	struct block *blocks;
	uint32_t n_blocks, cap;
	uint32_t filled; /* bytes of rows in the last block */
	uint64_t count;
	struct buf packed;
	struct sql_reader *readers, *spare;
};

#define NO_BLOCK UINT32_MAX

struct sql_reader {
	struct sql_store *store;
	struct sql_reader *next, *next_spare;
	uint64_t position;
	uint32_t block;  /* read last */
	uint32_t loaded; /* the block that `copy` holds, or NO_BLOCK */
	struct buf copy;
	struct val *row;
};

static uint32_t
end_of_row(const uint8_t *p, const struct block *b, uint32_t i)
{
	uint32_t end;

	memcpy(&end, p + b->size - SLOT * (i + 1), SLOT);
	return end;
}

/* Frees the disk space of the store, adjacent blocks in one call. */
static void
release(void *arg)
{
	struct sql_store *s = arg;
	uint64_t at = 0, n = 0;

	for (uint32_t i = 0; i < s->n_blocks; i++) {
		const struct block *b = &s->blocks[i];

		if (b->p)
			continue;
		if (n && b->offset != at + n) {
			sql_temp_release(s->temp, at, n);
			n = 0;
		}
		at = n ? at : b->offset;
		n += sql_temp_extent(b->size);
	}
	if (n)
		sql_temp_release(s->temp, at, n);
}

struct sql_store *
sql_store_new(struct sql_temp *t, struct arena *a, uint32_t width)
{
	struct arena *arena = arena_new(a, "row store");
	struct sql_store *s = NEW(arena, struct sql_store);

	s->temp = t;
	s->arena = arena;
	s->memory = arena_new(arena, "row store blocks");
	s->width = width;
	buf_init(&s->packed, arena);
	arena_cleanup(arena, release, s);
	return s;
}

struct sql_store *
sql_store_on_disk(struct sql_temp *t, struct arena *a, uint32_t width)
{
	struct sql_store *s = sql_store_new(t, a, width);

	s->on_disk = true;
	return s;
}

void
sql_store_free(struct sql_store *s)
{
	if (s)
		arena_free(s->arena);
}

void
sql_store_clear(struct sql_store *s)
{
	release(s);
	arena_reset(s->memory);
	arena_free(s->buffer);
	s->buffer = NULL;
	s->n_blocks = 0;
	s->count = 0;
	for (struct sql_reader *r = s->readers; r; r = r->next) {
		r->position = 0;
		r->block = 0;
		r->loaded = NO_BLOCK;
	}
}

uint64_t
sql_store_count(const struct sql_store *s)
{
	return s->count;
}

struct err *
sql_store_flush(struct sql_store *s)
{
	struct block *b;
	size_t slots;

	if (!s->buffer || !s->blocks[s->n_blocks - 1].p)
		return NULL;
	b = &s->blocks[s->n_blocks - 1];
	slots = SLOT * b->n_rows;
	memmove(b->p + s->filled, b->p + b->size - slots, slots);
	b->size = s->filled + (uint32_t)slots;
	TRY(sql_temp_write(s->temp, str_of(b->p, b->size), &b->offset));
	b->p = NULL;
	arena_reset(s->buffer);
	return NULL;
}

static struct err *
add_block(struct sql_store *s, size_t need)
{
	size_t size = s->n_blocks < 6 ? BLOCK_MIN << s->n_blocks : BLOCK_MAX;

	TRY(sql_store_flush(s));
	if (!s->buffer && (s->on_disk || sql_temp_should_spill(
					     s->temp, arena_bytes(s->memory))))
		s->buffer = arena_new(s->arena, "row store buffer");
	if (s->buffer)
		size = BLOCK_MAX;
	if (size < need)
		size = need;
	TRY(arena_room(s->arena, size));
	s->blocks = arena_more(
	    s->arena, s->blocks, s->n_blocks, &s->cap, sizeof *s->blocks);
	s->blocks[s->n_blocks++] = (struct block){.first = s->count,
	    .p = arena_alloc_raw(s->buffer ? s->buffer : s->memory, size),
	    .size = (uint32_t)size};
	s->filled = 0;
	return sql_temp_check(s->temp, s->arena);
}

struct err *
sql_store_add_bytes(struct sql_store *s, struct str bytes)
{
	struct block *b = s->n_blocks ? &s->blocks[s->n_blocks - 1] : NULL;

	if (bytes.len > ROW_MAX)
		return ERR(s->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "row of %zu bytes is too large for a temporary file",
		    bytes.len);
	if (!b || !b->p ||
	    s->filled + bytes.len + SLOT * (b->n_rows + 1) > b->size) {
		TRY(add_block(s, bytes.len + SLOT));
		b = &s->blocks[s->n_blocks - 1];
	}
	if (bytes.len)
		memcpy(b->p + s->filled, bytes.p, bytes.len);
	s->filled += (uint32_t)bytes.len;
	b->n_rows++;
	memcpy(b->p + b->size - SLOT * b->n_rows, &s->filled, SLOT);
	s->count++;
	return NULL;
}

struct err *
sql_store_add(struct sql_store *s, const struct val *row)
{
	TRY(arena_room(s->arena, sql_row_bytes(row, s->width)));
	s->packed.len = 0;
	sql_row_pack(&s->packed, row, s->width);
	return sql_store_add_bytes(s, buf_view(&s->packed));
}

/* ---- readers ---- */

struct sql_reader *
sql_reader_new(struct sql_store *s)
{
	struct sql_reader *r = s->spare;

	if (r) {
		s->spare = r->next_spare;
		r->position = 0;
		return r;
	}
	r = NEW(s->arena, struct sql_reader);
	r->store = s;
	r->loaded = NO_BLOCK;
	r->row = NEW_N(s->arena, struct val, s->width + 1);
	buf_init(&r->copy, s->arena);
	r->next = s->readers;
	s->readers = r;
	return r;
}

void
sql_reader_free(struct sql_reader *r)
{
	if (!r)
		return;
	r->next_spare = r->store->spare;
	r->store->spare = r;
}

void
sql_reader_seek(struct sql_reader *r, uint64_t row)
{
	r->position = row;
}

uint64_t
sql_reader_position(const struct sql_reader *r)
{
	return r->position;
}

static const struct block *
find_block(struct sql_reader *r)
{
	const struct sql_store *s = r->store;
	const struct block *b = &s->blocks[r->block];
	uint32_t low = 0, high = s->n_blocks;

	if (r->position >= b->first && r->position - b->first < b->n_rows)
		return b;
	while (high - low > 1) {
		uint32_t middle = low + (high - low) / 2;

		if (s->blocks[middle].first <= r->position)
			low = middle;
		else
			high = middle;
	}
	r->block = low;
	return &s->blocks[low];
}

struct err *
sql_reader_bytes(struct sql_reader *r, struct str *bytes)
{
	struct sql_store *s = r->store;
	const struct block *b;
	const uint8_t *p;
	uint32_t i, start, end;

	*bytes = STR_NONE;
	if (r->position >= s->count)
		return NULL;
	b = find_block(r);
	if (!b->p && r->loaded != r->block) {
		r->loaded = NO_BLOCK;
		if (b->size > r->copy.cap)
			TRY(arena_room(s->arena, b->size - r->copy.cap));
		TRY(sql_temp_read(s->temp, b->offset,
		    buf_reserve(&r->copy, b->size), b->size));
		r->loaded = r->block;
	}
	p = b->p ? b->p : r->copy.p;
	i = (uint32_t)(r->position++ - b->first);
	start = i ? end_of_row(p, b, i - 1) : 0;
	end = end_of_row(p, b, i);
	if (start > end || end > b->size)
		return sql_temp_corrupt(s->temp);
	*bytes = str_of(p + start, end - start);
	if (b->p && s->buffer && r->block == s->n_blocks - 1) {
		/* The next append may reuse the buffer. */
		r->loaded = NO_BLOCK;
		bytes->p = memcpy(
		    buf_reserve(&r->copy, bytes->len), bytes->p, bytes->len);
	}
	return NULL;
}

struct err *
sql_reader_next(struct sql_reader *r, struct val **row)
{
	struct str bytes;

	*row = NULL;
	TRY(sql_reader_bytes(r, &bytes));
	if (!bytes.p)
		return NULL;
	if (!sql_row_unpack(bytes, r->row, r->store->width))
		return sql_temp_corrupt(r->store->temp);
	*row = r->row;
	return NULL;
}
