/* PostgreSQL omits a value that the UPDATE has not computed and that it stores
 * out of line. A consumer may rely on getting every other value. So this file
 * names only those that PostgreSQL is certain to store out of line, because
 * they exceed its limit for a row even after compression. */
#include "gateway/txn/capture_large.h"

#include "cluster/options.h"
#include "expr/large.h"

/* PostgreSQL's default toast_tuple_target, and its largest row. */
#define PG_TARGET  2032u
#define PG_ROW_MAX 8160u
/* Its pglz may compress better than lz4, and its formats may be shorter. */
#define MARGIN 2u
/* A value is at least as large after compression as its beginning. */
#define PREFIX_BYTES (256u << 10)

static size_t
inline_max(const struct cl_table *t, const struct cl_column *c)
{
	struct str list = t->options, name, value;
	bool wide = c->storage == 'm' || c->storage == 'p';

	while (list.len && cl_options_next(&list, &name, &value))
		wide |= str_eq(name, STR("toast_tuple_target")) &&
			ex_large_target(t) > PG_TARGET;
	return (size_t)MARGIN * (wide ? PG_ROW_MAX : PG_TARGET);
}

static size_t
compressed_size(struct arena *parent, struct val v)
{
	struct str value = v.u.s;
	struct ex_large pointer;
	struct arena *a;
	size_t size;

	if (v.type == EX_CARRIED)
		return ex_large_get(value, &pointer) ? pointer.stored : 0;
	if (value.len > PREFIX_BYTES)
		value.len = PREFIX_BYTES;
	a = arena_new(parent, "compression");
	size = ex_large_compress(a, value).len;
	arena_free(a);
	return size ? size : value.len;
}

/* A value that the executor has only passed on has the old one's address. The
 * default of an added column is written for the first time, however. */
static bool
is_candidate(const struct sql_write *w, uint32_t i)
{
	struct val v = w->vals[i];

	if (v.null)
		return false;
	return v.type == EX_CARRIED ||
	       (w->old && !w->table->columns[i].missing.len &&
		   val_has_bytes(v.type) &&
		   v.u.s.len > (size_t)MARGIN * PG_TARGET && !w->old[i].null &&
		   v.u.s.p == w->old[i].u.s.p &&
		   v.u.s.len == w->old[i].u.s.len);
}

struct str
gw_unchanged_columns(struct arena *a, const struct sql_write *w, bool *unread)
{
	const struct cl_table *t = w->table;
	struct buf ids;

	buf_init(&ids, a);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		if (!is_candidate(w, i))
			continue;
		if (compressed_size(a, w->vals[i]) > inline_max(t, c))
			buf_be32(&ids, c->id);
		else
			*unread |= w->vals[i].type == EX_CARRIED;
	}
	return buf_view(&ids);
}
