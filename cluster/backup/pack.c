#include <stdio.h>

#include "base/mutate.h"
#include "base/order.h"
#include "cluster/backup/pack_int.h"

/* A pack is read and written in memory. Larger files gain little from one. */
#define PACK_BYTES   (16u << 20)
#define MEMBER_BYTES (4u << 20)
/* Limits of one step, which delays the next segment. */
#define REMOVALS_MAX 8u
#define VERIFIED_MAX 4u

/* ---- the listing ---- */

static void
append(struct cl_chain_list *l, struct arena *a, struct cl_chain_file file)
{
	l->items = arena_more(a, l->items, l->n, &l->cap, sizeof file);
	l->items[l->n++] = file;
}

static const char *
name_of(struct arena *a, uint32_t base, const struct cl_chain_file *file)
{
	return file->first < file->last
		   ? cl_pack_name(a, base, file->first, file->last)
		   : cl_segment_name(a, base, file->first, file->term);
}

struct err *
cl_chain_files_refresh(struct cl_chain_files *f)
{
	struct arena *scratch = arena_new(f->arena, "names");
	const char **names;
	size_t n;

	TRY(filestore_list(
	    f->store, scratch, cl_base_folder(scratch, f->base), &names, &n));
	f->segments.n = f->packs.n = 0;
	for (size_t i = 0; i < n; i++) {
		struct cl_chain_file x = {0};

		if (cl_pack_name_parse(names[i], &x.first, &x.last)) {
			append(&f->packs, f->arena, x);
		} else if (cl_segment_name_parse(names[i], &x.first, &x.term)) {
			x.last = x.first;
			append(&f->segments, f->arena, x);
		}
	}
	arena_free(scratch);
	return NULL;
}

struct err *
cl_chain_files_open(struct filestore *s, struct arena *a,
    const struct cl_chain *chain, struct cl_chain_files **out)
{
	struct cl_chain_files *f = NEW(a, struct cl_chain_files);

	*f = (struct cl_chain_files){.store = s,
	    .arena = a,
	    .base = chain->base,
	    .manifest = chain->manifest,
	    .loaded = arena_new(a, "pack")};
	TRY(cl_chain_files_refresh(f));
	*out = f;
	return NULL;
}

/* Of several files with one number, the one with the highest term is committed:
 * every later term starts behind it. Returns NULL if there is none. */
static const struct cl_chain_file *
own_file(const struct cl_chain_files *f, uint64_t number)
{
	const struct cl_chain_file *all = f->segments.items, *best = NULL;
	uint32_t n = f->segments.n;
	uint32_t at = order_rank(&number, all, n, sizeof *all, order_u64);

	for (; at < n && all[at].first == number; at++)
		if (!best || all[at].term > best->term)
			best = &all[at];
	return best;
}

/* Of the packs that have the segment and end by `limit`, returns the one that
 * reaches furthest. A damaged one is the last choice. */
static struct cl_chain_file *
widest_pack(const struct cl_chain_files *f, uint64_t number, uint64_t limit)
{
	struct cl_chain_file *best = NULL;

	for (uint32_t i = 0;
	     i < f->packs.n && f->packs.items[i].first <= number; i++) {
		struct cl_chain_file *p = &f->packs.items[i];

		if (p->last >= number && p->last <= limit &&
		    (!best || best->damage ||
			(!p->damage && p->last > best->last)))
			best = p;
	}
	return best;
}

/* ---- reading ---- */

static struct err *
read_pack(struct cl_chain_files *f, const struct cl_chain_file *pack)
{
	const struct cl_file file = {
	    f->store, f->loaded, name_of(f->loaded, f->base, pack)};
	uint64_t n = pack->last - pack->first + 1;
	struct cl_small s;

	TRY(cl_small_read(&file, CL_FILE_PACK, &s));
	if (cur_le64(&s.body) != f->manifest ||
	    cur_le64(&s.body) != pack->first ||
	    n > s.body.left / CL_FILE_TRAILER)
		return cl_file_damaged(
		    &file, "its content does not match its name");
	f->contents = NEW_N(f->loaded, struct str, n);
	for (uint64_t i = 0; i < n; i++) {
		f->contents[i] = cur_lenstr(&s.body);
		s.body.bad |= !f->contents[i].len;
	}
	return cur_done(&s.body) ? NULL
				 : cl_file_damaged(&file, "it is malformed");
}

/* Sets pack->damage instead of returning XX001. */
static struct err *
load_pack(struct cl_chain_files *f, struct cl_chain_file *pack)
{
	struct err *e;

	if (f->pack.first == pack->first && f->pack.last == pack->last)
		return NULL;
	f->pack.first = 0;
	arena_reset(f->loaded);
	e = read_pack(f, pack);
	if (!e) {
		f->pack = *pack;
		return NULL;
	}
	e = err_copy(f->arena, e);
	if (!err_is(e, ERRCODE_DATA_CORRUPTED))
		return e;
	pack->damage = e;
	return NULL;
}

struct err *
cl_chain_files_find(struct cl_chain_files *f, uint64_t number,
    const char **name, struct str *bytes)
{
	struct cl_chain_file missing = {number, number, 0, NULL}, *pack = NULL;
	const struct cl_chain_file *file = &f->pack;
	struct arena *scratch;

	*bytes = STR_NONE;
	while (
	    !f->pack.first || number < f->pack.first || number > f->pack.last) {
		pack = widest_pack(f, number, UINT64_MAX);
		if (!pack || pack->damage) {
			file = own_file(f, number);
			break;
		}
		TRY(load_pack(f, pack));
	}
	if (!file && pack)
		return pack->damage;
	if (file == &f->pack)
		*bytes = f->contents[number - file->first];
	scratch = arena_new(f->arena, "name");
	(void)snprintf(f->name, sizeof f->name, "%s",
	    name_of(scratch, f->base, file ? file : &missing));
	arena_free(scratch);
	*name = f->name;
	return NULL;
}

struct err *
cl_chain_files_check(struct cl_chain_files *f, uint64_t segments)
{
	struct arena *a = f->arena;
	uint64_t size;

	for (uint32_t i = 0; i < f->segments.n; i++) {
		const struct cl_chain_file *x = &f->segments.items[i];

		if (x->first <= segments && x != own_file(f, x->first))
			(void)filestore_remove(
			    f->store, a, name_of(a, f->base, x));
	}
	/* A copy of a running archive may have such a pack. It would hide the
	 * segments that continue the copy. */
	for (uint32_t i = 0; i < f->packs.n; i++)
		if (f->packs.items[i].last > segments)
			return cl_file_damaged(
			    &(struct cl_file){f->store, a,
				name_of(a, f->base, &f->packs.items[i])},
			    "it is newer than HEAD");
	for (uint64_t number = 1; number <= segments; number++) {
		const struct cl_chain_file *x = own_file(f, number);

		if (!x && !(x = widest_pack(f, number, segments)))
			return filestore_size(f->store, a,
			    cl_segment_name(a, f->base, number, 0), &size);
		number = x->last;
	}
	return NULL;
}

/* ---- packing ---- */

/* Consecutive segments that are to become a pack. */
struct run {
	struct cl_chain_file range;
	uint32_t files; /* that they come from */
	struct buf bytes;
};

/* All writers put the same bytes under one name, so any of them may win. */
static struct err *
end_run(struct cl_chain_files *f, struct run *r)
{
	struct err *e = NULL;

	if (r->files > 1) {
		(void)cl_small_seal(&r->bytes);
		e = filestore_swap(f->store, f->arena,
		    name_of(f->arena, f->base, &r->range), STR_NONE,
		    buf_view(&r->bytes));
	}
	r->files = 0;
	r->bytes.len = 0;
	return e && !err_is(e, FILESTORE_CHANGED) ? e : NULL;
}

static struct err *
add_own_file(
    struct cl_chain_files *f, struct run *r, const char *name, size_t size)
{
	size_t got;

	buf_varint(&r->bytes, size);
	TRY(filestore_read(f->store, f->arena, name, 0,
	    buf_reserve(&r->bytes, size), size, &got));
	r->bytes.len += got;
	return got == size ? NULL
			   : cl_file_damaged(
				 &(struct cl_file){f->store, f->arena, name},
				 "it is truncated");
}

/* Adds the segments of a file, from `number` on. */
static struct err *
add_file(struct cl_chain_files *f, struct run *r, struct cl_chain_file *file,
    uint64_t number)
{
	const char *name = name_of(f->arena, f->base, file);
	uint64_t size;

	TRY(filestore_size(f->store, f->arena, name, &size));
	if (size > MEMBER_BYTES || size < CL_FILE_TRAILER)
		return end_run(f, r);
	if (r->bytes.len + size > PACK_BYTES)
		TRY(end_run(f, r));
	if (!r->files++) {
		r->range.first = number;
		cl_header_put(&r->bytes, CL_FILE_PACK, 1);
		buf_le64(&r->bytes, f->manifest);
		buf_le64(&r->bytes, number);
	}
	r->range.last = file->last;
	if (file->first == file->last)
		return add_own_file(f, r, name, size);
	TRY(load_pack(f, file));
	TRY(file->damage);
	for (; number <= file->last; number++)
		buf_lenstr(&r->bytes, f->contents[number - file->first]);
	return NULL;
}

static struct err *
pack_range(struct cl_chain_files *f, uint64_t first, uint64_t last)
{
	struct run r = {.files = 0};

	buf_init(&r.bytes, f->arena);
	for (uint64_t number = first; number <= last; number++) {
		struct cl_chain_file own = {number, number, 0, NULL};
		struct cl_chain_file *file = widest_pack(f, number, last);

		if (!file && own_file(f, number))
			own = *own_file(f, number);
		if (!file)
			file = &own;
		TRY(add_file(f, &r, file, number));
		number = file->last;
	}
	return end_run(f, &r);
}

/* ---- removing ---- */

/* Notes the files of the list that a larger pack up to `limit` contains. */
static struct err *
note_redundant(struct cl_packer *p, struct arena *own, struct cl_chain_files *f,
    const struct cl_chain_list *files, uint64_t limit)
{
	for (uint32_t i = 0, verified = 0;
	     i < files->n && files->items[i].first <= limit; i++) {
		const struct cl_chain_file *x = &files->items[i];
		struct cl_chain_file *pack = widest_pack(f, x->first, limit);

		if (!pack || pack->damage || pack->last < x->last ||
		    (pack == x && !mutate("pack_removes_itself")))
			continue;
		verified += f->pack.first != pack->first;
		if (verified > VERIFIED_MAX)
			break;
		TRY(load_pack(f, pack));
		if (!pack->damage)
			append(&p->redundant, own, *x);
	}
	return NULL;
}

/* Packs the next window, and every 2 * window times the packs so far. Files
 * stay for two such rounds, so that a copy of the archive finds what it has
 * listed. */
static struct err *
pack_window(struct cl_packer *p, struct arena *own, struct cl_chain_files *f,
    uint64_t window)
{
	uint64_t round = 2 * window * window;

	p->packed += window;
	TRY(pack_range(f, p->packed - window + 1, p->packed));
	if (p->packed % round == 0) {
		TRY(cl_chain_files_refresh(f));
		TRY(pack_range(f, p->packed - round + 1, p->packed));
	}
	if (p->redundant.n || p->packed <= 2 * round)
		return NULL;
	TRY(note_redundant(p, own, f, &f->packs, p->packed - 2 * round));
	return note_redundant(p, own, f, &f->segments, p->packed - 2 * round);
}

struct err *
cl_packer_step(struct cl_packer *p, struct arena *own,
    const struct cl_file *store, const struct cl_chain *chain, uint32_t window)
{
	struct arena *a = store->arena;
	struct cl_chain_files *f;

	if (p->base != chain->base) {
		p->base = chain->base;
		p->packed = p->redundant.n = 0;
	}
	for (uint32_t i = 0; i < REMOVALS_MAX && p->redundant.n; i++)
		TRY(filestore_remove(store->store, a,
		    name_of(
			a, p->base, &p->redundant.items[--p->redundant.n])));
	if (chain->segments < p->packed + window)
		return NULL;
	TRY(cl_chain_files_open(store->store, a, chain, &f));
	for (uint32_t i = 0; i < f->packs.n; i++) {
		uint64_t last = f->packs.items[i].last;

		if (last - last % window > p->packed)
			p->packed = last - last % window;
	}
	return chain->segments < p->packed + window
		   ? NULL
		   : pack_window(p, own, f, window);
}
