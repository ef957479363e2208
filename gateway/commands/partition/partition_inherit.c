/* Gives partitions the keys, indexes, checks and foreign keys of their parent.
 * An equivalent index or foreign key that a partition has already is attached,
 * and otherwise one is created. Primary keys and checks need no link: they
 * correspond by their kind and by their name. */
#include "cluster/oid.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/txn/temp.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/text_object.h"
#include "sql/define/computed.h"
#include "sql/define/definition.h"

struct pair {
	struct gw_portal *p;
	struct arena *a;
	const struct cl_table *parent, *child;
	/* What the parent had in this snapshot is left out; NULL: nothing. */
	const struct cl_catalog *before;
	/* Foreign keys come in a second pass, since one that refers to the tree
	 * itself needs the keys of all partitions. */
	bool foreign_keys;
};

struct err *
gw_partition_refresh(
    struct gw_portal *p, uint32_t oid, const struct cl_table **out)
{
	struct cl_catalog *now =
	    gw_catalog_retain(gw_temp_newest(&p->stmt), p->arena);
	const struct cl_object *o = cl_relation_by_oid(now, oid);

	if (!o)
		return ERR(p->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was dropped while the statement ran");
	p->env.catalog = now;
	*out = &o->u.table;
	return NULL;
}

static struct err *
refresh(struct pair *x)
{
	return gw_partition_refresh(x->p, cl_table_oid(x->child), &x->child);
}

/* ---- unique keys and the partition key ---- */

static struct err *
check_key(struct arena *a, const struct cl_table *t,
    const struct sql_part_key *key, const uint32_t *ids, uint32_t n,
    const char *kind)
{
	for (uint32_t i = 0; i < key->n; i++) {
		uint32_t k = 0;

		if (!key->columns[i])
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"unsupported %s constraint with partition key "
				"definition",
				kind),
			    "%s constraints cannot be used when partition keys "
			    "include expressions.",
			    kind);
		while (k < n && ids[k] != key->columns[i])
			k++;
		if (k == n)
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"unique constraint on partitioned table must "
				"include all partitioning columns"),
			    "%s constraint on table \"%.*s\" lacks column "
			    "\"%.*s\" which is part of the partition key.",
			    kind, STR_FMT(t->name),
			    STR_FMT(
				cl_table_column_id(t, key->columns[i])->name));
	}
	return NULL;
}

/* Values that the index treats as equal must be in the same partition. */
static bool
compares_alike(struct gw_portal *p, const struct sql_part_key *key,
    const struct cl_index_column *c)
{
	for (uint32_t i = 0; c->locale.len && i < key->n; i++)
		if (key->columns[i] == c->column &&
		    !str_eq(
			c->locale, sql_equality_locale(p->arena, p->env.catalog,
				       key->values[i]->collation.id)))
			return false;
	return true;
}

/* Rows that conflict must be in the same partition. Returns 0A000 if the
 * constraint compares a column of the key only by other operators than "=". */
static struct err *
check_operators(struct arena *a, const struct cl_table *t,
    const struct sql_part_key *key, const struct cl_index *x,
    const uint32_t *ids)
{
	for (uint32_t i = 0; i < key->n; i++) {
		const struct cl_index_column *other = NULL;
		bool equal = false;

		for (uint32_t k = 0; key->columns[i] && k < x->n_columns; k++)
			if (ids[k] != key->columns[i])
				continue;
			else if (str_eq(x->columns[k].excludes, STR("=")))
				equal = true;
			else
				other = &x->columns[k];
		if (other && !equal)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot match partition key to index on column "
			    "\"%.*s\" using non-equal operator \"%.*s\"",
			    STR_FMT(cl_table_column_id(t, other->column)->name),
			    STR_FMT(other->excludes));
	}
	return NULL;
}

struct err *
gw_partition_check_keys(struct gw_portal *p, const struct cl_table *t)
{
	uint32_t ids[CL_INDEX_COLUMNS_MAX];
	const struct cl_index *x;
	struct sql_part_key key;
	size_t at = 0;

	if (!t->partitioning.strategy)
		return NULL;
	TRY(sql_part_key_bind(p->arena, &p->env, t, t, &key));
	if (cl_table_has_key(t))
		TRY(check_key(
		    p->arena, t, &key, t->pkey, t->n_pkey, "PRIMARY KEY"));
	while ((x = cl_index_each(p->env.catalog, t->id, &at))) {
		for (uint32_t i = 0; i < x->n_columns; i++)
			ids[i] = compares_alike(p, &key, &x->columns[i])
				     ? x->columns[i].column
				     : 0;
		if (x->exclusion)
			TRY(check_operators(p->arena, t, &key, x, ids));
		if (x->unique || x->exclusion)
			TRY(check_key(p->arena, t, &key, ids, x->n_columns,
			    x->primary  ? "PRIMARY KEY"
			    : x->unique ? "UNIQUE"
					: "EXCLUDE"));
	}
	return NULL;
}

/* ---- what both kinds of links share ---- */

static uint32_t
child_column(const struct pair *x, uint32_t id)
{
	const struct cl_column *c = sql_part_column(x->parent, id, x->child);

	return c ? c->id : 0; /* 0: an expression or a computed column */
}

static const uint32_t *
child_columns(const struct pair *x, const uint32_t *ids, uint32_t n)
{
	uint32_t *out = NEW_N(x->a, uint32_t, n + 1);

	for (uint32_t i = 0; i < n; i++)
		out[i] = child_column(x, ids[i]);
	return out;
}

static bool
same_columns(const struct pair *x, const uint32_t *ids, uint32_t n,
    const uint32_t *own, uint32_t n_own)
{
	for (uint32_t i = 0; n == n_own && i < n; i++)
		if (child_column(x, ids[i]) &&
		    child_column(x, ids[i]) != own[i])
			return false;
	return n == n_own;
}

struct link {
	enum cl_kind kind;
	uint32_t id, to;
};

static struct err *
decide_link(struct gw_change *ch, void *arg)
{
	const struct link *l = arg;
	const struct cl_object *old = cl_find(ch->catalog, l->kind, l->id);
	struct cl_object o;

	if (!old)
		return ERR(ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the %s was dropped while the statement ran",
		    cl_kind_name(l->kind));
	o = *old;
	*(l->kind == CL_INDEX ? &o.u.index.inherited_from
			      : &o.u.foreign.inherited_from) = l->to;
	cl_ddl_replace(ch->ddl, &o);
	return NULL;
}

static struct err *
link_to(struct pair *x, enum cl_kind kind, uint32_t id, uint32_t to)
{
	TRY(gw_change_run(
	    &x->p->stmt, x->a, decide_link, &(struct link){kind, id, to}));
	return refresh(x);
}

/* ---- indexes ---- */

const struct cl_index *
gw_partition_index(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid)
{
	const struct cl_index *x;
	size_t at = 0;

	while ((x = cl_index_each(c, t->id, &at)) && x->inherited_from != oid)
		continue;
	return x;
}

static bool
same_text(const struct pair *x, const struct cl_index *i, struct str text,
    const struct cl_index *own, struct str own_text)
{
	const struct cl_stored_sql sql[] = {
	    {.text = text, i->n_references, i->references},
	    {.text = own_text, own->n_references, own->references}};

	return sql_same_definition(x->a, &x->p->env, x->child, sql, sql + 1);
}

/* A tree shows nothing of a computed expression. One of two equal indexes can
 * be computed and the other not, if an older program has created that. */
static bool
same_expressions(
    const struct pair *x, const struct cl_index *i, const struct cl_index *own)
{
	bool by_trees = sql_index_is_computed(i) == sql_index_is_computed(own);

	if (by_trees && !same_columns(x, i->inputs, i->n_inputs, own->inputs,
			    own->n_inputs))
		return false;
	if (!i->where.len != !own->where.len ||
	    (by_trees && (i->where_computed != own->where_computed ||
			     !str_eq(i->where, own->where))) ||
	    (i->where.len && (i->where_computed || !by_trees) &&
		!same_text(x, i, i->where_sql, own, own->where_sql)))
		return false;
	for (uint32_t k = 0; k < i->n_columns; k++) {
		const struct cl_index_column *c = &i->columns[k];
		const struct cl_index_column *d = &own->columns[k];

		if (!c->expr.len != !d->expr.len ||
		    (by_trees && (c->computed != d->computed ||
				     !str_eq(c->expr, d->expr))) ||
		    (c->expr.len && (c->computed || !by_trees) &&
			!same_text(x, i, c->expr_sql, own, d->expr_sql)))
			return false;
	}
	return true;
}

static bool
same_index(
    const struct pair *x, const struct cl_index *i, const struct cl_index *own)
{
	bool same =
	    i->n_columns == own->n_columns && i->unique == own->unique &&
	    i->primary == own->primary && (own->constraint || !i->constraint) &&
	    i->nulls_not_distinct == own->nulls_not_distinct &&
	    i->deferrable == own->deferrable &&
	    i->exclusion == own->exclusion && i->temporal == own->temporal &&
	    str_eq(i->method, own->method) && own->state == CL_INDEX_PUBLIC &&
	    !own->copy_of && same_expressions(x, i, own) &&
	    same_columns(
		x, i->include, i->n_include, own->include, own->n_include);

	for (uint32_t k = 0; same && k < i->n_columns; k++) {
		const struct cl_index_column *c = &i->columns[k];
		const struct cl_index_column *d = &own->columns[k];

		same = child_column(x, c->column) == d->column &&
		       (c->desc == d->desc || !sql_written_for(x->a, &x->p->env,
						  SQL_RELEASE_10)) &&
		       !c->expr_sql.len == !d->expr_sql.len &&
		       c->collation == d->collation &&
		       c->default_collation == d->default_collation &&
		       str_eq(c->opclass, d->opclass) &&
		       str_eq(c->excludes, d->excludes);
	}
	return same;
}

static const struct cl_index *
equivalent_index(const struct pair *x, const struct cl_index *i)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_index *own, *oldest = NULL;
	size_t at = 0;

	while ((own = cl_index_each(c, x->child->id, &at)))
		if (!own->inherited_from && same_index(x, i, own) &&
		    !gw_index_is_implicit(c, own) &&
		    (!oldest || cl_index_oid(own) < cl_index_oid(oldest)))
			oldest = own;
	return oldest;
}

static struct err *
add_key(struct pair *x, const struct cl_index *i)
{
	struct sql_constraint key = gw_key_constraint(x->a, x->parent, i);
	struct sql_alter_cmd cmd = {
	    .kind = SQL_ALTER_ADD_CONSTRAINT, .constraint = &key};
	struct gw_alter_run run = {x->p, x->a, x->child,
	    .stmt = &(struct sql_alter_table){.cmds = &cmd, .n_cmds = 1}};

	gw_alter_append(&run, &cmd);
	TRY(gw_alter_run_commands(&run));
	return refresh(x);
}

static struct err *
add_index(struct pair *x, const struct cl_index *from)
{
	struct cl_index i = *from;
	struct cl_index_column *columns =
	    arena_dup(x->a, i.columns, i.n_columns * sizeof *columns);
	struct gw_index_def def = {
	    .index = &i, .parts = gw_index_name_parts(x->a, x->parent, from)};
	bool created;

	for (uint32_t k = 0; k < i.n_columns; k++)
		columns[k].column = child_column(x, columns[k].column);
	i.columns = columns;
	i.inputs = child_columns(x, i.inputs, i.n_inputs);
	i.include = child_columns(x, i.include, i.n_include);
	i.schema = x->child->schema;
	i.table = x->child->id;
	i.oid = i.inherited_from = 0;
	i.entries = NULL;
	i.constraint_comment = STR_NONE;
	i.entries_supplied = i.precedes_pkey = false;
	TRY(gw_index_create(x->p, x->child, &def, &created));
	return refresh(x);
}

static struct err *
inherit_index(struct pair *x, const struct cl_index *i)
{
	const struct cl_index *own = equivalent_index(x, i);

	if (!own)
		TRY(i->constraint && !i->exclusion ? add_key(x, i)
						   : add_index(x, i));
	own = equivalent_index(x, i);
	if (!own)
		return sql_unsupported_at(
		    x->a, 0, "such indexes of partitioned tables");
	return link_to(x, CL_INDEX, own->id, cl_index_oid(i));
}

static bool
same_row_key(const struct pair *x)
{
	return cl_table_has_key(x->child) &&
	       same_columns(x, x->parent->pkey, x->parent->n_pkey,
		   x->child->pkey, x->child->n_pkey);
}

struct err *
gw_partition_attach_index(struct gw_portal *p,
    const struct gw_named_index *parent, const struct sql_name *name)
{
	struct pair x = {p, p->arena, .parent = parent->table};
	const char *own = p->st->stmt->u.alter_table.table.name, *why = NULL;
	const struct cl_index *i = parent->index, *attached;
	struct gw_named_index child;

	if (!x.parent->partitioning.strategy)
		return ERR(x.a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a partitioned index", own);
	TRY(gw_index_find(p, name, false, &child));
	x.child = child.table;
	attached =
	    i ? gw_partition_index(p->env.catalog, x.child, cl_index_oid(i))
	      : NULL;
	if (attached && attached == child.index)
		return NULL;
	if (x.child->partitioning.parent != cl_table_oid(x.parent))
		why = "Its table is not a partition of the indexed table.";
	else if (attached || (child.index && child.index->inherited_from))
		why = "One of them is already attached to another index.";
	if (why || (i ? !child.index || !same_index(&x, i, child.index)
		      : child.index || !same_row_key(&x)))
		return err_detail(
		    ERR(x.a,
			why ? ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE
			    : ERRCODE_INVALID_OBJECT_DEFINITION,
			"cannot attach index \"%s\" as a partition of index "
			"\"%s\"",
			name->name, own),
		    "%s", why ? why : "The index definitions do not match.");
	return i ? link_to(&x, CL_INDEX, child.index->id, cl_index_oid(i))
		 : NULL;
}

/* ---- foreign keys ---- */

const struct cl_foreign *
gw_partition_foreign(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t oid)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(c, t->id, &at)) && f->inherited_from != oid)
		continue;
	return f;
}

static const struct cl_foreign *
equivalent_foreign(const struct pair *x, const struct cl_foreign *f)
{
	const struct cl_foreign *own;
	size_t at = 0;

	while ((own = cl_foreign_of(x->p->env.catalog, x->child->id, &at)))
		if (!own->inherited_from && (own->validated || !f->validated) &&
		    own->unenforced == f->unenforced &&
		    own->period == f->period && own->parent == f->parent &&
		    own->full == f->full && own->on_delete == f->on_delete &&
		    own->on_update == f->on_update &&
		    own->deferrable == f->deferrable &&
		    own->initially_deferred == f->initially_deferred &&
		    same_columns(x, f->set, f->n_set, own->set, own->n_set) &&
		    same_columns(x, f->columns, f->n_columns, own->columns,
			own->n_columns) &&
		    memcmp(own->refs, f->refs,
			f->n_columns * sizeof *f->refs) == 0)
			break;
	return own;
}

static const struct str *
names_of(
    struct arena *a, const struct cl_table *t, const uint32_t *ids, uint32_t n)
{
	struct str *names = NEW_N(a, struct str, n + 1);

	for (uint32_t i = 0; i < n; i++)
		names[i] = cl_table_column_id(t, ids[i])->name;
	return names;
}

static bool
has_constraint(
    const struct cl_catalog *c, const struct cl_table *t, struct str name)
{
	const struct cl_object *i = cl_find_name(c, CL_INDEX, t->schema, name);

	return cl_find_name(c, CL_FOREIGN, t->id, name) ||
	       gw_checks_find(t->checks, t->n_checks, name) ||
	       (cl_table_has_key(t) && str_eq(t->pkey_name, name)) ||
	       (i && i->u.index.constraint && i->u.index.table == t->id);
}

static struct err *
inherit_foreign(struct pair *x, const struct cl_foreign *f)
{
	const struct cl_catalog *c = x->p->env.catalog;
	const struct cl_foreign *own = equivalent_foreign(x, f);
	struct gw_add_foreign add = {.env = &x->p->env,
	    .def = {has_constraint(c, x->child, f->name) ? STR_NONE : f->name,
		names_of(x->a, x->parent, f->columns, f->n_columns),
		f->n_columns, f->parent,
		names_of(x->a, cl_catalog_table(c, f->parent), f->refs,
		    f->n_columns),
		f->n_columns, f->full, f->on_delete, f->on_update,
		names_of(x->a, x->parent, f->set, f->n_set), f->n_set,
		!f->validated, f->deferrable, f->initially_deferred,
		!f->by_columns, f->unenforced, f->period}};

	if (!own)
		TRY(gw_ddl_alter_table(&x->p->stmt, x->a, x->child->id,
		    &(struct gw_alteration){&gw_alter_add_foreign, &add}, 1));
	return link_to(
	    x, CL_FOREIGN, own ? own->id : add.id, cl_foreign_oid(f));
}

/* ---- checks ---- */

static struct err *
inherit_check(struct pair *x, const struct cl_check *check)
{
	const struct cl_check *own =
	    gw_checks_find(x->child->checks, x->child->n_checks, check->name);
	struct gw_alter_check add = {.table = x->child->id,
	    .check = {.condition = check->condition,
		.not_null = check->not_null,
		.unenforced = check->unenforced},
	    .name = check->name,
	    .not_valid = !check->validated,
	    .env = &x->p->env};

	if (gw_has_not_null_like(x->a, x->child, check))
		return NULL;
	if (own && (!own->unenforced || check->unenforced) &&
	    sql_same_definition(x->a, &x->p->env, x->child, &own->condition,
		&check->condition) &&
	    (own->validated || !check->validated))
		return NULL;
	TRY(gw_ddl_alter_table(&x->p->stmt, x->a, x->child->id,
	    &(struct gw_alteration){&gw_alter_add_check, &add}, 1));
	return refresh(x);
}

/* ---- all of them ---- */

static bool
had_foreign(const struct pair *x, const struct cl_table *old, uint32_t oid)
{
	const struct cl_foreign *f;
	size_t at = 0;

	while (old && (f = cl_foreign_of(x->before, old->id, &at)))
		if (cl_foreign_oid(f) == oid)
			return true;
	return false;
}

/* `c` is the snapshot that has x->parent. */
static struct err *
inherit_all(struct pair *x, const struct cl_catalog *c)
{
	const struct cl_table *t = x->parent, *old = NULL;
	const struct cl_foreign *f;
	const struct cl_index *i;

	if (x->before && cl_relation_by_oid(x->before, cl_table_oid(t)))
		old = &cl_relation_by_oid(x->before, cl_table_oid(t))->u.table;
	for (size_t at = 0;
	     x->foreign_keys && (f = cl_foreign_of(c, t->id, &at));)
		if (!had_foreign(x, old, cl_foreign_oid(f)) &&
		    !gw_partition_foreign(
			x->p->env.catalog, x->child, cl_foreign_oid(f)))
			TRY(inherit_foreign(x, f));
	if (x->foreign_keys)
		return NULL;
	/* A new primary key comes with a rewrite, and so with a new id. */
	if (cl_table_has_key(t) && !(old && old->id == t->id) &&
	    !same_row_key(x))
		TRY(add_key(x, NULL));
	for (size_t at = 0; (i = cl_index_each(c, t->id, &at));)
		if (!(old && cl_relation_by_oid(x->before, cl_index_oid(i))) &&
		    !i->copy_of && !gw_index_is_implicit(c, i) &&
		    !gw_partition_index(
			x->p->env.catalog, x->child, cl_index_oid(i)))
			TRY(inherit_index(x, i));
	for (uint32_t k = 0; old && k < t->n_checks; k++)
		if (!gw_checks_find(x->child->checks, x->child->n_checks,
			t->checks[k].name) ||
		    !gw_checks_find(
			old->checks, old->n_checks, t->checks[k].name))
			TRY(inherit_check(x, &t->checks[k]));
	return NULL;
}

static struct err *
inherit_from_parent(struct gw_portal *p, uint32_t oid,
    const struct cl_catalog *before, bool foreign_keys)
{
	struct pair x = {
	    p, p->arena, .before = before, .foreign_keys = foreign_keys};

	TRY(gw_partition_refresh(p, oid, &x.child));
	x.parent = sql_part_parent(p->env.catalog, x.child);
	if (x.parent)
		TRY(inherit_all(&x, p->env.catalog));
	return gw_partition_check_keys(p, x.child);
}

/* `is_new`: t itself has just been attached. */
static struct err *
inherit_below(struct gw_portal *p, const struct cl_table *t,
    const struct cl_catalog *before, bool is_new)
{
	uint32_t n;
	const struct cl_table **all =
	    sql_part_tables(p->arena, p->env.catalog, t, &n);

	for (int pass = 0; pass < 2; pass++)
		for (uint32_t i = !is_new; i < n; i++)
			TRY(inherit_from_parent(p, cl_table_oid(all[i]),
			    i ? before : NULL, pass == 1));
	return NULL;
}

struct err *
gw_partition_propagate(struct gw_portal *p, uint32_t oid,
    const struct cl_catalog *before, bool only)
{
	const struct cl_table *t;

	TRY(gw_partition_refresh(p, oid, &t));
	TRY(gw_partition_check_keys(p, t));
	return only ? NULL : inherit_below(p, t, before, false);
}

struct err *
gw_partition_inherit(struct gw_portal *p, uint32_t oid)
{
	const struct cl_table *t;

	TRY(gw_partition_refresh(p, oid, &t));
	return inherit_below(p, t, p->env.catalog, true);
}
