/* Foreign keys in the catalog: finding the key that one refers to, and the
 * sub-commands of ALTER TABLE. */
#include "base/mutate.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "cluster/temporal.h"
#include "expr/index.h"
#include "expr/table.h"
#include "expr/text/collation.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/kv/source.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/validation.h"
#include "gateway/txn/temp.h"
#include "gateway/worker/worker.h"
#include "sql/access/need.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/text_object.h"
#include "sql/bind/virtual_column.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_all.h"
#include "sql/constraint/foreign_route.h"
#include "sql/partition/tree.h"

struct making {
	struct gw_change *ch;
	struct cl_table *t; /* the child, as it is to be */
	const struct gw_foreign_make *m;
	const struct gw_foreign_def *def;
	const struct cl_table *parent;
	struct cl_foreign *f;
	uint32_t *columns, *refs, *set;
	bool unindexed; /* no index would find children */
};

/* ---- columns ---- */

static struct err *
find_columns(struct making *x, const struct cl_table *t,
    const struct str *names, uint32_t n, uint32_t *ids)
{
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column(t, names[i]);

		if (!c)
			return ERR(x->ch->arena, ERRCODE_UNDEFINED_COLUMN,
			    "column \"%.*s\" referenced in foreign key "
			    "constraint does not exist",
			    STR_FMT(names[i]));
		ids[i] = c->id;
	}
	return NULL;
}

static bool
same_set(const uint32_t *x, uint32_t n, const uint32_t *y, uint32_t n_y)
{
	return n == n_y && sql_foreign_fits(x, n, y, n_y) &&
	       sql_foreign_fits(y, n, x, n);
}

static bool
stays(const struct making *x, const struct cl_index *i)
{
	return !gw_alter_drops(x->m->list, x->m->n, i);
}

/* May a foreign key refer to the index? */
static bool
is_key(const struct cl_index *i, const struct making *x)
{
	uint32_t ids[CL_INDEX_COLUMNS_MAX];

	if (!(x->def->period ? i->temporal && !i->copy_of : i->unique) ||
	    i->state != CL_INDEX_PUBLIC || i->where.len)
		return false;
	if (x->def->period &&
	    i->columns[i->n_columns - 1].column != x->refs[x->def->n_refs - 1])
		return false;
	for (uint32_t k = 0; k < i->n_columns; k++)
		ids[k] = i->columns[k].column;
	return same_set(x->refs, x->def->n_refs, ids, i->n_columns);
}

static struct err *
deferrable_key(const struct making *x, const char *kind)
{
	return ERR(x->ch->arena, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "cannot use a deferrable %s for referenced table \"%.*s\"", kind,
	    STR_FMT(x->parent->name));
}

static struct err *
no_key(const struct making *x)
{
	return ERR(x->ch->arena, ERRCODE_INVALID_FOREIGN_KEY,
	    "there is no unique constraint matching given keys for referenced "
	    "table \"%.*s\"",
	    STR_FMT(x->parent->name));
}

/* How the equality of an index relates to that of its columns, best first. */
enum fit {
	FIT_SAME,
	FIT_OTHER,   /* the foreign key makes up for the difference */
	FIT_CROSSED, /* it cannot find the parents that the index misses */
};

static enum fit
fit_of(const struct making *x, const struct cl_index *i)
{
	bool misses = false, adds = false;

	for (uint32_t k = 0; k < i->n_columns; k++) {
		const struct cl_column *c =
		    cl_table_column_id(x->parent, i->columns[k].column);
		struct str own = sql_equality_locale(
		    x->ch->own, x->ch->catalog, c->collation);

		if (str_eq(i->columns[k].locale, own))
			continue;
		misses |= own.len > 0;
		adds |= i->columns[k].locale.len > 0;
	}
	if (misses && adds && !x->def->by_index)
		return FIT_CROSSED;
	return misses || adds ? FIT_OTHER : FIT_SAME;
}

/* Such a key is stricter than its columns, or may become so when they change.
 */
static bool
has_collate(const struct making *x)
{
	const struct cl_index *i = cl_catalog_index(x->ch->catalog, x->f->key);

	for (uint32_t k = 0; i && k < i->n_columns; k++)
		if (cl_index_column_collates(&i->columns[k]))
			return true;
	return false;
}

static bool
is_better(const struct making *x, const struct cl_index *i,
    const struct cl_index *other)
{
	if (fit_of(x, i) != fit_of(x, other))
		return fit_of(x, i) < fit_of(x, other);
	return cl_index_oid(i) < cl_index_oid(other);
}

/* As in PostgreSQL, it takes the oldest key that fits. */
static struct err *
find_key(struct making *x)
{
	const struct cl_table *p = x->parent;
	const struct cl_index *i, *oldest = NULL;
	bool primary = !x->def->period &&
		       same_set(x->refs, x->def->n_refs, p->pkey, p->n_pkey);
	bool deferrable = false;

	for (size_t at = 0; (i = cl_index_each(x->ch->catalog, p->id, &at));) {
		if (!is_key(i, x) || !stays(x, i) ||
		    (primary &&
			(!i->precedes_pkey || fit_of(x, i) != FIT_SAME)))
			continue;
		deferrable |= i->deferrable;
		if (!i->deferrable && (!oldest || is_better(x, i, oldest)))
			oldest = i;
	}
	x->f->key = oldest ? oldest->id : 0;
	if (oldest || primary)
		return NULL;
	return deferrable ? deferrable_key(x, "unique constraint") : no_key(x);
}

/* Without a list of columns, the key refers to the primary key of its kind. */
static struct err *
find_primary(const struct making *x, struct cl_primary *key)
{
	const struct cl_index *temporal =
	    cl_temporal_primary(x->ch->catalog, x->parent);

	if (!temporal && !cl_table_primary(x->ch->catalog, x->parent, key))
		return ERR(x->ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "there is no primary key for referenced table \"%.*s\"",
		    STR_FMT(x->parent->name));
	if (x->def->period != (temporal != NULL))
		return ERR(x->ch->arena, ERRCODE_INVALID_FOREIGN_KEY,
		    temporal
			? "foreign key must use PERIOD when referencing a "
			  "primary key using WITHOUT OVERLAPS"
			: "foreign key uses PERIOD on the referencing table "
			  "but not the referenced table");
	if (!temporal)
		return NULL;
	key->index = temporal;
	for (; key->n < temporal->n_columns; key->n++)
		key->columns[key->n] = temporal->columns[key->n].column;
	return NULL;
}

static struct err *
find_refs(struct making *x)
{
	const struct gw_foreign_def *d = x->def;
	const struct cl_table *p = x->parent;
	struct arena *a = x->ch->arena;
	struct cl_primary key = {0};

	if (!d->n_refs)
		TRY(find_primary(x, &key));
	if (!d->n_refs && key.index && key.index->deferrable)
		return deferrable_key(x, "primary key");
	if ((d->n_refs ? d->n_refs : key.n) != d->n_columns)
		return ERR(a, ERRCODE_INVALID_FOREIGN_KEY,
		    "number of referencing and referenced columns for foreign "
		    "key disagree");
	if (!d->n_refs) {
		memcpy(x->refs, key.columns, key.n * sizeof *x->refs);
		x->f->key = key.index ? key.index->id : 0;
		return NULL;
	}
	TRY(find_columns(x, p, d->refs, d->n_refs, x->refs));
	for (uint32_t i = 0; i < d->n_refs; i++)
		for (uint32_t k = 0; k < i; k++)
			if (x->refs[i] == x->refs[k])
				return ERR(a, ERRCODE_INVALID_FOREIGN_KEY,
				    "foreign key referenced-columns list must "
				    "not contain duplicates");
	return find_key(x);
}

/* A table that is being created is not in the catalog yet. */
static struct err *
check_privilege(const struct making *x)
{
	const struct sql_env env = {
	    .catalog = x->ch->catalog, .role = x->ch->stmt->as_role};

	if (!cl_find(env.catalog, CL_TABLE, x->parent->id))
		return NULL;
	return sql_require_columns(x->ch->arena, &env, x->parent->id, x->refs,
	    x->def->n_columns, CL_REFERENCES);
}

static bool
has_one_type(const struct cl_column *c)
{
	return c->type != EX_UNKNOWN && !(c->flags & CL_COL_MIXED);
}

static enum sql_comparable
comparable(const struct making *x, const struct cl_column *child,
    const struct cl_column *parent)
{
	if (!x->t->open && !x->parent->open)
		return sql_foreign_types(child->type, parent->type);
	return has_one_type(child) && has_one_type(parent) &&
		       !sql_foreign_same_tag(child->type, parent->type)
		   ? SQL_INCOMPARABLE
		   : SQL_ONE_TO_ONE;
}

/* An open table gets the referencing columns that nothing has written yet.
 * They take the parent's types, which decide how literals are read. */
static struct err *
register_columns(struct making *x)
{
	struct cl_table *t = x->t;
	const struct cl_object *old = cl_ddl_find(x->ch->ddl, CL_TABLE, t->id);
	struct cl_column *all = NEW_N(
	    x->ch->own, struct cl_column, t->n_columns + x->def->n_columns);
	struct cl_object o = *old;

	memcpy(all, t->columns, t->n_columns * sizeof *all);
	t->columns = all;
	for (uint32_t i = 0; i < x->def->n_columns; i++) {
		const struct cl_column *r =
		    cl_table_column_id(x->parent, x->refs[i]);
		struct cl_column *c = all;

		while (c < all + t->n_columns &&
		       (c->flags & CL_COL_DROPPED ||
			   !str_eq(c->name, x->def->columns[i])))
			c++;
		if (c == all + t->n_columns && t->next_column > CL_COLUMNS_MAX)
			return ERR(x->ch->arena, ERRCODE_TOO_MANY_COLUMNS,
			    "tables can have at most %d columns",
			    CL_COLUMNS_MAX);
		if (c == all + t->n_columns)
			all[t->n_columns++] =
			    (struct cl_column){.id = t->next_column++,
				.name = x->def->columns[i],
				.type = EX_UNKNOWN,
				.typmod = -1};
		if (c->flags & CL_COL_HIDDEN)
			c->type = EX_UNKNOWN;
		c->flags &= ~CL_COL_HIDDEN;
		if (c->type == EX_UNKNOWN && has_one_type(r))
			c->type = ex_type_of_tag(ex_type(r->type)->tag);
	}
	o.u.table = *t;
	cl_ddl_replace(x->ch->ddl, &o);
	return NULL;
}

/* No action may write to a generated column. */
static struct err *
check_generated(struct making *x)
{
	const struct gw_foreign_def *d = x->def;
	bool update = d->on_update >= CL_CASCADE;

	for (uint32_t i = 0; i < d->n_columns; i++)
		TRY(sql_refuse_virtual(x->ch->arena,
		    cl_table_column_id(x->t, x->columns[i]),
		    "foreign key constraints"));
	for (uint32_t i = 0; i < d->n_columns; i++)
		if (cl_table_column_id(x->t, x->columns[i])->generated &&
		    (update || d->on_delete >= CL_SET_NULL))
			return ERR(x->ch->arena, ERRCODE_SYNTAX_ERROR,
			    "invalid ON %s action for foreign key constraint "
			    "containing generated column",
			    update ? "UPDATE" : "DELETE");
	return NULL;
}

static struct err *
check_period(const struct making *x)
{
	const struct gw_foreign_def *d = x->def;
	struct arena *a = x->ch->arena;

	if (d->on_update || d->on_delete)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "unsupported ON %s action for foreign key constraint using "
		    "PERIOD",
		    d->on_update ? "UPDATE" : "DELETE");
	if (x->t->open || x->parent->partitioning.strategy)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "a foreign key with PERIOD %s table is not supported",
		    x->t->open ? "of an open" : "to a partitioned");
	for (uint32_t i = 0; i < d->n_columns; i++)
		if (!ex_collation_is_deterministic(
			cl_table_column_id(x->t, x->columns[i])->collation) ||
		    !ex_collation_is_deterministic(
			cl_table_column_id(x->parent, x->refs[i])->collation))
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "a foreign key with PERIOD does not support "
			    "nondeterministic collations");
	return NULL;
}

static struct err *
check_types(struct making *x)
{
	for (uint32_t i = 0; i < x->def->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(x->t, x->columns[i]);
		const struct cl_column *r =
		    cl_table_column_id(x->parent, x->refs[i]);
		struct arena *a = x->ch->arena;
		enum sql_comparable types;

		TRY(ex_table_check_open_key(a, x->t, r->type));
		TRY(ex_table_check_open_key(a, x->parent, c->type));
		types = comparable(x, c, r);
		x->unindexed |= types == SQL_MANY_TO_ONE;
		if (types != SQL_INCOMPARABLE)
			continue;
		return err_detail(
		    ERR(a, ERRCODE_DATATYPE_MISMATCH,
			"foreign key constraint \"%.*s\" cannot be implemented",
			STR_FMT(x->f->name)),
		    "Key columns \"%.*s\" and \"%.*s\" are of incompatible "
		    "types: %s and %s.",
		    STR_FMT(c->name), STR_FMT(r->name),
		    ex_type_format(a, c->type, -1),
		    ex_type_format(a, r->type, -1));
	}
	return NULL;
}

static struct err *
find_set(struct making *x)
{
	const struct gw_foreign_def *d = x->def;

	TRY(find_columns(x, x->t, d->set, d->n_set, x->set));
	for (uint32_t i = 0; i < d->n_set; i++) {
		bool is_part = false;

		for (uint32_t k = 0; k < d->n_columns; k++)
			is_part |= x->columns[k] == x->set[i];
		if (!is_part)
			return ERR(x->ch->arena,
			    ERRCODE_INVALID_COLUMN_REFERENCE,
			    "column \"%.*s\" referenced in ON DELETE SET "
			    "action must be part of foreign key",
			    STR_FMT(d->set[i]));
	}
	/* A column that is named twice counts once. */
	x->f->n_set = 0;
	for (uint32_t i = 0; i < d->n_set; i++) {
		uint32_t k = 0;

		while (x->set[k] != x->set[i])
			k++;
		if (k >= x->f->n_set)
			x->set[x->f->n_set++] = x->set[i];
	}
	return NULL;
}

static struct err *
choose_name(struct making *x)
{
	const struct gw_foreign_def *d = x->def;

	x->f->name = d->name;
	if (d->name.len)
		return gw_constraint_name_free(x->ch, x->t, d->name);
	x->f->name = gw_constraint_name(x->ch, x->t,
	    gw_columns_name(x->ch->own, d->columns, d->n_columns), "fkey");
	return NULL;
}

/* ---- the index by which children are found ---- */

/* Whether the index compares a column's bytes, but actions its collation. */
static bool
is_too_strict(const struct making *x, const struct cl_index *i)
{
	for (uint32_t k = 0; x->f->by_columns && k < x->f->n_columns; k++)
		if (!i->columns[k].locale.len &&
		    !ex_collation_is_deterministic(
			cl_table_column_id(x->t, i->columns[k].column)
			    ->collation))
			return true;
	return false;
}

static bool
is_found(const struct making *x)
{
	const struct cl_index *i;
	size_t at = 0;

	if (gw_pkey_finds_children(x->f, x->t))
		return true;
	while ((i = cl_index_each(x->ch->catalog, x->t->id, &at)))
		if (gw_index_finds_children(x->f, i) && stays(x, i) &&
		    !is_too_strict(x, i))
			return true;
	return false;
}

/* Gives the index the collations of the parent's columns, if children are
 * compared by those. Returns whether any differs from the child's. */
static bool
collate_loosely(const struct making *x, struct cl_index_column *columns)
{
	const struct cl_catalog *c = x->ch->catalog;
	bool differs = false;

	if (!x->f->by_columns || x->t->open || !has_collate(x))
		return false;
	for (uint32_t k = 0; k < x->f->n_columns; k++) {
		const struct cl_column *own =
		    cl_table_column_id(x->t, x->columns[k]);
		const struct cl_column *above =
		    cl_table_column_id(x->parent, x->refs[k]);
		struct str locale =
		    sql_equality_locale(x->ch->own, c, above->collation);

		if (!locale.len || own->collation == above->collation ||
		    !ex_type_is_collatable(own->type))
			continue;
		columns[k].collation = above->collation;
		columns[k].locale = locale;
		differs = true;
	}
	return differs;
}

static void
make_index(struct making *x)
{
	uint32_t n = sql_foreign_n_equal(x->f);
	struct cl_index_column *columns =
	    NEW_N(x->ch->own, struct cl_index_column, n);
	struct cl_index i = {
	    .state = x->m->state, .columns = columns, .n_columns = n};

	if (x->unindexed || (!collate_loosely(x, columns) && is_found(x)))
		return;
	for (uint32_t k = 0; k < n; k++) {
		columns[k].column = x->columns[k];
		columns[k].type = cl_table_column_id(x->t, x->columns[k])->type;
	}
	i.name = gw_relation_name(x->ch, x->t->schema, x->t->name,
	    gw_columns_name(x->ch->own, x->def->columns, n), "fkey_idx", NULL);
	gw_index_add(x->ch, x->t, &i);
	x->f->index = i.id;
}

/* ---- all of it ---- */

static struct err *
check_tables(struct making *x)
{
	const struct cl_table *p = x->parent;
	struct arena *a = x->ch->arena;

	if (!p)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "the referenced table was dropped while the statement ran");
	TRY(sql_series_refuse(a, x->t, "FOREIGN KEY"));
	TRY(sql_series_refuse(a, p, "being referenced by a foreign key"));
	if (cl_id_is_temp(x->t->id) != cl_id_is_temp(p->id)) {
		const char *sort =
		    cl_id_is_temp(x->t->id) ? "temporary" : "permanent";

		return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
		    "constraints on %s tables may reference only %s tables",
		    sort, sort);
	}
	if (x->def->n_columns > CL_KEY_COLUMNS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot have more than %d keys in a foreign key",
		    CL_KEY_COLUMNS_MAX);
	return NULL;
}

/* Such columns may get other collations later. */
static bool
has_strings(const struct making *x)
{
	for (uint32_t k = 0; k < x->f->n_columns; k++)
		if (ex_type_is_collatable(
			cl_table_column_id(x->parent, x->refs[k])->type))
			return true;
	return false;
}

/* From its new version on, writers of the parent know of the foreign key. */
static struct err *
tell_parent(struct making *x)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(x->ch->own, x->ch->catalog, x->parent, &n);

	for (uint32_t i = 0; i < n; i++) {
		struct cl_object o;

		/* If the statement adds the key too, the partitions get it
		 * later. Their own copies of the foreign key check it. */
		if (x->parent != x->t &&
		    !cl_foreign_key_in(x->ch->catalog, x->f, all[i]))
			return no_key(x);
		if (all[i]->id == x->t->id)
			continue;
		o = *cl_find(x->ch->catalog, CL_TABLE, all[i]->id);
		o.u.table.version++;
		cl_ddl_replace(x->ch->ddl, &o);
	}
	return NULL;
}

struct err *
gw_foreign_add(struct gw_change *ch, struct cl_table *t,
    const struct gw_foreign_make *m, struct cl_foreign *out)
{
	const struct gw_foreign_def *def = m->def;
	struct making x = {.ch = ch, .t = t, .m = m, .def = def, .f = out};
	struct cl_object o = {.kind = CL_FOREIGN, .comment = def->comment};

	x.parent = !def->parent || def->parent == t->id
		       ? t
		       : cl_catalog_table(ch->catalog, def->parent);
	x.columns = NEW_N(ch->own, uint32_t, def->n_columns + 1);
	x.refs = NEW_N(ch->own, uint32_t, CL_KEY_COLUMNS_MAX + def->n_refs);
	x.set = NEW_N(ch->own, uint32_t, def->n_set + 1);
	TRY(check_tables(&x));
	if (x.parent->partitioning.strategy)
		TRY(gw_need(ch->stmt->worker, ch->arena,
		    GW_NEED_PARTITIONED_REFERENCE));
	*out = (struct cl_foreign){.table = t->id,
	    .parent = x.parent->id,
	    .n_columns = def->n_columns,
	    .columns = x.columns,
	    .refs = x.refs,
	    .full = def->full,
	    .on_delete = def->on_delete,
	    .on_update = def->on_update,
	    .n_set = def->n_set,
	    .set = x.set,
	    .deferrable = def->deferrable,
	    .initially_deferred = def->initially_deferred,
	    .period = def->period,
	    .unenforced = def->unenforced,
	    .child_disabled = def->unenforced,
	    .parent_disabled = def->unenforced,
	    .validated = m->state == CL_INDEX_PUBLIC && !def->unenforced};
	TRY(choose_name(&x));
	if (t->open) {
		TRY(find_refs(&x));
		TRY(register_columns(&x));
	}
	TRY(find_columns(&x, t, def->columns, def->n_columns, x.columns));
	TRY(find_set(&x));
	TRY(find_refs(&x));
	TRY(check_privilege(&x));
	TRY(check_generated(&x));
	TRY(check_types(&x));
	if (def->period)
		TRY(check_period(&x));
	out->by_columns = !def->by_index && !def->period && has_strings(&x) &&
			  gw_has_level(ch->stmt, CL_FEATURE_LOOSE_FOREIGN_KEYS);
	if (!def->unenforced)
		make_index(&x);
	TRY(tell_parent(&x));
	out->id = o.id = cl_ddl_ids_in(ch->ddl, t->id, 1);
	o.u.foreign = *out;
	cl_ddl_create(ch->ddl, &o);
	return NULL;
}

/* ---- ALTER TABLE ---- */

/* No other session sees a block's constraint, and a failed validation undoes
 * it. So it is stored in its final form, which saves a catalog change. */
static void
mark_validated(struct gw_change *ch, uint32_t id)
{
	struct cl_object o = *cl_ddl_find(ch->ddl, CL_FOREIGN, id);

	o.u.foreign.validated = true;
	cl_ddl_replace(ch->ddl, &o);
}

/* It holds for all writers before the rows that are there are looked at. */
static struct err *
begin_add(struct gw_altering *x, void *arg)
{
	struct gw_add_foreign *add = arg;
	struct gw_foreign_def def = add->def;
	struct gw_foreign_make m = {&def,
	    x->trial ? CL_INDEX_PUBLIC : CL_INDEX_BUILDING, x->list, x->n};
	struct cl_foreign f;

	def.name = gw_name_for_now(x, def.name);
	x->table->version++;
	x->changed = true;
	TRY(gw_foreign_add(x->ch, x->table, &m, &f));
	gw_name_note(x, &add->name, f.name);
	add->id = f.id;
	add->index = f.index;
	if (!x->trial && !def.not_valid && gw_pending_in_block(x->ch->stmt))
		mark_validated(x->ch, f.id);
	return NULL;
}

static struct err *
gone(struct arena *a)
{
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "the constraint was dropped while the statement ran");
}

/* A writer that lacks the constraint could add a child, or delete a parent,
 * after the validation has passed that row. */
static struct err *
await_old_writes(struct gw_stmt *s, struct arena *a, uint32_t id)
{
	const struct cl_catalog *c = gw_temp_newest(s);
	const struct cl_object *o = cl_find(c, CL_FOREIGN, id);
	const struct cl_table **parents;
	uint32_t n_parents, *ids, n = 0;

	if (!o)
		return gone(a);
	parents = sql_part_tables(
	    a, c, cl_catalog_table(c, o->u.foreign.parent), &n_parents);
	ids = NEW_N(a, uint32_t, n_parents + 1);
	ids[n++] = o->u.foreign.table;
	for (uint32_t i = 0; i < n_parents && !mutate("parent_unannounced");
	     i++)
		if (parents[i]->id != ids[0])
			ids[n++] = parents[i]->id;
	return gw_await_writes_of(s, a, ids, n);
}

/* The caller has waited for old writes. */
static struct err *
validate(
    struct gw_stmt *s, struct arena *a, uint32_t id, const struct sql_env *env)
{
	struct cl_catalog *c = cl_catalog_ref(gw_temp_newest(s));
	const struct cl_object *o = cl_find(c, CL_FOREIGN, id);
	uint32_t role = s->as_role;
	const struct cl_index *by;
	struct sql_position *from;
	struct sql_foreign *k;
	struct err *e;

	cl_catalog_keep(c, a);
	if (!o)
		return gone(a);
	TRY(sql_foreign_open(a, env->ex, c, &o->u.foreign, &k));
	sql_foreign_choose_equality(a, c, k);
	/* A position in one order means nothing in another. */
	by = sql_foreign_merged_index(k);
	from = gw_validation_scan(s, c, o->u.foreign.name, by ? by->id : id);
	s->as_role = 0;
	e = sql_foreign_validate(a, env, k, gw_stmt_source(s, a, env), from);
	s->as_role = role;
	return e ? err_copy(a, e) : NULL;
}

static struct err *
wait_add(struct gw_stmt *s, struct arena *a, void *arg)
{
	const struct gw_add_foreign *add = arg;

	/* The announcement overlaps with the build of the index. */
	if (!add->def.not_valid)
		TRY(await_old_writes(s, a, add->id));
	if (add->index)
		TRY(gw_index_wait(s, a, add->index));
	return add->def.not_valid ? NULL : validate(s, a, add->id, add->env);
}

static struct err *
undo_add(struct gw_change *ch, void *arg)
{
	const struct gw_add_foreign *add = arg;

	if (cl_find(ch->catalog, CL_FOREIGN, add->id))
		gw_foreign_drop(ch, add->id);
	return NULL;
}

static struct str
begun(const void *arg)
{
	return ((const struct gw_add_foreign *)arg)->name.begun;
}

static struct err *
rename_to(struct gw_altering *x, struct cl_foreign *f, struct str name)
{
	if (!str_eq(name, f->name))
		TRY(gw_constraint_name_free(x->ch, x->table, name));
	f->name = name;
	return NULL;
}

static struct err *
end_add(struct gw_altering *x, void *arg)
{
	const struct gw_add_foreign *add = arg;
	const struct cl_object *old =
	    cl_find(x->ch->catalog, CL_FOREIGN, add->id);
	struct cl_object o;

	if (!old)
		return gone(x->ch->arena);
	o = *old;
	o.u.foreign.validated = !add->def.not_valid;
	TRY(rename_to(x, &o.u.foreign,
	    gw_name_at_last(x, &add->name, add->def.name, o.u.foreign.name)));
	if (o.u.foreign.validated == old->u.foreign.validated &&
	    str_eq(o.u.foreign.name, old->u.foreign.name))
		return NULL;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_add_foreign = {.begin = begin_add,
    .wait = wait_add,
    .undo = undo_add,
    .begun = begun,
    .change = end_add};

const struct gw_alter_op gw_alter_add_foreign_late = {.begin = begin_add,
    .wait = wait_add,
    .undo = undo_add,
    .begun = begun,
    .change = end_add,
    .late = true};

static struct err *
wait_validate(struct gw_stmt *s, struct arena *a, void *arg)
{
	const struct gw_validate *v = arg;

	TRY(await_old_writes(s, a, v->id));
	return validate(s, a, v->id, v->env);
}

static struct err *
end_validate(struct gw_altering *x, void *arg)
{
	const struct gw_validate *v = arg;
	const struct cl_object *old =
	    cl_find(x->ch->catalog, CL_FOREIGN, v->id);
	struct cl_object o;

	if (!old)
		return gw_no_constraint(x->ch->arena, x->table, v->name);
	if (old->u.foreign.validated)
		return NULL;
	o = *old;
	o.u.foreign.validated = true;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_validate = {
    .wait = wait_validate, .change = end_validate};

static struct err *
drop_foreign(struct gw_altering *x, void *arg)
{
	const struct gw_drop_foreign *d = arg;

	if (!cl_find(x->ch->catalog, CL_FOREIGN, d->id))
		return d->if_exists
			   ? NULL
			   : gw_no_constraint(x->ch->arena, x->table, d->name);
	gw_foreign_drop(x->ch, d->id);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_drop_foreign = {
    .change = drop_foreign, .first = true};

static struct err *
rename_foreign(struct gw_altering *x, void *arg)
{
	const struct gw_rename_foreign *r = arg;
	const struct cl_object *old =
	    cl_find(x->ch->catalog, CL_FOREIGN, r->id);
	struct cl_object o;

	if (!old)
		return gone(x->ch->arena);
	TRY(gw_constraint_name_free(x->ch, x->table, r->name));
	o = *old;
	o.u.foreign.name = r->name;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_rename_foreign = {.change = rename_foreign};
