#include "cluster/backup/excerpt.h"

#include "base/mutate.h"
#include "cluster/backup/blocks_int.h"
#include "cluster/backup/merge_int.h"
#include "cluster/key.h"

#define FORMAT 1u

struct cl_excerpts {
	struct arena *arena;
	const struct cl_merge *merge;
	uint32_t base;
	/* By layer: the parts before this one end below all further pieces. */
	uint32_t *passed;
};

struct cl_excerpt {
	struct cl_merge *merge;
};

/* ---- writing ---- */

struct cl_excerpts *
cl_excerpts_new(struct arena *a, const struct cl_cut *c)
{
	struct cl_excerpts *x = NEW(a, struct cl_excerpts);

	x->arena = a;
	x->merge = cl_cut_merge(c, &x->base);
	x->passed = NEW_N(a, uint32_t, cl_merge_layers(x->merge));
	return x;
}

bool
cl_excerpts_by_guest(const struct cl_excerpts *x, uint32_t i)
{
	const struct cl_layer *l = cl_merge_layer(x->merge, 0);

	return cl_stream_is_guest(l->manifest.files[l->parts[i].file].stream);
}

static void
put_part(struct buf *b, const struct cl_layer *l, uint32_t i)
{
	const struct cl_manifest_file *f = &l->manifest.files[l->parts[i].file];
	const struct cl_piece *p = l->parts[i].piece;
	const uint64_t fields[] = {f->size, f->checksum, p->offset, p->end,
	    p->seed, p->checksum, p->rows, p->bytes};

	buf_le32(b, f->stream);
	for (size_t k = 0; k < sizeof fields / sizeof *fields; k++)
		buf_le64(b, fields[k]);
	buf_lenstr(b, p->first);
	buf_lenstr(b, p->last);
}

static bool
overlaps(const struct cl_piece *p, const struct cl_piece *wanted)
{
	return cl_key_cmp(p->last, wanted->first) >= 0 &&
	       p->low_slot <= wanted->high_slot &&
	       wanted->low_slot <= p->high_slot;
}

static void
put_overlapping(struct buf *b, const struct cl_layer *l, uint32_t *passed,
    const struct cl_piece *wanted)
{
	uint32_t end, n = 0;

	while (*passed < l->n_parts &&
	       cl_key_cmp(l->parts[*passed].piece->last, wanted->first) < 0)
		++*passed;
	for (end = *passed;
	     end < l->n_parts &&
	     cl_key_cmp(l->parts[end].piece->first, wanted->last) <= 0;
	     end++)
		n += overlaps(l->parts[end].piece, wanted);
	buf_varint(b, n);
	for (uint32_t i = *passed; i < end; i++)
		if (overlaps(l->parts[i].piece, wanted))
			put_part(b, l, i);
}

void
cl_excerpts_put(struct cl_excerpts *x, uint32_t i, struct buf *out)
{
	uint32_t layers = cl_merge_layers(x->merge);

	buf_u8(out, FORMAT);
	buf_le32(out, x->base);
	buf_varint(out, layers);
	for (uint32_t k = 0; k < layers; k++) {
		const struct cl_layer *l = cl_merge_layer(x->merge, k);

		buf_lenstr(out, str_c(l->manifest.source.parent));
		buf_le64(out, l->manifest.source.tag);
		buf_le64(out, l->manifest.source.stamp);
		if (k) {
			put_overlapping(
			    out, l, &x->passed[k], cl_merge_piece(x->merge, i));
		} else {
			buf_varint(out, 1);
			put_part(out, l, i);
		}
	}
}

/* ---- reading ---- */

/* Each piece becomes a file of its own in the manifest. */
static void
get_part(struct cur *c, struct arena *a, struct cl_manifest_file *f)
{
	struct cl_piece *p = NEW(a, struct cl_piece);
	uint64_t *const fields[] = {&f->size, &f->checksum, &p->offset, &p->end,
	    &p->seed, &p->checksum, &p->rows, &p->bytes};

	*f = (struct cl_manifest_file){.kind = CL_FILE_ROWS,
	    .stream = cur_le32(c),
	    .pieces = p,
	    .n_pieces = 1};
	for (size_t k = 0; k < sizeof fields / sizeof *fields; k++)
		*fields[k] = cur_le64(c);
	p->first = cur_lenstr(c);
	p->last = cur_lenstr(c);
	c->bad |= p->offset >= p->end || p->end > INT64_MAX ||
		  p->first.len < CL_KEY_PREFIX || p->last.len < CL_KEY_PREFIX;
}

static bool
get_layer(struct cur *c, struct arena *a, bool last, struct cl_manifest *m)
{
	struct str parent = cur_lenstr(c);
	uint32_t cap = 0;

	*m = (struct cl_manifest){.has_pieces = true};
	if (!cur_ok(c) || parent.len >= CL_BACKUP_NAME)
		return false;
	if (parent.len)
		memcpy(m->source.parent, parent.p, parent.len);
	m->source.tag = cur_le64(c);
	m->source.stamp = cur_le64(c);
	for (uint64_t n = cur_varint(c); n && cur_ok(c); n--) {
		m->files =
		    arena_more(a, m->files, m->n, &cap, sizeof *m->files);
		get_part(c, a, &m->files[m->n++]);
	}
	return cur_ok(c) && last == !*m->source.parent &&
	       !strchr(m->source.parent, '/');
}

/* A piece is known to be the listed one only at its end, when its rows have
 * been used. Without a tag, another backup has files of the same names. */
static struct err *
check_untagged(struct filestore *s, struct arena *a, uint32_t base,
    const struct cl_manifest *m)
{
	if (m->source.tag || mutate("excerpt_of_other_backup"))
		return NULL;
	for (uint32_t i = 0; i < m->n; i++) {
		struct arena *ends = arena_new(a, "ends of a file");
		struct cl_rows_reader reader;

		cl_rows_reader_init(&reader, s, ends);
		TRY(cl_rows_open_listed(&reader, base, m, i));
		arena_free(ends);
	}
	return NULL;
}

static struct err *
malformed(struct arena *a)
{
	return ERR(
	    a, ERRCODE_PROTOCOL_VIOLATION, "malformed excerpt of a backup");
}

struct err *
cl_excerpt_open(struct filestore *s, struct arena *a, struct str bytes,
    struct cl_excerpt **out)
{
	struct cur c = cur_of(bytes);
	unsigned format = cur_u8(&c);
	uint32_t base = cur_le32(&c);
	uint64_t layers = cur_varint(&c);
	struct filestore *store = s;

	*out = NEW(a, struct cl_excerpt);
	(*out)->merge = cl_merge_new(a, base);
	if (format != FORMAT || !layers || layers > CL_LAYERS_MAX)
		return malformed(a);
	while (layers--) {
		struct cl_manifest m;

		if (!get_layer(&c, a, !layers, &m))
			return malformed(a);
		TRY(check_untagged(store, a, base, &m));
		cl_merge_add((*out)->merge, store, &m);
		if (layers)
			TRY(filestore_sub(s, a,
			    arena_printf(a, "../%s", m.source.parent), false,
			    &store));
	}
	return cur_done(&c) ? NULL : malformed(a);
}

struct err *
cl_excerpt_next(struct cl_excerpt *x, struct str *key, struct str *value)
{
	return cl_merge_next(x->merge, key, value);
}
