/* pg_constraint. */
#include "cluster/catalog_link.h"
#include "cluster/oid.h"
#include "expr/scalar/reg.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/pg_catalog/class.h"
#include "gateway/system/pg_catalog/partitions.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/user_type.h"
#include "sql/define/bind_exclusion.h"
#include "sql/print/print.h"

/* Sets what all kinds of constraint have. */
static void
begin(struct gw_fill *f, uint32_t oid, struct str name, uint32_t schema,
    char kind)
{
	gw_set_int(f, "oid", oid);
	gw_set_str(f, "conname", name);
	gw_set_int(f, "connamespace", schema);
	gw_set_char(f, "contype", kind);
	gw_set_bool(f, "conenforced", true);
	gw_set_bool(f, "convalidated", true);
	gw_set_char(f, "confupdtype", ' ');
	gw_set_char(f, "confdeltype", ' ');
	gw_set_char(f, "confmatchtype", ' ');
	gw_set_bool(f, "conislocal", true);
	gw_set_bool(f, "connoinherit", kind != 'c' && kind != 'n');
}

/* ---- primary keys, unique and exclusion constraints ---- */

static void
set_exclusion(struct gw_fill *f, const struct cl_index *x)
{
	uint32_t oids[CL_INDEX_COLUMNS_MAX];

	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct ex_func *op =
		    sql_exclusion_operator(f->arena, &x->columns[i]);

		oids[i] = op ? EX_OPERATOR_BASE + op->id : 0;
	}
	gw_set_ints(f, "conexclop", oids, x->n_columns);
}

/* A constraint stays a partition's own if a plain index adopts its index. */
static bool
inherits_key(const struct cl_catalog *catalog, const struct gw_pg_class *c)
{
	uint32_t oid = gw_class_parent(catalog, c);
	const struct cl_object *above =
	    oid ? cl_relation_by_oid(catalog, oid) : NULL;

	return above && above->kind == CL_INDEX ? above->u.index.constraint
						: oid != 0;
}

static struct err *
emit_key(struct gw_fill *f, const struct gw_pg_class *c)
{
	const struct cl_index *x = c->index;
	uint32_t attnums[CL_INDEX_COLUMNS_MAX], n = gw_index_n_keys(c);

	if (x && !x->constraint)
		return NULL;
	ASSERT(n <= CL_INDEX_COLUMNS_MAX);
	for (uint32_t i = 0; i < n; i++)
		attnums[i] = gw_index_column(c, i).attnum;
	begin(f, sql_key_oid(c->oid), c->name, c->schema,
	    !x || x->primary ? 'p'
	    : x->temporal    ? (char)x->temporal
	    : x->exclusion   ? 'x'
			     : 'u');
	if (x && x->exclusion)
		set_exclusion(f, x);
	gw_set_bool(f, "conperiod", x && x->temporal);
	gw_set_bool(f, "condeferrable", x && x->deferrable);
	gw_set_bool(f, "condeferred", x && x->initially_deferred);
	gw_set_int(f, "conrelid", cl_table_oid(c->table));
	gw_set_int(f, "conindid", c->oid);
	gw_set_ints(f, "conkey", attnums, n);
	if (inherits_key(f->catalog, c))
		gw_constraint_inherited(
		    f, sql_key_oid(gw_class_parent(f->catalog, c)));
	return gw_emit(f);
}

/* ---- CHECK ---- */

uint32_t
gw_used_columns(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_stored_sql *sql,
    uint32_t **attnums)
{
	struct sql_print how = {arena_new(a, "expression"), env, false};
	struct sql_column_use *uses = NULL;
	uint32_t n;

	if (sql_expression_usage(&how, t, sql, &uses, &n))
		n = 0;
	*attnums = NEW_N(a, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++)
		(*attnums)[i] = gw_attnum(t, uses[i].column);
	arena_free(how.arena);
	return n;
}

static struct err *
emit_checks(struct gw_fill *f, const struct cl_object *o, uint32_t schema,
    const struct cl_check *checks, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		uint32_t *attnums = NULL, n_columns = 0;

		if (checks[i].not_null && f->env->postgres >= 18)
			continue;
		begin(f, sql_check_oid(o, i), checks[i].name, schema, 'c');
		gw_set_bool(f, "conenforced", !checks[i].unenforced);
		gw_set_bool(f, "convalidated", checks[i].validated);
		if (o->kind == CL_TABLE)
			gw_set_int(f, "conrelid", cl_object_oid(o));
		else
			gw_set_int(f, "contypid", sql_type_oid(o));
		if (o->kind == CL_TABLE && gw_wants(f, "conkey"))
			n_columns = gw_used_columns(f->scratch, f->env,
			    &o->u.table, &checks[i].condition, &attnums);
		if (n_columns)
			gw_set_ints(f, "conkey", attnums, n_columns);
		if (o->kind == CL_TABLE)
			gw_check_inheritance(f, &o->u.table, &checks[i]);
		gw_set_tree(f, "conbin", "CHECK", o->id, i);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
emit_of_domain(struct gw_fill *f, const struct cl_object *o)
{
	const struct cl_type *t = &o->u.type;
	struct str name;

	TRY(emit_checks(f, o, t->schema, t->checks, t->n_checks));
	name = gw_not_null_name(f->scratch, f->env, t);
	if (!name.len)
		return NULL;
	begin(f, sql_part_oid(t->id, 0), name, t->schema, 'n');
	gw_set_int(f, "contypid", sql_type_oid(o));
	return gw_emit(f);
}

/* ---- NOT NULL ---- */

static struct err *
emit_not_nulls(struct gw_fill *f, const struct cl_table *t)
{
	struct arena *a = arena_new(f->arena, "not null");
	const struct gw_not_nulls all = gw_not_nulls_of(a, f->catalog, t);

	for (const struct gw_not_null *x = all.items; x < all.items + all.n;
	     x++) {
		begin(f, x->oid, x->name, t->schema, 'n');
		gw_set_bool(
		    f, "convalidated", !x->check || x->check->validated);
		gw_set_int(f, "conrelid", cl_table_oid(t));
		gw_set_bool(f, "conislocal", x->local);
		gw_set_int(f, "coninhcount", x->n_parents);
		gw_set_bool(
		    f, "connoinherit", x->check && x->check->no_inherit);
		gw_set_ints(
		    f, "conkey", &(uint32_t){gw_attnum(t, x->column->id)}, 1);
		TRY(gw_emit(f));
	}
	arena_free(a);
	return NULL;
}

/* ---- foreign keys ---- */

static void
set_columns(struct gw_fill *f, const char *column, const struct cl_table *t,
    const uint32_t *ids, uint32_t n)
{
	uint32_t *attnums = NEW_N(f->scratch, uint32_t, n + 1);

	for (uint32_t i = 0; i < n; i++)
		attnums[i] = gw_attnum(t, ids[i]);
	if (n)
		gw_set_ints(f, column, attnums, n);
}

/* The equality operators between two lists of columns. */
static void
set_operators(struct gw_fill *f, const char *column, uint32_t n,
    const struct cl_table *const tables[2], const uint32_t *const ids[2])
{
	uint32_t *operators;

	if (!gw_wants(f, column))
		return;
	operators = NEW_N(f->scratch, uint32_t, n + 1);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *x =
		    cl_table_column_id(tables[0], ids[0][i]);
		const struct cl_column *y =
		    cl_table_column_id(tables[1], ids[1][i]);
		const struct ex_func *equal;

		if (x && y &&
		    !ex_find_op(f->scratch, STR("="), x->type, y->type, &equal))
			operators[i] = EX_OPERATOR_BASE + equal->id;
	}
	gw_set_ints(f, column, operators, n);
}

static struct err *
emit_foreign(struct gw_fill *f, const struct cl_object *o)
{
	static const char actions[] = {[CL_NO_ACTION] = 'a',
	    [CL_RESTRICT] = 'r',
	    [CL_CASCADE] = 'c',
	    [CL_SET_NULL] = 'n',
	    [CL_SET_DEFAULT] = 'd'};
	static const char *const operators[] = {
	    "conppeqop", "conpfeqop", "conffeqop"};
	const struct cl_foreign *k = &o->u.foreign;
	const struct cl_table *child = gw_shown_table(f->env, k->table);
	const struct cl_table *parent = cl_catalog_table(f->catalog, k->parent);
	const struct cl_table *const tables[] = {parent, parent, child, child};
	const uint32_t *const ids[] = {
	    k->refs, k->refs, k->columns, k->columns};

	if (o->unnamed || !child || !parent)
		return NULL;
	begin(f, cl_object_oid(o), k->name, child->schema, 'f');
	gw_set_bool(f, "condeferrable", k->deferrable);
	gw_set_bool(f, "condeferred", k->initially_deferred);
	gw_set_bool(f, "conenforced", !k->unenforced);
	gw_set_bool(f, "convalidated", k->validated);
	gw_set_bool(f, "conperiod", k->period);
	gw_set_int(f, "conrelid", cl_table_oid(child));
	gw_set_int(f, "conindid", gw_referenced_index(f->catalog, k));
	gw_set_int(f, "confrelid", cl_table_oid(parent));
	gw_set_char(f, "confupdtype", actions[k->on_update]);
	gw_set_char(f, "confdeltype", actions[k->on_delete]);
	gw_set_char(f, "confmatchtype", k->full ? 'f' : 's');
	set_columns(f, "conkey", child, k->columns, k->n_columns);
	set_columns(f, "confkey", parent, k->refs, k->n_columns);
	for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
		set_operators(
		    f, operators[i], k->n_columns, tables + i, ids + i);
	set_columns(f, "confdelsetcols", child, k->set, k->n_set);
	if (k->inherited_from)
		gw_constraint_inherited(f, k->inherited_from);
	return gw_emit(f);
}

/* ---- constraint triggers ---- */

static struct err *
emit_trigger(struct gw_fill *f, const struct cl_trigger *t)
{
	struct gw_pg_class c;

	if (!t->constraint || !gw_class_by_oid(f->env, t->relation, &c))
		return NULL;
	begin(f, gw_trigger_constraint_oid(t), t->name, c.schema, 't');
	gw_set_bool(f, "condeferrable", t->deferrable);
	gw_set_bool(f, "condeferred", t->initially_deferred);
	gw_set_int(f, "conrelid", c.oid);
	return gw_emit(f);
}

/* ---- the relation ---- */

static struct err *
emit_of_class(struct gw_fill *f, const struct gw_pg_class *c)
{
	if (c->kind == 'i')
		return emit_key(f, c);
	if (c->table && f->env->postgres >= 18)
		TRY(emit_not_nulls(f, c->table));
	return c->table ? emit_checks(f, c->object, c->schema, c->table->checks,
			      c->table->n_checks)
			: NULL;
}

static struct err *
emit_linked(struct gw_fill *f, enum cl_link link, uint32_t key)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_linked(f->catalog, link, key, &at));)
		TRY(o->kind == CL_FOREIGN ? emit_foreign(f, o)
					  : emit_trigger(f, &o->u.trigger));
	return NULL;
}

/* The constraints of a table that are no members of its schema. */
static struct err *
emit_attached(struct gw_fill *f, const struct cl_object *table)
{
	TRY(emit_linked(f, CL_LINK_TRIGGERS, cl_object_oid(table)));
	return emit_linked(f, CL_LINK_FOREIGN_OF, table->id);
}

/* The constraints of a table, or else the foreign keys that refer to it. */
static struct err *
fill_of_table(struct gw_fill *f, uint32_t oid, bool own)
{
	struct gw_pg_class c;

	if (!gw_class_by_oid(f->env, oid, &c) || c.kind != 'r' || !c.table)
		return NULL;
	if (!own)
		return emit_linked(f, CL_LINK_FOREIGN_TO, c.table->id);
	TRY(gw_each_index_of(f, &c, emit_key));
	TRY(emit_of_class(f, &c));
	return emit_attached(f, c.object);
}

/* The constraint that an index enforces, and the foreign keys that may use it.
 */
static struct err *
fill_of_index(struct gw_fill *f, uint32_t oid)
{
	struct gw_pg_class c;

	if (!gw_class_by_oid(f->env, oid, &c) || c.kind != 'i')
		return NULL;
	TRY(emit_key(f, &c));
	return emit_linked(f, CL_LINK_FOREIGN_TO, c.table->id);
}

static struct err *
fill_constraint(struct gw_fill *f)
{
	struct gw_candidates list;
	uint32_t oid;
	bool own = gw_key_oid(f, "conrelid", &oid);
	bool by_table = own || gw_key_oid(f, "confrelid", &oid);
	bool by_index = !by_table && gw_key_oid(f, "conindid", &oid);
	bool all = by_table || by_index || !f->key;

	if (by_index && oid)
		return fill_of_index(f, oid);
	if (by_table && oid)
		return fill_of_table(f, oid, own);
	if (all)
		list = gw_in_database(f);
	else if (val_has_bytes(f->key->value.type))
		list = gw_with_constraint(f, f->key->value.u.s);
	else
		list = gw_candidates(f);
	TRY(gw_each_class_in(f, &list, emit_of_class));
	for (uint32_t i = 0; i < list.n; i++) {
		const struct cl_object *o = list.items[i];

		if (o->kind == CL_TABLE && all)
			TRY(emit_attached(f, o));
		if (o->kind == CL_FOREIGN)
			TRY(emit_foreign(f, o));
		if (o->kind == CL_TRIGGER)
			TRY(emit_trigger(f, &o->u.trigger));
		if (o->kind == CL_TYPE &&
		    gw_schema_is_local(f->env, o->u.type.schema))
			TRY(emit_of_domain(f, o));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {GW_TABLE(2606, "pg_constraint", 10003, 10002), .fill = fill_constraint,
	.rows = 1500,
	.columns = "oid oid!*, conname name!*, connamespace oid!@, "
		   "contype char!, condeferrable bool!, condeferred bool!, "
		   "convalidated bool!, conrelid oid!*, contypid oid!, "
		   "conindid oid!*, conparentid oid!, confrelid oid!*, "
		   "confupdtype char!, confdeltype char!, "
		   "confmatchtype char!, conislocal bool!, "
		   "coninhcount int4!, connoinherit bool!, conkey int2[], "
		   "confkey int2[], conpfeqop oid[], conppeqop oid[], "
		   "conffeqop oid[], confdelsetcols int2[], conexclop oid[], "
		   "conbin pg_node_tree"},
};
GW_RELATIONS(constraint);
