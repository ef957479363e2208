#include "storage/read/scan_entry.h"

#include "base/mutate.h"
#include "cluster/scan_hints.h"
#include "expr/index_cover.h"
#include "expr/text/order_key.h"
#include "storage/rows/index.h"

#define UNWANTED UINT32_MAX
/* Deeper conditions wait for the row: a request's stack is small. */
#define DEPTH_MAX 8u

/* A column of the index or, after these, of the primary key. */
struct field {
	const struct cl_column *column; /* NULL: an expression */
	uint32_t type;
	struct cl_key_order order;
	uint32_t at;   /* among the wanted columns, or UNWANTED */
	bool collated; /* the entry has its order key */
};

struct st_entry_reader {
	struct field *fields;
	uint32_t n_decoded; /* the leading fields that are needed */
	struct val *vals;   /* by position among the wanted columns */
	/* The conditions on such fields. NULL: it makes rows instead. */
	const struct ex_filter *filter;
	const struct field **stored; /* in a row value, by rising id */
	uint32_t n_stored;
	bool projected; /* the rows are made of projections, and not of keys */
};

/* Without a snapshot, only a skip scan's reader does without timestamps. */
static bool
makes_rows(const struct st_scan *s, ex_has_column *has)
{
	if (!(s->m->hints & CL_HINT_INDEX_ONLY) ||
	    (!s->as_of.stamp && !s->m->skip) ||
	    (s->m->flags & (CL_SCAN_SOME | CL_SCAN_DIGEST)) != CL_SCAN_SOME)
		return false;
	for (uint32_t i = 0; i < s->wanted.n; i++)
		if (!has(s->table, s->index, s->wanted.ids[i]))
			return false;
	return true;
}

/* Returns the first position of a column among the wanted ones. */
static uint32_t
position_of(const struct st_scan *s, uint32_t column)
{
	for (uint32_t i = 0; i < s->wanted.n; i++)
		if (s->wanted.ids[i] == column)
			return ex_index_key_has(s->table, s->index, column)
				   ? i
				   : UNWANTED;
	return UNWANTED;
}

static bool
is_testable(const struct st_scan *s, const struct expr *e, unsigned depth)
{
	if (e->node == EX_COLUMN)
		return position_of(s, s->wanted.ids[e->u.col]) == e->u.col;
	for (uint32_t i = 0; i < e->n_args; i++)
		if (depth == DEPTH_MAX ||
		    !is_testable(s, e->args[i], depth + 1))
			return false;
	return true;
}

/* Only rows are queued for the sandbox. */
static bool
suits_entries(const struct st_scan *s, const struct expr *e)
{
	return is_testable(s, e, 0) &&
	       !(s->sandboxed && ex_untrusted_calls(e) & s->sandboxed);
}

/* Only trusted calls may overtake an earlier condition. */
static const struct ex_filter *
entry_filter(const struct st_scan *s)
{
	const struct expr *all = s->filter_tree;
	struct expr **args;
	uint32_t n = 0;

	if (!all || s->check_types)
		return NULL;
	if (all->node != EX_AND)
		return all->node != EX_CONST && suits_entries(s, all)
			   ? ex_filter_of_part(s->arena, all, s->filter)
			   : NULL;
	args = NEW_N(s->arena, struct expr *, all->n_args);
	for (uint32_t i = 0; i < all->n_args; i++)
		if (suits_entries(s, all->args[i]) &&
		    (n == i || !ex_untrusted_calls(all->args[i])))
			args[n++] = all->args[i];
	return n ? ex_filter_of_part(s->arena,
		       ex_op(s->arena, EX_AND, EX_BOOL, args, n), s->filter)
		 : NULL;
}

static struct field
field_of(const struct st_scan *s, uint32_t i)
{
	const struct cl_index_column *own =
	    i < s->index->n_columns ? &s->index->columns[i] : NULL;
	uint32_t id =
	    own ? own->column : s->table->pkey[i - s->index->n_columns];
	struct field f = {.column = cl_table_column_id(s->table, id),
	    .order = CL_KEY_ASC,
	    .at = position_of(s, id)};

	if (own) {
		if (own->locale.len)
			f.at = UNWANTED;
		f.type = own->type;
		f.collated = own->order_locale.len;
		f.order.desc = own->desc;
		f.order.nulls_first = own->nulls_first;
	}
	if (f.column)
		f.type = f.column->type;
	return f;
}

static void
add_stored(struct st_entry_reader *r, const struct field *f)
{
	uint32_t at = 0;

	while (at < r->n_stored && r->stored[at]->column->id < f->column->id)
		at++;
	if (at < r->n_stored && r->stored[at]->column == f->column)
		return;
	memmove(r->stored + at + 1, r->stored + at,
	    (r->n_stored++ - at) * sizeof f);
	r->stored[at] = f;
}

const struct st_entry_reader *
st_entry_reader_new(const struct st_scan *s)
{
	const struct ex_filter *filter = NULL;
	struct st_entry_reader *r;
	uint32_t n;

	if (!s->index || s->table->open || !ex_index_is_stored(s->index))
		return NULL;
	if (!makes_rows(s, ex_index_key_has)) {
		static const struct st_entry_reader projections = {
		    .projected = true};

		if (makes_rows(s, ex_projection_has))
			return &projections;
		if (!(filter = entry_filter(s)))
			return NULL;
	}
	n = s->index->n_columns + s->table->n_pkey;
	r = NEW(s->arena, struct st_entry_reader);
	r->filter = filter;
	r->fields = NEW_N(s->arena, struct field, n);
	r->stored = NEW_N(s->arena, const struct field *, n);
	r->vals = NEW_N(s->arena, struct val, s->wanted.n + 1);
	for (uint32_t i = 0; i < n; i++) {
		struct field *f = &r->fields[i];

		*f = field_of(s, i);
		/* A row's reader takes the primary key's columns from its key.
		 * A gateway may not know yet that a load column is one. */
		if (f->at == UNWANTED ||
		    (filter ? !s->wanted.types[f->at]
			    : cl_table_in_key(s->table, f->column->id) &&
				  f->column->id != s->table->load_key))
			continue;
		r->n_decoded = i + 1;
		add_stored(r, f);
	}
	return r;
}

static bool
decode(const struct st_entry_reader *r, struct arena *a, struct str entry)
{
	struct cur c = cur_of(entry);

	for (const struct field *f = r->fields; f < r->fields + r->n_decoded;
	     f++) {
		struct val skipped,
		    *v = f->at == UNWANTED ? &skipped : &r->vals[f->at];

		if (!ex_key_get(&c, f->order, a, f->type, v))
			return false;
		v->type = f->type;
		if (f->collated && !v->null)
			v->u.s = ex_order_key_text(v->u.s);
	}
	return true;
}

static struct str
encode(const struct st_entry_reader *r, struct arena *a)
{
	static const uint8_t no_columns[CL_ROW_HEADER] = {CL_ROW_FORMAT};
	struct buf row, body;

	if (!r->n_stored)
		return str_of(no_columns, sizeof no_columns);
	buf_init(&row, a);
	buf_init(&body, a);
	buf_put(&row, no_columns, sizeof no_columns);
	for (uint32_t i = 0; i < r->n_stored; i++) {
		const struct cl_column *c = r->stored[i]->column;
		const struct val *v = &r->vals[r->stored[i]->at];
		const struct ex_type *type = ex_type(c->type);

		body.len = 0;
		if (!v->null) {
			type->row_enc(&body, *v);
			cl_row_col(&row, c->id, type->tag, buf_view(&body));
		} else if (c->missing.len) {
			cl_row_col(&row, c->id, CL_TAG_NONE, STR_NONE);
		}
	}
	return buf_view(&row);
}

/* An error is left to the whole filter, which may not get as far. */
static bool
is_rejected(struct st_scan *s, const struct st_entry_reader *r)
{
	struct ex_ctx ctx = {.arena = s->row,
	    .env = s->env,
	    .row = r->vals,
	    .n_row = s->wanted.n};
	bool passes;

	return !ex_filter_test(r->filter, &ctx, &passes) && !passes;
}

enum st_entry_use
st_entry_read(
    struct st_scan *s, struct str key, struct str value, struct str *row)
{
	const struct st_entry_reader *r = s->entries;

	/* A view also has entries of other versions, which only the row tells.
	 * Their load column may differ from their key. */
	if (((!r->filter || s->table->load_key) && s->differs &&
		!mutate("index_only_past_snapshot")) ||
	    !decode(r, s->row, str_skip(key, CL_KEY_PREFIX)))
		return ST_ENTRY_FETCH;
	if (r->filter)
		return is_rejected(s, r) ? ST_ENTRY_REJECTED : ST_ENTRY_FETCH;
	if (!r->projected)
		*row = encode(r, s->row);
	else if ((value = st_index_value_projection(value)).len)
		*row = ex_projection_row(s->row, value);
	else
		return ST_ENTRY_FETCH;
	return ST_ENTRY_ROW;
}
