/* A request is its limits, the table, the index, and rows with their primary
 * keys. The reply has an error or a result for each of the first rows. */
#include "storage/rows/derive.h"

#include "base/crash.h"
#include "base/guard.h"
#include "base/mutate.h"
#include "base/sandbox.h"
#include "cluster/msg.h"
#include "expr/inverted/classes.h"
#include "expr/pushdown/trust.h"
#include "storage/rows/index_cost.h"

#define REPLY_BYTES (4u << 20)

enum limits { BRIEF, USUAL, STRETCHED };

bool
st_index_is_computed(const struct cl_index *x)
{
	return x->inverted || ((ex_index_is_stored(x) || x->exclusion) &&
				  ex_index_untrusted_calls(x));
}

bool
st_is_fault(struct str text)
{
	return str_has_prefix(text, STR(ERRCODE_INTERNAL_ERROR)) ||
	       st_names_limit(text);
}

bool
st_names_limit(struct str text)
{
	return str_has_prefix(text, STR(ERRCODE_OUT_OF_MEMORY)) ||
	       str_has_prefix(text, STR(ERRCODE_QUERY_CANCELED));
}

bool
st_is_over_limit(const struct err *e)
{
	return e && st_names_limit(str_c(e->sqlstate));
}

/* ---- messages ---- */

static void
put_object(struct buf *b, const struct cl_object *o)
{
	struct buf bytes;

	buf_init(&bytes, b->arena);
	cl_object_encode(&bytes, o);
	buf_le32(b, o->id);
	buf_lenstr(b, buf_view(&bytes));
}

static struct err *
get_object(
    struct arena *a, struct cur *c, enum cl_kind kind, struct cl_object *o)
{
	uint32_t id = cur_le32(c);

	return cl_object_decode(a, kind, id, cur_lenstr(c), o);
}

void
st_derived_put(struct buf *b, const struct st_derived *d, uint32_t n_columns)
{
	const struct ex_postings *p = &d->postings;

	sandbox_put_error(b, d->error);
	if (d->error)
		return;
	buf_lenstr(b, d->key);
	buf_u8(b, p->in);
	buf_varint(b, n_columns);
	for (uint32_t i = 0; i < n_columns; i++)
		buf_varint(b, p->lengths[i]);
	buf_varint(b, p->n);
	for (uint32_t i = 0; i < p->n; i++) {
		buf_lenstr(b, p->list[i].key);
		buf_varint(b, p->list[i].count);
		buf_varint(b, p->list[i].length);
		buf_lenstr(b, p->list[i].code);
	}
}

bool
st_derived_get(struct arena *a, struct cur *c, struct st_derived *d)
{
	struct ex_postings *p = &d->postings;
	uint64_t n;

	d->error = sandbox_get_error(a, c);
	if (d->error)
		return cur_ok(c);
	d->key = cur_lenstr(c);
	p->in = cur_u8(c);
	n = cur_varint(c);
	if (n > CL_INDEX_COLUMNS_MAX || d->key.len > CL_SCAN_KEY_MAX ||
	    (d->key.len && d->key.len < d->pk.len))
		return false;
	for (uint32_t i = 0; i < n; i++)
		p->lengths[i] = (uint32_t)cur_varint(c);
	n = cur_varint(c);
	if (n > EX_POSTINGS_MAX || n > c->left)
		return false;
	p->n = (uint32_t)n;
	p->list = n ? NEW_N(a, struct ex_posting, n) : NULL;
	for (uint32_t i = 0; i < n; i++) {
		p->list[i].key = cur_lenstr(c);
		p->list[i].count = (uint32_t)cur_varint(c);
		p->list[i].length = (uint32_t)cur_varint(c);
		p->list[i].code = cur_lenstr(c);
	}
	return cur_ok(c);
}

/* ---- in the sandbox ---- */

struct deriving {
	struct arena *arena; /* of one row */
	struct ex_index *index;
	struct st_derived row;
};

static struct err *
derive_row(void *arg)
{
	struct deriving *x = arg;
	struct st_derived *d = &x->row;
	struct val *inputs;
	struct buf key;
	bool in;

	if (ex_index_definition(x->index)->inverted) {
		TRY(ex_index_read(x->arena, x->index, d->pk, d->row, &inputs));
		return ex_postings_of(x->arena, x->index, inputs, &d->postings);
	}
	buf_init(&key, x->arena);
	TRY(ex_index_row_key(x->arena, x->index, d->pk, d->row, &key, &in));
	d->key = buf_view(&key);
	return NULL;
}

static struct err *
open_index(struct arena *a, struct cur *c, struct ex_index **out)
{
	struct cl_object *table = NEW(a, struct cl_object);
	struct cl_object *index = NEW(a, struct cl_object);

	TRY(get_object(a, c, CL_TABLE, table));
	TRY(get_object(a, c, CL_INDEX, index));
	return ex_index_open(a, &table->u.table, &index->u.index, out);
}

static void
derive_rows(struct arena *a, struct str request, struct buf *reply)
{
	struct deriving x = {.arena = arena_new(a, "index row")};
	struct cur c = cur_of(request);
	bool brief = cur_u8(&c) == BRIEF;
	struct err *e = open_index(a, &c, &x.index);

	/* The limits are for rows, so no timer runs during the compilation. */
	if (!e && st_index_lacks_rules(ex_index_definition(x.index))) {
		sandbox_short_step(0);
		st_index_compile_rules(ex_index_definition(x.index));
	}
	if (brief)
		sandbox_short_step(ST_DERIVE_COSTLY_US);
	if (e)
		sandbox_put_error(reply, e);
	while (!e && c.left && reply->len < REPLY_BYTES) {
		arena_reset(x.arena);
		if (!brief)
			sandbox_step();
		x.row = (struct st_derived){.pk = cur_lenstr(&c)};
		x.row.row = cur_lenstr(&c);
		x.row.error = e = guard_run(
		    &(struct guard){.arena = x.arena}, derive_row, &x);
		st_derived_put(
		    reply, &x.row, ex_index_definition(x.index)->n_columns);
	}
	if (brief)
		sandbox_step();
	arena_free(x.arena);
}

/* ---- in the node ---- */

static struct err *
call(struct arena *a, bool admitted, struct str request, struct str *reply)
{
	struct buf here;

	if (!mutate("index_outside_sandbox"))
		return (admitted ? sandbox_call_stretched : sandbox_call)(
		    a, derive_rows, request, reply);
	buf_init(&here, a);
	derive_rows(a, request, &here);
	*reply = buf_view(&here);
	return NULL;
}

void
st_derive(struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct st_derived *list, uint32_t n)
{
	st_derive_as(
	    a, t, x, list, n, !x->inverted && x->state == CL_INDEX_PUBLIC);
}

/* The rectangle of a column costs no more than decoding the row, which the node
 * does in its own process too. */
static bool
has_only_rectangles(const struct cl_index *x)
{
	bool all = x->inverted && x->all_classes && !x->where.len;

	for (uint32_t i = 0; all && i < x->n_columns; i++)
		all = x->columns[i].column && ex_is_spatial(x->columns[i].type);
	return all;
}

static void
derive_here(struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct st_derived *list, uint32_t n)
{
	struct deriving each = {.arena = arena_new(a, "index row")};
	struct err *e = ex_index_open(a, t, x, &each.index);

	for (struct st_derived *d = list; d < list + n; d++) {
		struct ex_postings *p = &each.row.postings;

		if (d->done)
			continue;
		arena_reset(each.arena);
		each.row = (struct st_derived){.pk = d->pk, .row = d->row};
		d->error = e ? e : derive_row(&each);
		d->done = true;
		if (d->error) {
			d->error = err_copy(a, d->error);
			break;
		}
		for (uint32_t i = 0; i < p->n; i++)
			p->list[i].key = arena_str(a, p->list[i].key);
		d->postings = *p;
		d->postings.list =
		    p->n ? arena_dup(a, p->list, p->n * sizeof *p->list) : NULL;
	}
	arena_free(each.arena);
}

static void
derive(struct arena *a, const struct cl_table *t, const struct cl_index *x,
    struct st_derived *list, uint32_t n, enum limits limits)
{
	struct str reply = STR_NONE;
	uint32_t sent = 0;
	struct buf request;
	struct cur c;

	if (list->done)
		return;
	if (has_only_rectangles(x)) {
		derive_here(a, t, x, list, n);
		return;
	}
	buf_init(&request, arena_new(a, "sandbox request"));
	buf_u8(&request, (uint8_t)limits);
	put_object(
	    &request, &(struct cl_object){CL_TABLE, t->id, .u.table = *t});
	put_object(
	    &request, &(struct cl_object){CL_INDEX, x->id, .u.index = *x});
	for (uint32_t i = 0; i < n; i++) {
		if (list[i].done)
			continue;
		buf_lenstr(&request, list[i].pk);
		buf_lenstr(&request, list[i].row);
		sent++;
	}
	list->error = call(a, limits == STRETCHED, buf_view(&request), &reply);
	arena_free(request.arena);
	/* The time limit ends the sandbox without naming the row. */
	if (sent > 1 && limits != BRIEF && st_is_over_limit(list->error)) {
		for (uint32_t i = 0; i < n; i++)
			derive(a, t, x, &list[i], 1, limits);
		return;
	}
	if (list->error) {
		list->done = true;
		return;
	}
	c = cur_of(reply);
	for (uint32_t i = 0; i < n && (!i || c.left); i++) {
		if (list[i].done)
			continue;
		list[i].done = true;
		if (!st_derived_get(a, &c, &list[i])) {
			list[i].error = crash_error(a, 0);
			return;
		}
	}
}

void
st_derive_as(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct st_derived *list, uint32_t n,
    bool admitted)
{
	derive(a, t, x, list, n, admitted ? STRETCHED : USUAL);
}

void
st_derive_briefly(struct arena *a, const struct cl_table *t,
    const struct cl_index *x, struct st_derived *list, uint32_t n)
{
	derive(a, t, x, list, n, BRIEF);
}
