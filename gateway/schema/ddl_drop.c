/* DROP: finds everything that depends on the named objects (depend.h), reports
 * it as PostgreSQL does, and removes it in the same catalog change. */
#include "base/log.h"
#include "cluster/catalog_kind.h"
#include "cluster/definition.h"
#include "cluster/hierarchy.h"
#include "cluster/locks.h"
#include "cluster/oid.h"
#include "expr/index.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/depend_drop.h"
#include "gateway/schema/journal.h"
#include "gateway/schema/membership.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/stale_index.h"
#include "gateway/schema/temp_users.h"
#include "gateway/worker/worker.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/user_type.h"
#include "sql/constraint/foreign.h"
#include "sql/constraint/foreign_route.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"
#include "sql/print/print_object.h"

/* More dependents than this are counted but not listed. */
#define REPORTED_MAX 100u

/* An object, or part of one, that goes. */
struct victim {
	struct gw_dependency cause; /* `on` is NULL for what DROP names */
	bool silent;                /* it is named, or owned by what goes */
	const struct gw_dependency *next; /* what depends on it, ... */
	uint32_t left;                    /* ... yet to be followed */
	struct victim *caller;
};

struct victim_key {
	uint32_t id, part, index;
};

struct dropping {
	struct gw_change *ch;
	const struct gw_drop *d;
	struct map *seen;        /* struct victim_key -> struct victim */
	struct victim **victims; /* dependents before what they depend on */
	uint32_t n, cap;
	uint32_t reshaped; /* the caller converts the values of this type */
	struct gw_dependencies spared;
};

/* ---- what goes ---- */

static struct victim *
find_victim(const struct dropping *x, uint32_t id, enum cl_subobject part,
    uint32_t index)
{
	const struct victim_key key = {id, part, index};

	return map_get(x->seen, MAP_KEY(&key));
}

static bool
goes(const struct dropping *x, const struct gw_dependency *d)
{
	return find_victim(x, d->object->id, CL_SUB_WHOLE, 0) ||
	       find_victim(x, d->object->id, d->part, d->index);
}

/* A foreign key needs all partitions of the table that it refers to. */
static void
add_keys_from_above(const struct dropping *x, const struct cl_object *table,
    struct gw_dependencies *all)
{
	const struct cl_catalog *c = x->ch->catalog;
	const struct cl_foreign *f;

	for (size_t at = 0; (f = cl_foreign_to_rows(c, table->id, &at));) {
		if (f->parent == table->id ||
		    find_victim(x, f->parent, CL_SUB_WHOLE, 0))
			continue;
		all->items = arena_more(x->ch->own, all->items, all->n,
		    &all->cap, sizeof *all->items);
		all->items[all->n++] = (struct gw_dependency){
		    .object = cl_find(c, CL_FOREIGN, f->id), .on = table};
	}
}

static bool
is_for_release_10(const struct dropping *x)
{
	return x->d->env &&
	       sql_written_for(x->ch->own, x->d->env, SQL_RELEASE_10);
}

/* A partition loses a generated column with its parent, also if it has an
 * expression of its own that the cause of the drop would not reach. */
static void
add_columns_below(const struct dropping *x, const struct gw_dependency *d,
    struct gw_dependencies *all)
{
	const struct cl_table *top = &d->object->u.table, **tree;
	const struct cl_column *c = &top->columns[d->index];
	const struct cl_column *cause =
	    d->on == d->object ? cl_table_column_id(top, d->on_column) : NULL;
	struct arena *a = x->ch->own;
	uint32_t n;

	tree = sql_part_tables(a, x->ch->catalog, top, &n);
	for (uint32_t i = 1; c->generated && i < n; i++) {
		const struct cl_column *own = cl_table_column(tree[i], c->name);

		if (!own || !own->generated ||
		    str_eq(own->generated->text, c->generated->text) ||
		    (cause && sql_generated_reads(a, own, cause->name)))
			continue;
		all->items = arena_more(
		    a, all->items, all->n, &all->cap, sizeof *all->items);
		all->items[all->n++] = (struct gw_dependency){
		    .object = cl_find(x->ch->catalog, CL_TABLE, tree[i]->id),
		    .part = CL_SUB_COLUMN,
		    .index = (uint32_t)(own - tree[i]->columns),
		    .on = d->object,
		    .on_column = c->id};
	}
}

static bool
can_rebuild(const struct dropping *x, const struct cl_object *o)
{
	return o->kind == CL_INDEX && x->d->stale &&
	       (cl_id_is_temp(o->id) || gw_pending_possible(x->ch->stmt));
}

/* A definition needs a type only if it names the type, or reads a column or
 * function that goes with it. A part of a row constant goes with its field.
 * In 0.4.0, a reg* constant did not need its object. */
static bool
survives(const struct dropping *x, const struct sql_env *env,
    const struct gw_dependency *d)
{
	if (d->by_constant)
		return sql_written_for(x->ch->own, env, SQL_RELEASE_10);
	return d->by_fields &&
	       (!gw_stores_type(d, true) || can_rebuild(x, d->object)) &&
	       cl_definitions_are_bound(env->catalog, d->on);
}

/* Removes the dependents that stay when this part of their target goes. */
static void
spare(struct dropping *x, const struct sql_env *env, enum cl_subobject part,
    struct gw_dependencies *all)
{
	struct gw_dependencies *l = &x->spared;
	uint32_t n = 0;

	for (const struct gw_dependency *d = all->items; all->n--; d++) {
		bool stays =
		    part == CL_SUB_WHOLE
			? survives(x, env, d)
			: can_rebuild(x, d->object) &&
			      gw_index_outlives_column(x->ch->own, env, d);

		if (!stays) {
			all->items[n++] = *d;
			continue;
		}
		l->items =
		    arena_more(x->ch->own, l->items, l->n, &l->cap, sizeof *d);
		l->items[l->n++] = *d;
	}
	all->n = n;
}

static void
find_dependents(struct dropping *x, struct victim *v)
{
	const struct gw_dependency *d = &v->cause;
	struct sql_env env = x->d->env ? *x->d->env : (struct sql_env){0};
	struct gw_dependencies found = {0};

	env.catalog = x->ch->catalog;
	if (d->part == CL_SUB_WHOLE)
		found = gw_dependents(x->ch->own, env.catalog, d->object);
	else if (d->part == CL_SUB_COLUMN)
		found = gw_column_users(x->ch->own, &env, d->object, d->index);
	if (d->part == CL_SUB_WHOLE && d->object->kind == CL_TABLE &&
	    !d->object->unnamed)
		add_keys_from_above(x, d->object, &found);
	if (d->part == CL_SUB_COLUMN && d->on && d->object->kind == CL_TABLE &&
	    d->object->u.table.partitioning.strategy && !is_for_release_10(x))
		add_columns_below(x, d, &found);
	spare(x, &env, d->part, &found);
	v->next = found.items;
	v->left = found.n;
}

/* The foreign key of a partitioned table is reported for its copies. One that
 * was attached later may refer to another index, and so be dropped alone. */
static bool
is_reported_above(const struct dropping *x, const struct cl_object *o)
{
	const struct cl_foreign *f = &o->u.foreign;

	return o->kind == CL_FOREIGN && f->inherited_from &&
	       sql_foreign_declared(x->ch->catalog, f)->key == f->key;
}

/* Returns the new victim; NULL if it was found before. */
static struct victim *
visit(struct dropping *x, const struct gw_dependency *d, struct victim *caller)
{
	const struct victim_key key = {d->object->id, d->part, d->index};
	struct victim *v = map_get(x->seen, MAP_KEY(&key));

	gw_journal_drop(x->ch->stmt, d);
	if (v) {
		v->silent |= d->owned;
		return NULL;
	}
	v = NEW(x->ch->own, struct victim);
	*v = (struct victim){.cause = *d, .silent = d->owned, .caller = caller};
	v->silent |= is_reported_above(x, d->object);
	/* The report names what is dropped, not the column that is needed. */
	if (caller && caller->cause.part == CL_SUB_WHOLE)
		v->cause.on_column = 0;
	find_dependents(x, v);
	map_put(x->seen, MAP_KEY(&key), v);
	return v;
}

/* Returns the extension without which the object cannot be dropped, or NULL. A
 * script may drop the members of its own extension. */
static const struct cl_object *
extension_of(const struct dropping *x, const struct cl_object *o)
{
	const uint32_t id = cl_object_extension(o);

	return id && id != gw_script_extension(x->ch->stmt)
		   ? cl_find(x->ch->catalog, CL_EXTENSION, id)
		   : NULL;
}

/* A drop that reaches a member takes the whole extension, which then needs
 * CASCADE. */
static struct victim *
follow(struct dropping *x, const struct gw_dependency *d, struct victim *caller)
{
	const struct cl_object *extension =
	    d->part == CL_SUB_WHOLE ? extension_of(x, d->object) : NULL;

	if (!extension || find_victim(x, extension->id, CL_SUB_WHOLE, 0))
		return visit(x, d, caller);
	return visit(x,
	    &(struct gw_dependency){.object = extension,
		.on = d->on,
		.type = d->type,
		.on_column = d->on_column},
	    caller);
}

/* A depth-first search without recursion: chains of views have no bound. */
static void
collect(struct dropping *x, const struct cl_object *named,
    enum cl_subobject part, uint32_t index)
{
	const struct gw_dependency start = {
	    .object = named, .part = part, .index = index, .owned = true};
	struct victim *v = visit(x, &start, NULL);

	while (v) {
		struct victim *deeper;

		if (v->left) {
			v->left--;
			deeper = follow(x, v->next++, v);
			v = deeper ? deeper : v;
			continue;
		}
		x->victims = arena_more(x->ch->own, x->victims, x->n, &x->cap,
		    sizeof(struct victim *));
		x->victims[x->n++] = v;
		v = v->caller;
	}
}

/* A partition loses a column with any table above it. */
static bool
column_goes(const struct dropping *x, const struct cl_object *o, uint32_t index)
{
	const struct cl_table *t = &o->u.table;

	if (find_victim(x, o->id, CL_SUB_COLUMN, index))
		return true;
	while (o->kind == CL_TABLE && t->partitioning.parent &&
	       (t = cl_table_by_oid(x->ch->catalog, t->partitioning.parent))) {
		const struct cl_column *c =
		    cl_table_column(t, o->u.table.columns[index].name);

		if (c && find_victim(x, t->id, CL_SUB_COLUMN,
			     (uint32_t)(c - t->columns)))
			return true;
	}
	return false;
}

/* A part is of no interest if its whole object goes, nor a default if its
 * column does. */
static bool
is_covered(const struct dropping *x, const struct gw_dependency *d)
{
	return d->part != CL_SUB_WHOLE &&
	       (find_victim(x, d->object->id, CL_SUB_WHOLE, 0) ||
		   (d->part == CL_SUB_DEFAULT &&
		       column_goes(x, d->object, d->index)));
}

/* ---- messages ---- */

static const char *
name_of(const struct dropping *x, const struct cl_object *o)
{
	return sql_object_name(x->ch->own, x->ch->catalog, x->d->env, o);
}

static const char *
describe_object(const struct dropping *x, const struct cl_object *o)
{
	return sql_describe_object(x->ch->own, x->ch->catalog, x->d->env, o);
}

static const char *
describe(const struct dropping *x, const struct gw_dependency *d)
{
	const struct cl_object *o = d->object;
	struct arena *a = x->ch->own;

	if (d->on && o->kind == CL_INDEX && o->u.index.exclusion)
		return arena_printf(a, "constraint %.*s on table %s",
		    STR_FMT(o->u.index.name),
		    name_of(x,
			cl_find(x->ch->catalog, CL_TABLE, o->u.index.table)));
	if (d->part == CL_SUB_WHOLE)
		return describe_object(x, o);
	if (o->kind == CL_VIEW)
		return arena_printf(a,
		    "default value for column %.*s of view %s",
		    STR_FMT(o->u.view.columns[d->index].name), name_of(x, o));
	if (o->kind == CL_TYPE && d->part == CL_SUB_CHECK)
		return arena_printf(a, "constraint %.*s",
		    STR_FMT(o->u.type.checks[d->index].name));
	if (o->kind == CL_TYPE)
		return arena_printf(a, "column %.*s of composite type %s",
		    STR_FMT(o->u.type.fields[d->index].name), name_of(x, o));
	if (d->part == CL_SUB_CHECK)
		return arena_printf(a, "constraint %.*s on table %s",
		    STR_FMT(o->u.table.checks[d->index].name), name_of(x, o));
	return arena_printf(a, "%scolumn %.*s of table %s",
	    d->part == CL_SUB_DEFAULT ? "default value for " : "",
	    STR_FMT(o->u.table.columns[d->index].name), name_of(x, o));
}

static const char *
describe_cause(const struct dropping *x, const struct gw_dependency *d)
{
	if (d->on_column && d->on->kind == CL_TYPE)
		return describe(x, &(struct gw_dependency){.object = d->on,
				       .part = CL_SUB_COLUMN,
				       .index = d->on_column - 1});
	if (d->on_column)
		return arena_printf(x->ch->own, "column %.*s of table %s",
		    STR_FMT(cl_table_column_id(&d->on->u.table, d->on_column)
				->name),
		    name_of(x, d->on));
	if (!d->type)
		return describe_object(x, d->on);
	return arena_printf(x->ch->own, "type %s",
	    sql_user_type_name(x->ch->own, x->ch->catalog, x->d->env, d->type));
}

/* Writes a line for each dependent that needs CASCADE; returns how many. */
static uint32_t
list_dependents(const struct dropping *x, struct buf *lines)
{
	uint32_t n = 0;

	for (uint32_t i = x->n; i-- > 0;) {
		const struct gw_dependency *d = &x->victims[i]->cause;

		if (x->victims[i]->silent || is_covered(x, d) ||
		    ++n > REPORTED_MAX)
			continue;
		buf_str(lines, n > 1 ? STR("\n") : STR(""));
		if (x->d->cascade)
			buf_printf(
			    lines, "drop cascades to %s", describe(x, d));
		else
			buf_printf(lines, "%s depends on %s", describe(x, d),
			    describe_cause(x, d));
	}
	if (n > REPORTED_MAX)
		buf_printf(lines, "\nand %u other object%s", n - REPORTED_MAX,
		    n - REPORTED_MAX > 1 ? "s" : "");
	return n;
}

/* The client gets PostgreSQL's error as it is, so the hint goes to the log. */
static void
log_needed_by_constant(const struct dropping *x)
{
	for (uint32_t i = 0; i < x->n; i++)
		if (x->victims[i]->cause.by_constant &&
		    !x->victims[i]->silent) {
			LOG(x->ch->stmt->worker->world, LOG_INFO, "sql",
			    "needed_by_constant", "pid=%u hint=\"%s\"",
			    cl_session_pid(x->ch->stmt->ops->session),
			    SQL_RELEASE_10_HINT);
			return;
		}
}

static struct err *
in_use(const struct dropping *x, const char *dependents)
{
	const struct gw_drop *d = x->d;
	const struct gw_dependency *named = &x->victims[x->n - 1]->cause;
	struct err *e = ERR(x->ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
	    "cannot drop desired object(s) because other objects depend on "
	    "them");

	log_needed_by_constant(x);
	if (d->n == 1)
		e = ERR(x->ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop %s because other objects depend on it",
		    d->constraints ? arena_printf(x->ch->own, "constraint %.*s",
					 STR_FMT(d->names[0]))
				   : describe(x, named));
	return err_hint(err_detail(e, "%s", dependents),
	    "Use DROP ... CASCADE to drop the dependent objects too.");
}

static struct err *
check_temporary_tables(const struct dropping *x)
{
	struct gw_change *ch = x->ch;
	const struct cl_object **whole;
	uint32_t n = 0;
	bool found;

	if (!x->d->env || x->d->cascade || x->d->kind == CL_DATABASE)
		return NULL;
	whole = NEW_N(ch->own, const struct cl_object *, x->n + 1);
	for (uint32_t i = 0; i < x->n; i++)
		if (x->victims[i]->cause.part == CL_SUB_WHOLE)
			whole[n++] = x->victims[i]->cause.object;
	TRY(gw_temp_users_find(
	    ch->stmt, ch->arena, x->d->env, whole, n, &found));
	if (!found)
		return NULL;
	return sql_refuse_or_warn(
	    ch->arena, x->d->env, in_use(x, GW_TEMP_USER_DETAIL));
}

static struct err *
report(const struct dropping *x)
{
	struct arena *a = x->ch->arena;
	struct buf lines;
	struct err *e;
	uint32_t n;

	buf_init(&lines, x->ch->own);
	n = x->d->kind == CL_DATABASE ? 0 : list_dependents(x, &lines);
	if (n && !x->d->cascade)
		return in_use(x, buf_cstr(&lines));
	TRY(check_temporary_tables(x));
	if (!n || !x->d->notice)
		return NULL;
	if (n == 1)
		e = ERR(
		    a, ERRCODE_SUCCESSFUL_COMPLETION, "%s", buf_cstr(&lines));
	else
		e = err_detail(ERR(a, ERRCODE_SUCCESSFUL_COMPLETION,
				   "drop cascades to %u other objects", n),
		    "%s", buf_cstr(&lines));
	e->severity = ERR_NOTICE;
	*x->d->notice = e;
	return NULL;
}

/* ---- removing parts ---- */

/* Whether a view uses a table's row type only as the result of functions. It
 * then finds the fields by name, and depends on each one that it reads. */
static bool
only_reads_fields(const struct cl_catalog *c, const struct gw_dependency *d)
{
	const struct cl_stored_sql *s = &d->object->u.view.definition;

	if (d->object->kind != CL_VIEW || d->on->kind != CL_TABLE ||
	    d->part != CL_SUB_WHOLE)
		return false;
	for (uint32_t i = 0; i < s->n_references; i++)
		if (s->references[i].kind == CL_TYPE &&
		    s->references[i].name.len &&
		    sql_type_object(c, s->references[i].id) == d->on)
			return false;
	for (uint32_t i = 0; i < d->object->u.view.n_columns; i++)
		if (sql_type_object(c, d->object->u.view.columns[i].type) ==
		    d->on)
			return false;
	return true;
}

/* Returns the parent's column that d's is inherited from, unless it goes too.
 * DROP COLUMN reaches the tables in turn, so it may yet take that one along. */
static const struct cl_column *
kept_above(
    const struct dropping *x, uint32_t oid, const struct gw_dependency *d)
{
	const struct gw_dependency *named = &x->victims[x->n - 1]->cause;
	const struct cl_column *own = d->object->u.table.columns;
	const struct cl_table *t =
	    oid ? cl_table_by_oid(x->ch->catalog, oid) : NULL;
	const struct cl_column *c =
	    t ? cl_table_column(t, own[d->index].name) : NULL;

	if (!c ||
	    find_victim(x, t->id, CL_SUB_COLUMN, (uint32_t)(c - t->columns)))
		return NULL;
	if (named->part == CL_SUB_COLUMN &&
	    named->object->id == d->object->id &&
	    (named->index == d->index ||
		sql_generated_reads(x->ch->own, c, own[named->index].name)))
		return NULL;
	return c;
}

/* A child's own generation expression can take a column along that its parent
 * still needs. An inheritance child that alone makes the column a generated one
 * may lose it, because a migration replaces it by adding it again. */
static bool
stays_in_parent(const struct dropping *x, const struct gw_dependency *d)
{
	const struct cl_table *t = &d->object->u.table;

	if (d->object->kind != CL_TABLE || is_for_release_10(x))
		return false;
	for (uint32_t i = 0; i < t->n_parents; i++) {
		const struct cl_column *c = kept_above(x, t->parents[i], d);

		if (c && c->generated)
			return true;
	}
	return kept_above(x, t->partitioning.parent, d) != NULL;
}

/* Stored records list their fields by position, and rows are placed by key. */
static struct err *
check_column(const struct dropping *x, const struct gw_dependency *d)
{
	const struct cl_object *o = d->object;
	struct gw_dependencies all =
	    gw_dependents(x->ch->own, x->ch->catalog, o);
	bool bound = cl_definitions_are_bound(x->ch->catalog, o);

	if (stays_in_parent(x, d))
		return sql_hint_release_10(ERR(x->ch->arena,
		    ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot drop %s because it is inherited", describe(x, d)));
	if (o->kind == CL_TABLE &&
	    cl_table_in_key(&o->u.table, o->u.table.columns[d->index].id))
		return err_hint(
		    ERR(x->ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			"cannot drop %s because it is part of the primary key",
			describe(x, d)),
		    "Drop the table first.");
	for (uint32_t i = 0; o->id != x->reshaped && i < all.n; i++) {
		const struct gw_dependency *use = &all.items[i];

		if (!gw_stores_type(use, bound) || goes(x, use) ||
		    only_reads_fields(x->ch->catalog, use))
			continue;
		if (!bound || !can_rebuild(x, use->object))
			return ERR(x->ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot drop %s because %s uses its row type",
			    describe(x, d), describe(x, use));
		gw_stale_add(
		    x->d->stale, x->ch->catalog, &use->object->u.index);
	}
	return NULL;
}

/* Rows keep the bytes of a dropped column, which is never read again. */
static const struct cl_column *
remaining_columns(const struct dropping *x, uint32_t id,
    const struct cl_column *old, uint32_t n)
{
	struct cl_column *columns = arena_dup(x->ch->own, old, n * sizeof *old);

	for (uint32_t i = 0; i < n; i++) {
		if (find_victim(x, id, CL_SUB_DEFAULT, i)) {
			columns[i].default_sql = STR_NONE;
			columns[i].n_default_types = 0;
		}
		if (find_victim(x, id, CL_SUB_COLUMN, i))
			columns[i] = (struct cl_column){.id = old[i].id,
			    .type = EX_BYTEA,
			    .typmod = -1,
			    .flags = CL_COL_DROPPED};
	}
	return columns;
}

static const struct cl_check *
remaining_checks(const struct dropping *x, const struct cl_object *o,
    const struct cl_check *old, uint32_t *n)
{
	struct cl_check *checks = NEW_N(x->ch->own, struct cl_check, *n + 1);
	uint32_t all = *n;

	*n = 0;
	for (uint32_t i = 0; i < all; i++)
		if (!find_victim(x, o->id, CL_SUB_CHECK, i))
			checks[(*n)++] = old[i];
	return checks;
}

/* Removes all parts of the object that go; repeating that changes nothing. */
static void
drop_parts(const struct dropping *x, const struct cl_object *old)
{
	struct cl_object o = *old;
	struct cl_table *t = &o.u.table;
	struct cl_type *type = &o.u.type;

	if (o.kind == CL_VIEW) {
		o.u.view.columns = remaining_columns(
		    x, o.id, o.u.view.columns, o.u.view.n_columns);
		cl_ddl_replace(x->ch->ddl, &o);
		return;
	}
	if (o.kind == CL_TYPE) {
		type->fields =
		    remaining_columns(x, o.id, type->fields, type->n_fields);
		type->checks =
		    remaining_checks(x, old, type->checks, &type->n_checks);
		cl_ddl_replace(x->ch->ddl, &o);
		return;
	}
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (find_victim(x, o.id, CL_SUB_COLUMN, i))
			t->version = old->u.table.version + 1;
	t->columns = remaining_columns(x, o.id, t->columns, t->n_columns);
	t->checks = remaining_checks(x, old, t->checks, &t->n_checks);
	cl_ddl_replace(x->ch->ddl, &o);
}

/* ---- all of it ---- */

/* Writers that know a dropped trigger have to plan again. */
static void
raise_version(const struct dropping *x, const struct cl_trigger *t)
{
	const struct cl_object *on =
	    cl_relation_by_oid(x->ch->catalog, t->relation);
	struct cl_object o;

	if (on->kind != CL_TABLE || find_victim(x, on->id, CL_SUB_WHOLE, 0))
		return;
	o = *cl_ddl_find(x->ch->ddl, CL_TABLE, on->id);
	o.u.table.version++;
	cl_ddl_replace(x->ch->ddl, &o);
}

/* The timestamp of the parent's row tells AS OF SYSTEM TIME that the table had
 * other partitions before (partition_snapshot.c). */
static void
touch_parent(const struct dropping *x, uint32_t oid)
{
	const struct cl_object *parent =
	    oid ? cl_relation_by_oid(x->ch->catalog, oid) : NULL;
	struct cl_object o;

	if (!parent || find_victim(x, parent->id, CL_SUB_WHOLE, 0))
		return;
	o = *cl_ddl_find(x->ch->ddl, CL_TABLE, parent->id);
	cl_ddl_replace(x->ch->ddl, &o);
}

static void
touch_parents(const struct dropping *x, const struct cl_table *t)
{
	touch_parent(x, t->partitioning.parent);
	for (uint32_t i = 0; !cl_id_is_temp(t->id) && i < t->n_parents; i++)
		touch_parent(x, t->parents[i]);
}

/* Foreign keys come last: one passes its index on to another that stays. */
static void
drop_computed(const struct dropping *x, const struct cl_index *index)
{
	struct cl_object o;

	if (!sql_index_is_computed(index) ||
	    find_victim(x, index->table, CL_SUB_WHOLE, 0))
		return;
	o = *cl_ddl_find(x->ch->ddl, CL_TABLE, index->table);
	sql_computed_detach(x->ch->own, &o.u.table, index);
	o.u.table.version++;
	cl_ddl_replace(x->ch->ddl, &o);
}

/* A constant without its note is found by name again. */
static bool
is_note_of(const struct cl_reference *r, const struct gw_dependency *d)
{
	if (d->by_fields)
		return cl_reference_is_fields(r) && r->id == d->type;
	return r->kind == CL_CONSTANT &&
	       r->id == (d->type ? d->type : cl_object_oid(d->on));
}

static void
drop_notes(const struct dropping *x, const struct gw_dependency *spared)
{
	const struct cl_object *o = spared->object;
	struct arena *a = x->ch->own;

	o = cl_object_copy(a, cl_ddl_find(x->ch->ddl, o->kind, o->id));
	for (const struct cl_definition *d = cl_definitions(a, o); d;
	     d = d->next) {
		struct cl_stored_sql sql = cl_definition_sql(d);
		struct cl_reference *kept =
		    NEW_N(a, struct cl_reference, sql.n_references + 1);
		uint32_t n = 0;

		for (uint32_t i = 0; i < sql.n_references; i++)
			if (!is_note_of(&sql.references[i], spared))
				kept[n++] = sql.references[i];
		sql.references = kept;
		sql.n_references = n;
		cl_definition_set(d, sql);
	}
	cl_ddl_replace(x->ch->ddl, o);
}

static struct err *
release_spared(const struct dropping *x)
{
	for (uint32_t i = 0; i < x->spared.n; i++) {
		const struct gw_dependency *d = &x->spared.items[i];

		if (find_victim(x, d->object->id, CL_SUB_WHOLE, 0))
			continue;
		if (d->on_column)
			TRY(gw_index_detach_column(x->ch, d));
		else
			drop_notes(x, d);
		if (d->object->kind == CL_INDEX && !d->by_constant)
			gw_stale_add(
			    x->d->stale, x->ch->catalog, &d->object->u.index);
	}
	/* The rebuild can fail, and must then undo the drop. */
	return x->d->stale && x->d->stale->n && gw_pending_possible(x->ch->stmt)
		   ? gw_pending_begin(x->ch->stmt, x->ch->arena)
		   : NULL;
}

static struct err *
remove_all(const struct dropping *x)
{
	const struct victim *scripted =
	    find_victim(x, gw_script_extension(x->ch->stmt), CL_SUB_WHOLE, 0);

	if (scripted)
		return ERR(x->ch->arena,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot drop extension \"%.*s\" because it is being "
		    "modified",
		    STR_FMT(cl_object_label(scripted->cause.object)));
	for (uint32_t i = 0; i < x->n; i++) {
		const struct gw_dependency *d = &x->victims[i]->cause;

		if (is_covered(x, d) || d->object->kind == CL_FOREIGN)
			continue;
		if (d->part == CL_SUB_COLUMN)
			TRY(check_column(x, d));
		if (d->part == CL_SUB_WHOLE && d->object->kind == CL_TABLE)
			touch_parents(x, &d->object->u.table);
		if (d->part == CL_SUB_WHOLE)
			cl_ddl_drop(x->ch->ddl, d->object->kind, d->object->id);
		else
			drop_parts(x, d->object);
	}
	for (uint32_t i = 0; i < x->n; i++)
		if (x->victims[i]->cause.object->kind == CL_FOREIGN)
			gw_foreign_drop(x->ch, x->victims[i]->cause.object->id);
		else if (x->victims[i]->cause.object->kind == CL_INDEX)
			drop_computed(x, &x->victims[i]->cause.object->u.index);
		else if (x->victims[i]->cause.object->kind == CL_TRIGGER)
			raise_version(
			    x, &x->victims[i]->cause.object->u.trigger);
	return release_spared(x);
}

/* An identity column cannot do without its sequence. */
static struct err *
check_identity(struct gw_change *ch, const struct cl_sequence *q)
{
	const struct cl_table *t = cl_catalog_table(ch->catalog, q->table);
	const struct cl_column *c = t ? cl_table_column_id(t, q->column) : NULL;

	if (!q->identity || !c)
		return NULL;
	return err_hint(
	    ERR(ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop sequence %.*s because column %.*s of table %.*s "
		"requires it",
		STR_FMT(q->name), STR_FMT(c->name), STR_FMT(t->name)),
	    "You can drop column %.*s of table %.*s instead.", STR_FMT(c->name),
	    STR_FMT(t->name));
}

/* A statement may name a member only together with its extension. */
static struct err *
check_member(const struct dropping *x, const struct cl_object *o,
    const struct cl_object *const *named, uint32_t n)
{
	const struct cl_object *extension = extension_of(x, o);

	for (uint32_t i = 0; extension && i < n; i++)
		if (named[i]->id == extension->id)
			return NULL;
	if (!extension)
		return NULL;
	return err_hint(
	    ERR(x->ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop %s because %s requires it", describe_object(x, o),
		describe_object(x, extension)),
	    "You can drop %s instead.", describe_object(x, extension));
}

struct err *
gw_drop_objects(struct gw_change *ch, const struct gw_drop *d)
{
	struct dropping x = {.ch = ch, .d = d, .seen = map_new(ch->own)};

	if (d->notice)
		*d->notice = NULL;
	for (uint32_t i = 0; i < d->n; i++) {
		const struct cl_object *o =
		    cl_find(ch->catalog, d->kind, d->ids[i]);

		if (!o)
			continue;
		TRY(check_member(&x, o, NULL, 0));
		if (o->kind == CL_SEQUENCE)
			TRY(check_identity(ch, &o->u.sequence));
		collect(&x, o, CL_SUB_WHOLE, 0);
	}
	TRY(report(&x));
	return remove_all(&x);
}

struct err *
gw_drop_listed(struct gw_change *ch, const struct gw_drop *how,
    const struct cl_object *const *objects)
{
	struct dropping x = {.ch = ch, .d = how, .seen = map_new(ch->own)};

	for (uint32_t i = 0; i < how->n; i++) {
		TRY(check_member(&x, objects[i], objects, how->n));
		collect(&x, objects[i], CL_SUB_WHOLE, 0);
	}
	TRY(report(&x));
	return remove_all(&x);
}

struct err *
gw_drop_field(struct gw_change *ch, const struct cl_object *o,
    uint32_t position, const struct gw_drop *how)
{
	const struct gw_drop d = {.kind = o->kind,
	    .env = how->env,
	    .n = 1,
	    .cascade = how->cascade,
	    .notice = how->notice,
	    .stale = how->stale};
	struct dropping x = {.ch = ch, .d = &d, .seen = map_new(ch->own)};

	if (o->kind == CL_TYPE || cl_definitions_are_bound(ch->catalog, o))
		x.reshaped = o->id;
	collect(&x, o, CL_SUB_COLUMN, position);
	TRY(report(&x));
	TRY(remove_all(&x));
	gw_change_see(ch);
	return NULL;
}

struct err *
gw_drop_column(struct gw_change *ch, struct cl_table *t, uint32_t column,
    const struct gw_drop *how)
{
	struct cl_object o = *cl_ddl_find(ch->ddl, CL_TABLE, t->id);

	o.u.table = *t;
	cl_ddl_replace(ch->ddl, &o);
	gw_change_see(ch);
	TRY(gw_drop_field(ch, cl_find(ch->catalog, CL_TABLE, t->id),
	    (uint32_t)(cl_table_column_id(t, column) - t->columns), how));
	*t = *cl_catalog_table(ch->catalog, o.id);
	ch->nothing = false;
	return NULL;
}

/* ---- foreign keys ---- */

bool
gw_index_finds_children(const struct cl_foreign *f, const struct cl_index *i)
{
	uint32_t ids[CL_INDEX_COLUMNS_MAX];

	if (i->where.len || i->state == CL_INDEX_FAILED ||
	    !ex_index_is_stored(i))
		return false;
	for (uint32_t k = 0; k < i->n_columns; k++)
		ids[k] = i->columns[k].column;
	return sql_foreign_fits(
	    f->columns, sql_foreign_n_equal(f), ids, i->n_columns);
}

bool
gw_pkey_finds_children(const struct cl_foreign *f, const struct cl_table *t)
{
	return sql_foreign_fits(
	    f->columns, sql_foreign_n_equal(f), t->pkey, t->n_pkey);
}

/* Another foreign key may have got no index because this one was there. */
static bool
hand_over(struct gw_change *ch, const struct cl_index *i)
{
	const struct cl_table *t = cl_catalog_table(ch->catalog, i->table);
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_of(ch->catalog, i->table, &at))) {
		const struct cl_object *o =
		    cl_ddl_find(ch->ddl, CL_FOREIGN, f->id);
		struct cl_object heir;

		if (!o || !gw_index_finds_children(f, i) ||
		    gw_pkey_finds_children(f, t) ||
		    cl_ddl_find(ch->ddl, CL_INDEX, o->u.foreign.index))
			continue;
		heir = *o;
		heir.u.foreign.index = i->id;
		cl_ddl_replace(ch->ddl, &heir);
		return true;
	}
	return false;
}

void
gw_foreign_drop(struct gw_change *ch, uint32_t id)
{
	const struct cl_object *f = cl_ddl_find(ch->ddl, CL_FOREIGN, id), *i;

	ASSERT(f);
	i = cl_ddl_find(ch->ddl, CL_INDEX, f->u.foreign.index);
	cl_ddl_drop(ch->ddl, CL_FOREIGN, id);
	if (i && !hand_over(ch, &i->u.index))
		cl_ddl_drop(ch->ddl, CL_INDEX, i->id);
}
