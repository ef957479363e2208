/* NOT NULL and CHECK, of tables and of domains. Rows can violate a constraint
 * if their shard has missed its validation, or the catalog has missed its DROP.
 * Only a gateway can bind a condition, so such a CHECK becomes NOT VALID. */
#include "cluster/catalog_kind.h"
#include "cluster/chunk.h"
#include "expr/array/array.h"
#include "expr/record/record.h"
#include "expr/series/layout.h"
#include "storage/recover/check.h"

struct table_check {
	struct st_rc_check *check;
	const struct cl_object *table;
	struct st_rc_loss loss;
	bool has_rows;
	struct map *doubted; /* the ids of domains, for all tables */
	/* The columns in which a NULL is sought, and those of them whose
	 * elements or fields can have one. */
	const struct cl_column **columns;
	bool *nested;
	uint32_t n;
};

/* Returns NULL for a built-in type, and the element type for an array. */
static const struct cl_object *
type_object(const struct cl_catalog *c, uint32_t oid)
{
	if (ex_type_kind(oid) == EX_KIND_BUILTIN)
		return NULL;
	return ex_type_kind(oid) == EX_KIND_TABLE_ROW
		   ? cl_row_type_owner(c, ex_user_type_id(oid))
		   : cl_find(c, CL_TYPE, ex_user_type_id(oid));
}

/* Whether a domain or one of its bases is NOT NULL. *domain becomes that of an
 * array's elements. */
static bool
forbids_null(const struct cl_catalog *c, uint32_t *domain)
{
	const struct cl_object *o;
	bool forbids = false;

	/* The bound is for a damaged catalog. */
	for (size_t n = cl_kind_count(c, CL_TYPE);
	     n && !(*domain & EX_USER_ARRAY) && (o = type_object(c, *domain)) &&
	     o->kind == CL_TYPE;
	     n--) {
		forbids |= (o->u.type.base.flags & CL_COL_NOT_NULL) != 0;
		*domain = o->u.type.base.domain;
	}
	*domain &= ~EX_USER_ARRAY;
	return forbids;
}

/* ---- rows ---- */

/* The decoder of the value has limited its nesting. */
static bool
has_forbidden_null(struct st_rc_walk *w, uint32_t domain, struct val v)
{
	const struct cl_catalog *c = w->check->catalog;
	const struct cl_object *type = type_object(c, v.type);
	bool forbids = forbids_null(c, &domain);

	if (v.null)
		return forbids;
	if (ex_type_elem(v.type)) {
		for (struct ex_array all = ex_array_open(v);
		     ex_array_next(&all, &v);)
			if (has_forbidden_null(w, domain, v))
				return true;
	} else if (type && ex_type_is_record(v.type)) {
		uint32_t n, n_fields;
		const struct val *vals = ex_record_values(w->arena, v, &n);
		const struct cl_column *f = cl_object_columns(type, &n_fields);

		for (uint32_t i = 0, k = 0; i < n_fields && k < n; i++)
			if (!(f[i].flags & (CL_COL_DROPPED | CL_COL_HIDDEN)) &&
			    has_forbidden_null(w, f[i].domain, vals[k++]))
				return true;
	}
	return false;
}

static bool
is_null_in(struct str row, const struct cl_column *c)
{
	struct cl_row_cur it = cl_row_columns(row);
	struct cl_row_col col;

	while (cl_row_step(&it, &col) && col.id <= c->id)
		if (col.id == c->id)
			return col.tag == CL_TAG_NONE;
	return !c->missing.len;
}

static struct err *
test_row(struct st_rc_walk *w, struct str key, struct str row, bool *violates)
{
	const struct table_check *x = w->arg;

	*violates = false;
	for (uint32_t i = 0; i < x->n && !*violates; i++) {
		const struct cl_column *c = x->columns[i];
		struct val v = val_null(c->type);

		if (x->nested[i])
			TRY(st_rc_read(w, key, row, &c->id, 1, &v));
		else if (!is_null_in(row, c))
			continue;
		*violates = (v.null && c->flags & CL_COL_NOT_NULL) ||
			    has_forbidden_null(w, c->domain, v);
	}
	return NULL;
}

static struct err *
visit_row(struct st_rc_walk *w, struct str key, struct str row)
{
	struct cl_row_head h;
	bool violates;

	if (cl_key_is_chunk(key) || !cl_row_head(row, &h) ||
	    h.flags & CL_ROW_TOMBSTONE)
		return NULL;
	TRY(test_row(w, key, row, &violates));
	return violates ? st_rc_list_row(w, key, row) : NULL;
}

/* ---- definitions ---- */

static bool
may_violate(const struct table_check *x, const struct cl_object *o)
{
	const struct st_rc_loss *l = &x->loss;

	return !x->check->recovery->catalog_exact || l->rows_of_lost ||
	       (l->slots_behind && l->since < o->stamp);
}

/* Notes the domains within a column that its values may violate, and returns
 * whether one of them is NOT NULL. The column may have got its type later. */
static bool
doubt_domains(struct table_check *x, struct arena *a, const struct cl_column *c)
{
	const struct cl_column **todo = NULL;
	struct map *seen = map_new(a);
	uint32_t n = 0, cap = 0;
	bool required = false;

	for (; c; c = n ? todo[--n] : NULL) {
		const struct cl_object *o = type_object(
		    x->check->catalog, c->domain ? c->domain : c->type);
		uint32_t n_parts = 1;

		if (!o || c->flags & CL_COL_DROPPED ||
		    map_get(seen, MAP_KEY(&o->id)))
			continue;
		map_put(seen, MAP_KEY(&o->id), x);
		c = o->kind == CL_TYPE && !o->u.type.n_fields
			? &o->u.type.base
			: cl_object_columns(o, &n_parts);
		for (uint32_t i = 0; i < n_parts; i++) {
			todo = arena_more(
			    a, todo, n, &cap, sizeof(struct cl_column *));
			todo[n++] = &c[i];
		}
		if (o->kind != CL_TYPE ||
		    !(may_violate(x, o) || may_violate(x, x->table)))
			continue;
		required |= (o->u.type.base.flags & CL_COL_NOT_NULL) != 0;
		if (x->has_rows)
			map_put(x->doubted, MAP_KEY(&o->id), x->check);
	}
	return required;
}

static void
choose_columns(struct table_check *x, struct arena *a)
{
	const struct cl_table *t = &x->table->u.table;

	x->columns = NEW_N(a, const struct cl_column *, t->n_columns + 1);
	x->nested = NEW_N(a, bool, t->n_columns + 1);
	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];
		bool by_domain = doubt_domains(x, a, c);
		bool by_table =
		    (c->flags & (CL_COL_NOT_NULL | CL_COL_DROPPED)) ==
			CL_COL_NOT_NULL &&
		    may_violate(x, x->table);

		x->nested[x->n] = by_domain && (ex_type_elem(c->type) ||
						   ex_type_is_record(c->type));
		if (x->nested[x->n] ||
		    ((by_domain || by_table) && !cl_table_in_key(t, c->id)))
			x->columns[x->n++] = c;
	}
}

/* Marks the checks of a table or domain as NOT VALID. */
static struct err *
distrust_checks(struct st_rc_check *c, struct cl_object o)
{
	struct arena *a = c->recovery->arena;
	const char *owner = st_rc_name(c->recovery, o.id);
	uint32_t before = c->unmended, n;
	const struct cl_check *old = cl_object_checks(&o, &n);
	struct cl_check *checks = NEW_N(a, struct cl_check, n + 1);

	for (uint32_t i = 0; i < n; i++) {
		const char *name = st_rc_identifier(a, old[i].name);

		checks[i] = old[i];
		checks[i].validated = false;
		if (!old[i].validated)
			continue;
		buf_printf(c->report,
		    "  Check %s of %s may %s.\n"
		    "    Change or delete the rows that violate it, then run: "
		    "ALTER %s %s VALIDATE CONSTRAINT %s;\n",
		    name, owner,
		    c->recovery->catalog_exact ? "be newer than some rows"
					       : "not have applied to all rows",
		    o.kind == CL_TABLE ? "TABLE" : "DOMAIN", owner, name);
		c->unmended++;
	}
	*(o.kind == CL_TABLE ? &o.u.table.checks : &o.u.type.checks) = checks;
	return c->unmended > before ? st_rc_replace_object(c, &o) : NULL;
}

static struct err *
note_row(struct st_rc_walk *w, struct str key, struct str row)
{
	(void)key;
	(void)row;
	st_rc_note(w, 1);
	return NULL;
}

/* The survivors' counters lack the rows in the tails of their logs. */
static struct err *
find_any_row(struct table_check *x)
{
	struct st_rc_walk w = {.check = x->check,
	    .table = &x->table->u.table,
	    .steps = {note_row}};

	if (x->loss.rows <= 0)
		TRY(st_rc_walk(&w));
	x->has_rows = x->loss.rows > 0 || w.found.highest == 1;
	return NULL;
}

static struct err *
check_table(
    struct st_rc_check *c, const struct cl_object *o, struct map *doubted)
{
	struct st_recovery *r = c->recovery;
	struct arena *a = arena_new(r->arena, "checked columns");
	struct table_check x = {
	    c, o, st_rc_loss_of(r, o->id), .doubted = doubted};
	struct st_rc_walk w = {.check = c,
	    .table = &o->u.table,
	    .steps = {visit_row},
	    .arg = &x,
	    .samples = ex_is_series(&o->u.table)};
	const char *subject = arena_printf(a, "Table %s", st_rc_name(r, o->id));

	TRY(find_any_row(&x));
	choose_columns(&x, a);
	if (x.n)
		TRY(st_rc_run(&w, subject));
	st_rc_report_violations(&w, subject, "rows that violate NOT NULL",
	    w.samples ? "Insert these samples again."
		      : "Change or delete them by primary key.");
	arena_free(a);
	return x.has_rows && may_violate(&x, o) ? distrust_checks(c, *o) : NULL;
}

struct err *
st_rc_check_values(struct st_rc_check *c)
{
	struct map *doubted = map_new(c->recovery->arena);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c->catalog, CL_TABLE, &at));)
		TRY(check_table(c, o, doubted));
	for (size_t at = 0; (o = cl_each(c->catalog, CL_TYPE, &at));)
		if (map_get(doubted, MAP_KEY(&o->id)))
			TRY(distrust_checks(c, *o));
	return NULL;
}
