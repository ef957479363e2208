#include <stdlib.h>

#include "cluster/backup/blocks_int.h"
#include "cluster/backup/merge_int.h"
#include "cluster/key.h"

/* An open part, and its next row. */
struct input {
	struct cl_rows_reader reader;
	struct str key, value;
	struct input *next_free;
};

/* One backup. Its heap has the open parts that have rows left, by key. */
struct layer {
	struct cl_layer is;
	uint32_t next_part;
	struct input **heap;
	uint32_t n_heap, cap_heap;
	cl_piece_filter *wants;
	void *arg;
};

struct cl_merge {
	struct arena *arena;
	uint32_t base;
	struct layer *layers; /* the newest is first */
	uint32_t n, cap;
	struct input *free;
	bool lent; /* the caller has the row on top of the first heap */
};

/* ---- opening ---- */

static struct str
first_key(const struct cl_part *p)
{
	return p->piece ? p->piece->first : STR_NONE;
}

static int
by_first_key(const void *left, const void *right)
{
	const struct cl_part *x = left, *y = right;
	int order = cl_key_cmp(first_key(x), first_key(y));

	return order ? order : (x->file > y->file) - (x->file < y->file);
}

void
cl_merge_add(
    struct cl_merge *m, struct filestore *s, const struct cl_manifest *of)
{
	struct layer l = {.is = {.store = s, .manifest = *of}};
	uint32_t cap = 0;

	for (uint32_t i = 0; i < of->n; i++) {
		const struct cl_manifest_file *f = &of->files[i];
		uint32_t n =
		    of->has_pieces ? f->n_pieces : f->kind == CL_FILE_ROWS;

		for (uint32_t k = 0; k < n; k++) {
			l.is.parts = arena_more(m->arena, l.is.parts,
			    l.is.n_parts, &cap, sizeof *l.is.parts);
			l.is.parts[l.is.n_parts++] = (struct cl_part){
			    i, of->has_pieces ? &f->pieces[k] : NULL};
		}
	}
	if (l.is.n_parts)
		qsort(
		    l.is.parts, l.is.n_parts, sizeof *l.is.parts, by_first_key);
	m->layers = arena_more(m->arena, m->layers, m->n, &m->cap, sizeof l);
	m->layers[m->n++] = l;
}

static struct err *
add_parent(struct cl_merge *m)
{
	const struct cl_backup_source *child =
	    &m->layers[m->n - 1].is.manifest.source;
	struct cl_file f = {NULL, m->arena, CL_MANIFEST_NAME};
	struct cl_manifest parent;

	TRY(filestore_sub(m->layers[0].is.store, m->arena,
	    arena_printf(m->arena, "../%s", child->parent), false, &f.store));
	TRY(cl_manifest_read(f.store, m->arena, 0, &parent));
	if (parent.checksum != child->parent_checksum || !parent.has_pieces ||
	    parent.source.stamp > child->stamp || m->n == CL_LAYERS_MAX)
		return cl_file_damaged(
		    &f, "it is not the backup that the next one was based on");
	cl_merge_add(m, f.store, &parent);
	return NULL;
}

struct cl_merge *
cl_merge_new(struct arena *a, uint32_t base)
{
	struct cl_merge *m = NEW(a, struct cl_merge);

	m->arena = a;
	m->base = base;
	return m;
}

struct err *
cl_merge_open(struct filestore *s, struct arena *a, uint32_t base,
    const struct cl_manifest *manifest, struct cl_merge **out)
{
	struct cl_merge *m = *out = cl_merge_new(a, base);

	cl_merge_add(m, s, manifest);
	while (*m->layers[m->n - 1].is.manifest.source.parent) {
		struct err *e = add_parent(m);

		if (e)
			return err_hint(e,
			    "Backup \"%s\" is incremental, and needs the "
			    "earlier ones beside it, under their original "
			    "names.",
			    filestore_path(s));
	}
	return NULL;
}

uint32_t
cl_merge_layers(const struct cl_merge *m)
{
	return m->n;
}

const struct cl_layer *
cl_merge_layer(const struct cl_merge *m, uint32_t i)
{
	return &m->layers[i].is;
}

const struct cl_piece *
cl_merge_piece(const struct cl_merge *m, uint32_t i)
{
	return i < m->layers[0].is.n_parts ? m->layers[0].is.parts[i].piece
					   : NULL;
}

void
cl_merge_select(struct cl_merge *m, cl_piece_filter *wants, void *arg)
{
	m->layers[0].wants = wants;
	m->layers[0].arg = arg;
}

static struct input *
take_input(struct cl_merge *m, const struct layer *l)
{
	struct input *in = m->free;

	if (in) {
		m->free = in->next_free;
	} else {
		in = NEW(m->arena, struct input);
		cl_rows_reader_init(&in->reader, l->is.store, m->arena);
	}
	in->reader.file.store = l->is.store;
	return in;
}

static void
release_input(struct cl_merge *m, struct input *in)
{
	in->next_free = m->free;
	m->free = in;
}

struct err *
cl_merge_check(struct cl_merge *m)
{
	for (const struct layer *l = m->layers; l < m->layers + m->n; l++) {
		struct input *in = take_input(m, l);

		TRY(cl_rows_check_listed(
		    &in->reader, m->base, &l->is.manifest));
		release_input(m, in);
	}
	return NULL;
}

void
cl_merge_rewind(struct cl_merge *m)
{
	for (struct layer *l = m->layers; l < m->layers + m->n; l++) {
		while (l->n_heap)
			release_input(m, l->heap[--l->n_heap]);
		l->next_part = 0;
	}
	m->lent = false;
}

/* ---- one layer ---- */

static bool
comes_before(const struct input *x, const struct input *y)
{
	return cl_key_cmp(x->key, y->key) < 0;
}

static void
push(struct cl_merge *m, struct layer *l, struct input *in)
{
	uint32_t at = l->n_heap++;

	l->heap = arena_more(
	    m->arena, l->heap, at, &l->cap_heap, sizeof(struct input *));
	for (; at && comes_before(in, l->heap[(at - 1) / 2]); at = (at - 1) / 2)
		l->heap[at] = l->heap[(at - 1) / 2];
	l->heap[at] = in;
}

static void
sift_down(struct layer *l)
{
	struct input *moving = l->heap[0];
	uint32_t at = 0;

	for (uint32_t child; (child = 2 * at + 1) < l->n_heap; at = child) {
		child += child + 1 < l->n_heap &&
			 comes_before(l->heap[child + 1], l->heap[child]);
		if (!comes_before(l->heap[child], moving))
			break;
		l->heap[at] = l->heap[child];
	}
	l->heap[at] = moving;
}

/* Passes the row on top of the heap, or with `all` the rest of its part. */
static struct err *
advance(struct cl_merge *m, struct layer *l, bool all)
{
	struct input *top = l->heap[0];

	if (!all)
		TRY(cl_rows_read(&top->reader, &top->key, &top->value));
	if (all || !top->key.len) {
		release_input(m, top);
		l->heap[0] = l->heap[--l->n_heap];
	}
	sift_down(l);
	return NULL;
}

static bool
ends_before(const struct cl_piece *p, struct str key)
{
	return p && cl_key_cmp(p->last, key) < 0;
}

static struct err *
open_part(struct cl_merge *m, struct layer *l, const struct cl_part *p)
{
	struct input *in = take_input(m, l);

	if (p->piece)
		cl_rows_open_piece(
		    &in->reader, m->base, &l->is.manifest, p->file, p->piece);
	else
		TRY(cl_rows_open_listed(
		    &in->reader, m->base, &l->is.manifest, p->file));
	TRY(cl_rows_read(&in->reader, &in->key, &in->value));
	if (in->key.len)
		push(m, l, in);
	else
		release_input(m, in);
	return NULL;
}

/* Brings the layer's first row at or above `from` to the top of its heap. */
static struct err *
seek(struct cl_merge *m, struct layer *l, struct str from)
{
	for (;;) {
		const struct cl_part *p = l->next_part < l->is.n_parts
					      ? &l->is.parts[l->next_part]
					      : NULL;

		if (p && (!l->n_heap ||
			     cl_key_cmp(first_key(p), l->heap[0]->key) <= 0)) {
			l->next_part++;
			if (!ends_before(p->piece, from) &&
			    (!p->piece || !l->wants ||
				l->wants(l->arg, p->piece)))
				TRY(open_part(m, l, p));
		} else if (l->n_heap && cl_key_cmp(l->heap[0]->key, from) < 0) {
			TRY(advance(
			    m, l, ends_before(l->heap[0]->reader.piece, from)));
		} else {
			return NULL;
		}
	}
}

/* ---- all layers ---- */

/* The newest layer has every live key, so deleted rows are never looked up. */
struct err *
cl_merge_next(struct cl_merge *m, struct str *key, struct str *value)
{
	struct layer *l = m->layers;

	if (m->lent)
		TRY(advance(m, l, false));
	TRY(seek(m, l, STR_NONE));
	m->lent = l->n_heap > 0;
	*key = m->lent ? l->heap[0]->key : STR_NONE;
	*value = m->lent ? l->heap[0]->value : STR_NONE;
	while (m->lent && !value->len) {
		l++;
		ASSERT(l < m->layers + m->n);
		TRY(seek(m, l, *key));
		if (!l->n_heap || cl_key_cmp(l->heap[0]->key, *key) != 0)
			return cl_file_damaged(&l[-1].heap[0]->reader.file,
			    "it inherits a row that the earlier backup lacks");
		*value = l->heap[0]->value;
	}
	return NULL;
}
