/* UNIQUE and PRIMARY KEY constraints of tables that are there: each is a unique
 * index of its name. */
#include "cluster/publication.h"
#include "cluster/temporal.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/ddl_int.h"
#include "sql/bind/equality.h"
#include "sql/bind/virtual_column.h"

/* ---- the index ---- */

static struct str
columns_name(struct arena *a, const struct gw_unique_def *def)
{
	const struct gw_key_clauses *c = &def->clauses;
	const struct str both[] = {
	    gw_columns_name(a, def->columns, def->n_columns),
	    gw_columns_name(a, c->include, c->n_include)};

	return gw_columns_name(a, both, c->n_include ? 2 : 1);
}

static struct err *
choose_name(struct gw_change *ch, const struct cl_table *t,
    const struct gw_unique_def *def, struct str *out)
{
	*out = def->name;
	if (def->name.len)
		return gw_key_name_free(ch, t, def->name);
	if (def->primary)
		*out = gw_constraint_name(ch, t, STR_NONE, "pkey");
	else
		*out = gw_constraint_name(
		    ch, t, columns_name(ch->own, def), "key");
	return NULL;
}

static struct err *
no_column(struct arena *a, const struct cl_table *t,
    const struct gw_unique_def *def, struct str name)
{
	if (!def->primary)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%.*s\" named in key does not exist",
		    STR_FMT(name));
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%.*s\" of relation \"%.*s\" does not exist",
	    STR_FMT(name), STR_FMT(t->name));
}

struct err *
gw_unique_index(struct gw_change *ch, const struct cl_table *t,
    const struct gw_unique_def *def, struct cl_index *out)
{
	struct cl_index_column *columns =
	    NEW_N(ch->own, struct cl_index_column, def->n_columns + 1);

	*out = (struct cl_index){.state = CL_INDEX_BUILDING,
	    .columns = columns,
	    .n_columns = def->n_columns,
	    .unique = true,
	    .nulls_not_distinct = def->nulls_not_distinct,
	    .deferrable = def->deferrable,
	    .initially_deferred = def->initially_deferred,
	    .constraint = true};
	for (uint32_t i = 0; i < def->n_columns; i++) {
		const struct cl_column *c = cl_table_column(t, def->columns[i]);

		if (!c)
			return no_column(ch->arena, t, def, def->columns[i]);
		TRY(sql_refuse_virtual(ch->arena, c,
		    def->primary ? "primary keys" : "unique constraints"));
		TRY(sql_check_key_fields(ch->arena, ch->catalog, c->type));
		columns[i].column = c->id;
		columns[i].type = c->type;
	}
	TRY(gw_index_clauses(ch, t, &def->clauses, out));
	return choose_name(ch, t, def, &out->name);
}

/* ---- primary keys ----
 * Rows of a table that was made without one keep their hidden key.  Its columns
 * are NOT NULL from the index' version on, so that whoever knows the one knows
 * the other; the members find what was NULL before as they fill it in. */

struct err *
gw_second_key(struct arena *a, const struct cl_table *t)
{
	return ERR(a, ERRCODE_INVALID_TABLE_DEFINITION,
	    "multiple primary keys for table \"%.*s\" are not allowed",
	    STR_FMT(t->name));
}

static void
refuse_nulls(struct gw_altering *x, struct gw_add_unique *add)
{
	const struct cl_table *t = x->table;
	struct cl_column *columns =
	    arena_dup(x->ch->own, t->columns, t->n_columns * sizeof *columns);

	add->n_nullable = 0;
	for (uint32_t i = 0; i < add->def.n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(t, add->def.columns[i]);

		if (c->flags & CL_COL_NOT_NULL)
			continue;
		add->nullable[add->n_nullable++] = c->id;
		columns[c - t->columns].flags |= CL_COL_NOT_NULL;
	}
	x->table->columns = columns;
}

/* But for those of the key that another statement has made meanwhile. */
static void
allow_nulls(struct gw_change *ch, const struct gw_add_unique *add,
    const struct cl_object *old)
{
	struct cl_object o = *old;
	struct cl_column *columns;
	struct cl_primary key;

	(void)cl_table_primary(ch->catalog, &old->u.table, &key);
	columns = arena_dup(
	    ch->own, o.u.table.columns, o.u.table.n_columns * sizeof *columns);
	for (uint32_t k = 0; k < o.u.table.n_columns; k++)
		if (cl_ids_have(
			add->nullable, add->n_nullable, columns[k].id) &&
		    !cl_ids_have(key.columns, key.n, columns[k].id))
			columns[k].flags &= ~CL_COL_NOT_NULL;
	o.u.table.columns = columns;
	cl_ddl_replace(ch->ddl, &o);
}

/* There is no other, and no column has become nullable since: another statement
 * may have taken back what it did. */
static struct err *
make_primary(struct gw_altering *x, struct cl_index *index)
{
	struct cl_primary old;

	if (cl_table_primary(x->ch->catalog, x->table, &old) ||
	    cl_temporal_primary(x->ch->catalog, x->table))
		return gw_second_key(x->ch->arena, x->table);
	for (uint32_t i = 0; i < index->n_columns; i++)
		if (!(cl_table_column_id(x->table, index->columns[i].column)
			    ->flags &
			CL_COL_NOT_NULL))
			return ERR(x->ch->arena, ERRCODE_SERIALIZATION_FAILURE,
			    "the table was changed while the statement ran");
	index->primary = true;
	return NULL;
}

/* ---- ADD UNIQUE ---- */

static struct err *
begin_add(struct gw_altering *x, void *arg)
{
	struct gw_add_unique *add = arg;
	struct gw_unique_def def = add->def;
	struct cl_index index;

	def.name = gw_name_for_now(x, def.name);
	TRY(gw_place_check(x->ch, x->table));
	TRY(gw_unique_index(x->ch, x->table, &def, &index));
	gw_name_note(x, &add->name, index.name);
	if (x->trial)
		index.state = CL_INDEX_PUBLIC;
	if (def.primary)
		refuse_nulls(x, add);
	add->schema = x->table->schema;
	add->table = x->table->id;
	x->table->version++;
	x->changed = true;
	gw_index_follow_collations(x->ch, x->table, &index);
	gw_index_add(x->ch, x->table, &index);
	add->index = index.id;
	return NULL;
}

static struct err *
wait_add(struct gw_stmt *s, struct arena *a, void *arg)
{
	return gw_index_wait(s, a, ((struct gw_add_unique *)arg)->index);
}

/* Others may refer to it by now. TRUNCATE gives it another id, and then nothing
 * tells it from one that others have made under its name. */
static struct err *
undo_add(struct gw_change *ch, void *arg)
{
	const struct gw_add_unique *add = arg;
	const struct cl_object *t = cl_find(ch->catalog, CL_TABLE, add->table);
	const struct gw_drop drop = {.kind = CL_INDEX,
	    .ids = &add->index,
	    .names = &add->name.begun,
	    .n = 1,
	    .constraints = true};

	if (!t && gw_name_taken(ch, add->schema, add->name.begun))
		return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
		    "the table was truncated or re-created while the statement "
		    "ran");
	if (cl_catalog_index(ch->catalog, add->index))
		TRY(gw_drop_objects(ch, &drop));
	if (t && add->n_nullable)
		allow_nulls(ch, add, t);
	return NULL;
}

static struct str
begun(const void *arg)
{
	return ((const struct gw_add_unique *)arg)->name.begun;
}

static struct err *
rename_to(struct gw_altering *x, struct cl_object *o, struct str name)
{
	if (!str_eq(name, o->u.index.name))
		TRY(gw_key_name_free(x->ch, x->table, name));
	o->u.index.name = name;
	return NULL;
}

static struct err *
gone(struct gw_altering *x)
{
	return ERR(x->ch->arena, ERRCODE_UNDEFINED_OBJECT,
	    "the index was dropped while the statement ran");
}

static struct err *
end_add(struct gw_altering *x, void *arg)
{
	const struct gw_add_unique *add = arg;
	const struct cl_object *old =
	    cl_find(x->ch->catalog, CL_INDEX, add->index);
	struct cl_object o;

	if (!old)
		return gone(x);
	o = *old;
	TRY(rename_to(x, &o,
	    gw_name_at_last(x, &add->name, add->def.name, o.u.index.name)));
	if (add->def.primary)
		TRY(make_primary(x, &o.u.index));
	else if (str_eq(o.u.index.name, old->u.index.name))
		return NULL;
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_add_unique = {.begin = begin_add,
    .wait = wait_add,
    .undo = undo_add,
    .begun = begun,
    .change = end_add};

/* ---- ADD UNIQUE USING INDEX ---- */

static struct err *
use_index(struct gw_altering *x, void *arg)
{
	const struct gw_use_index *use = arg;
	const struct cl_object *old =
	    cl_find(x->ch->catalog, CL_INDEX, use->index);
	struct cl_object o;

	if (!old || old->u.index.constraint)
		return gone(x);
	o = *old;
	o.u.index.constraint = true;
	o.u.index.copy_of = 0;
	o.u.index.deferrable = use->deferrable;
	o.u.index.initially_deferred = use->initially_deferred;
	if (use->deferrable && cl_is_referred(x->ch->catalog, o.id))
		return ERR(x->ch->arena,
		    ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot use a deferrable unique constraint for referenced "
		    "table \"%.*s\"",
		    STR_FMT(x->table->name));
	TRY(rename_to(x, &o, use->name));
	TRY(gw_constraint_name_free(x->ch, x->table, use->name));
	if (use->primary)
		TRY(make_primary(x, &o.u.index));
	cl_ddl_replace(x->ch->ddl, &o);
	x->ch->nothing = false;
	return NULL;
}

const struct gw_alter_op gw_alter_use_index = {.change = use_index};

/* ---- DROP CONSTRAINT ---- */

struct err *
gw_no_constraint(struct arena *a, const struct cl_table *t, struct str name)
{
	return ERR(a, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%.*s\" of relation \"%.*s\" does not exist",
	    STR_FMT(name), STR_FMT(t->name));
}

/* Each notice lists its objects in its detail, or one in its message. */
static struct err *
both_notices(struct arena *a, struct err *first, const struct err *second)
{
	struct err *e;

	if (!second)
		return first;
	e = err_detail(
	    ERR(a, first->sqlstate, "drop cascades to other objects"), "%s\n%s",
	    first->detail ? first->detail : first->message,
	    second->detail ? second->detail : second->message);
	e->severity = ERR_NOTICE;
	return e;
}

static struct err *
drop_unique(struct gw_altering *x, void *arg)
{
	const struct gw_drop_unique *d = arg;
	const struct cl_index *index =
	    cl_catalog_index(x->ch->catalog, d->index);

	if (index) {
		struct str what =
		    str_c(arena_printf(x->ch->own, "%.*s on table %.*s",
			STR_FMT(d->name), STR_FMT(x->table->name)));
		struct gw_drop drop = {.kind = CL_INDEX,
		    .ids = &d->index,
		    .names = &what,
		    .n = 1,
		    .cascade = d->cascade,
		    .constraints = true,
		    .notice = d->notice};
		struct err *views = NULL;

		if (index->temporal == 'p')
			TRY(gw_drop_grouping_views(x->ch, x->table, d, &views));
		TRY(gw_drop_objects(x->ch, &drop));
		if (views)
			*d->notice =
			    both_notices(x->ch->arena, views, *d->notice);
		x->ch->nothing = false;
		return NULL;
	}
	return d->if_exists ? NULL
			    : gw_no_constraint(x->ch->arena, x->table, d->name);
}

const struct gw_alter_op gw_alter_drop_unique = {
    .change = drop_unique, .first = true};

bool
gw_alter_drops(
    const struct gw_alteration *list, uint32_t n, const struct cl_index *i)
{
	for (uint32_t k = 0; i && k < n; k++) {
		const struct gw_drop_unique *d = list[k].arg;

		if (list[k].op == &gw_alter_drop_unique && d->index == i->id)
			return true;
	}
	return false;
}

/* ---- RENAME CONSTRAINT ---- */

static struct err *
rename_key(struct gw_altering *x, void *arg)
{
	const struct gw_rename_key *r = arg;

	TRY(gw_key_name_free(x->ch, x->table, r->name));
	x->table->pkey_name = r->name;
	x->table->pkey_alias = STR_NONE;
	x->changed = true;
	return NULL;
}

const struct gw_alter_op gw_alter_rename_key = {.change = rename_key};
