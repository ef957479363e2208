/* Views, types and stored SQL as bytes; README.md has the layout. */
#include "cluster/catalog_codec.h"
#include "cluster/catalog_text.h"
#include "cluster/definition.h"

/* The fewest bytes that each takes. */
#define SEEN_COLUMN_MIN 2
#define REFERENCE_MIN   6
#define CHECK_MIN       8
#define LABEL_MIN       3

#define CHECK_VALIDATED 1u
#define STYLE_MAX       3u /* of date orders and of interval styles */

/* ---- stored SQL ---- */

static bool
is_referable(uint32_t kind)
{
	return kind == CL_TYPE || kind == CL_EXTENSION || kind == CL_ROUTINE ||
	       cl_is_text_object(kind) || kind == CL_OPERATOR ||
	       kind == CL_CAST || kind == CL_CONSTANT ||
	       (kind <= CL_KIND_MAX && cl_name_kind(kind) == CL_TABLE);
}

void
cl_references_put(struct buf *b, const struct cl_reference *list, uint32_t n)
{
	buf_varint(b, n);
	for (const struct cl_reference *x = list; n--; x++) {
		ASSERT(is_referable(x->kind));
		buf_varint(b, x->kind);
		buf_varint(b, x->id);
		buf_varint(b, x->schema);
		buf_lenstr(b, x->qualifier);
		buf_lenstr(b, x->name);
		buf_varint(b, x->n_columns);
		for (uint32_t i = 0; i < x->n_columns; i++) {
			buf_varint(b, x->columns[i].id);
			buf_lenstr(b, x->columns[i].name);
		}
	}
}

static void
read_reference(struct reader *r, struct cl_reference *x)
{
	uint32_t kind = read_u32(r);
	struct cl_seen_column *columns;

	if (!is_referable(kind))
		r->c.bad = true;
	x->kind = (enum cl_kind)kind;
	x->id = read_u32(r);
	x->schema = read_u32(r);
	x->qualifier = cur_lenstr(&r->c);
	x->name = cur_lenstr(&r->c);
	x->n_columns = read_count(r, CL_COLUMNS_MAX, SEEN_COLUMN_MIN);
	columns = NEW_N(r->arena, struct cl_seen_column, x->n_columns);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		columns[i].id = read_u32(r);
		columns[i].name = cur_lenstr(&r->c);
	}
	x->columns = columns;
}

const struct cl_reference *
cl_references_read(struct reader *r, uint32_t *n)
{
	struct cl_reference *list;

	*n = read_count(r, UINT32_MAX, REFERENCE_MIN);
	if (!*n)
		return NULL;
	list = NEW_N(r->arena, struct cl_reference, *n);
	for (uint32_t i = 0; i < *n && cur_ok(&r->c); i++)
		read_reference(r, &list[i]);
	return list;
}

void
cl_stored_put(struct buf *b, const struct cl_stored_sql *s)
{
	buf_lenstr(b, s->text);
	cl_references_put(b, s->references, s->n_references);
	buf_lenstr(b, s->timezone);
	buf_varint(b, s->date_order);
	buf_varint(b, s->interval_style);
	put_i64(b, s->now_us);
}

void
cl_stored_read(struct reader *r, struct cl_stored_sql *s)
{
	s->text = cur_lenstr(&r->c);
	s->references = cl_references_read(r, &s->n_references);
	s->timezone = cur_lenstr(&r->c);
	s->date_order = read_flags(r, STYLE_MAX);
	s->interval_style = read_flags(r, STYLE_MAX);
	s->now_us = read_i64(r);
}

static void
put_checks(struct buf *b, const struct cl_check *list, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++) {
		buf_lenstr(b, list[i].name);
		cl_stored_put(b, &list[i].condition);
		buf_varint(b, list[i].validated ? CHECK_VALIDATED : 0);
	}
}

static const struct cl_check *
read_checks(struct reader *r, uint32_t *n)
{
	struct cl_check *list;

	*n = read_count(r, UINT32_MAX, CHECK_MIN);
	list = NEW_N(r->arena, struct cl_check, *n);
	for (uint32_t i = 0; i < *n && cur_ok(&r->c); i++) {
		list[i].name = cur_lenstr(&r->c);
		cl_stored_read(r, &list[i].condition);
		list[i].validated = read_flags(r, CHECK_VALIDATED);
	}
	return list;
}

/* ---- columns ---- */

static void
put_column_extras(struct buf *b, const struct cl_column *k)
{
	buf_varint(b, k->domain);
	buf_varint(b, k->collation);
	cl_references_put(b, k->default_types, k->n_default_types);
}

static void
read_column_extras(struct reader *r, struct cl_column *k)
{
	k->domain = read_u32(r);
	k->collation = read_u32(r);
	k->default_types = cl_references_read(r, &k->n_default_types);
}

static void
put_columns(struct buf *b, const struct cl_column *list, uint32_t n)
{
	ASSERT(n <= CL_COLUMNS_MAX);
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++) {
		put_column(b, &list[i]);
		put_column_extras(b, &list[i]);
	}
}

static const struct cl_column *
read_columns(struct reader *r, uint32_t *n)
{
	struct cl_column *list;

	*n = read_count(r, CL_COLUMNS_MAX, COLUMN_MIN);
	list = NEW_N(r->arena, struct cl_column, *n);
	for (uint32_t i = 0; i < *n && cur_ok(&r->c); i++) {
		read_column(r, &list[i]);
		read_column_extras(r, &list[i]);
	}
	return list;
}

/* ---- tables ---- */

bool
cl_table_has_extras(const struct cl_table *t)
{
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].domain || t->columns[i].collation ||
		    t->columns[i].n_default_types ||
		    t->columns[i].flags & CL_COL_DISTRIBUTES)
			return true;
	return t->row_type || t->n_checks;
}

void
cl_table_extras_put(struct buf *b, const struct cl_table *t)
{
	buf_varint(b, t->row_type);
	for (uint32_t i = 0; i < t->n_columns; i++)
		put_column_extras(b, &t->columns[i]);
	put_checks(b, t->checks, t->n_checks);
}

void
cl_table_extras_read(
    struct reader *r, struct cl_table *t, struct cl_column *columns)
{
	t->row_type = read_u32(r);
	for (uint32_t i = 0; i < t->n_columns && cur_ok(&r->c); i++)
		read_column_extras(r, &columns[i]);
	t->checks = read_checks(r, &t->n_checks);
}

/* ---- views ---- */

void
cl_view_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_view *v = &o->u.view;

	buf_varint(b, v->schema);
	buf_varint(b, v->owner);
	buf_lenstr(b, v->name);
	put_columns(b, v->columns, v->n_columns);
	cl_stored_put(b, &v->definition);
}

void
cl_view_read(struct reader *r, struct cl_object *o)
{
	struct cl_view *v = &o->u.view;

	v->id = o->id;
	v->schema = read_u32(r);
	v->owner = read_u32(r);
	v->name = cur_lenstr(&r->c);
	v->columns = read_columns(r, &v->n_columns);
	cl_stored_read(r, &v->definition);
}

/* ---- types ---- */

/* Ranks rise, and none is empty or ends with a zero byte. */
static bool
label_sound(const struct cl_label *list, uint32_t i)
{
	struct str rank = list[i].rank;

	return rank.len && rank.p[rank.len - 1] &&
	       (!i || str_cmp(list[i - 1].rank, rank) < 0);
}

static void
put_labels(struct buf *b, const struct cl_type *t)
{
	buf_varint(b, t->n_labels);
	for (uint32_t i = 0; i < t->n_labels; i++) {
		ASSERT(label_sound(t->labels, i));
		buf_lenstr(b, t->labels[i].name);
		buf_lenstr(b, t->labels[i].rank);
	}
}

static void
read_labels(struct reader *r, struct cl_type *t)
{
	struct cl_label *list;

	t->n_labels = read_count(r, UINT32_MAX, LABEL_MIN);
	list = NEW_N(r->arena, struct cl_label, t->n_labels);
	for (uint32_t i = 0; i < t->n_labels && cur_ok(&r->c); i++) {
		list[i].name = cur_lenstr(&r->c);
		list[i].rank = cur_lenstr(&r->c);
		if (!label_sound(list, i))
			r->c.bad = true;
	}
	t->labels = list;
}

void
cl_type_put(struct buf *b, const struct cl_object *o)
{
	const struct cl_type *t = &o->u.type;

	buf_varint(b, t->schema);
	buf_varint(b, t->owner);
	buf_lenstr(b, t->name);
	buf_varint(b, t->form);
	if (t->form == CL_ENUM) {
		put_labels(b, t);
	} else if (t->form == CL_COMPOSITE) {
		put_columns(b, t->fields, t->n_fields);
	} else {
		ASSERT(t->form == CL_RANGE || t->form == CL_DOMAIN);
		put_column(b, &t->base);
		put_column_extras(b, &t->base);
	}
	if (t->form == CL_RANGE)
		buf_lenstr(b, t->multirange);
	if (t->form == CL_DOMAIN)
		put_checks(b, t->checks, t->n_checks);
}

void
cl_type_read(struct reader *r, struct cl_object *o)
{
	struct cl_type *t = &o->u.type;
	uint32_t form;

	t->id = o->id;
	t->schema = read_u32(r);
	t->owner = read_u32(r);
	t->name = cur_lenstr(&r->c);
	form = read_u32(r);
	if (form == CL_ENUM) {
		read_labels(r, t);
	} else if (form == CL_COMPOSITE) {
		t->fields = read_columns(r, &t->n_fields);
	} else if (form == CL_RANGE || form == CL_DOMAIN) {
		read_column(r, &t->base);
		read_column_extras(r, &t->base);
	} else {
		r->c.bad = true;
		return;
	}
	t->form = (enum cl_type_form)form;
	if (form == CL_RANGE)
		t->multirange = cur_lenstr(&r->c);
	if (form == CL_DOMAIN)
		t->checks = read_checks(r, &t->n_checks);
}

/* ---- extensions and opaque records ---- */

void
cl_extension_put(struct buf *b, const struct cl_object *o)
{
	buf_varint(b, o->u.extension.database);
	buf_varint(b, o->u.extension.schema);
	buf_lenstr(b, o->u.extension.name);
}

void
cl_extension_read(struct reader *r, struct cl_object *o)
{
	o->u.extension.id = o->id;
	o->u.extension.database = read_u32(r);
	o->u.extension.schema = read_u32(r);
	o->u.extension.name = cur_lenstr(&r->c);
}

void
cl_record_put(struct buf *b, const struct cl_object *o)
{
	buf_lenstr(b, o->u.record.body);
}

void
cl_record_read(struct reader *r, struct cl_object *o)
{
	o->u.record.id = o->id;
	o->u.record.body = cur_lenstr(&r->c);
}
