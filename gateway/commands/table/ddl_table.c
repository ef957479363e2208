/* Tables: creating them. */
#include "cluster/oid.h"
#include "expr/load_key.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/schema/ddl_grant.h"
#include "gateway/schema/ddl_int.h"
#include "gateway/schema/depend.h"
#include "gateway/schema/placing.h"
#include "gateway/schema/presplit.h"
#include "gateway/schema/sharding.h"
#include "gateway/worker/worker.h"
#include "sql/bind/stored.h"

/* ---- CREATE TABLE ---- */

struct table_create {
	const struct gw_table_def *def;
	bool created;
};

static struct err *
table_name_free(struct gw_change *ch, struct table_create *c, bool *is_free)
{
	const struct gw_table_def *def = c->def;

	*is_free = !gw_name_taken(ch, def->schema, def->name);
	if (*is_free)
		return gw_row_type_name_free(ch, def->schema, def->name);
	if (def->if_not_exists)
		return NULL;
	return ERR(ch->arena, ERRCODE_DUPLICATE_TABLE,
	    "relation \"%.*s\" already exists", STR_FMT(def->name));
}

const struct cl_column gw_hidden_columns[2] = {
    {.id = 1,
	.name = {"__block", 7},
	.type = EX_INT8,
	.typmod = -1,
	.flags = CL_COL_NOT_NULL | CL_COL_HIDDEN},
    {.id = 2,
	.name = {"__row", 5},
	.type = EX_INT4,
	.typmod = -1,
	.flags = CL_COL_NOT_NULL | CL_COL_HIDDEN}};
static const uint32_t hidden_key[] = {1, 2};

/* Columns and key, the hidden ones first where there is no key. */
static void
table_columns(
    struct gw_change *ch, const struct gw_table_def *def, struct cl_table *t)
{
	uint32_t hidden = def->n_pkey ? 0 : 2;
	struct cl_column *cols =
	    NEW_N(ch->own, struct cl_column, def->n_columns + hidden);

	for (uint32_t i = 0; i < hidden; i++)
		cols[i] = gw_hidden_columns[i];
	if (hidden && !t->open &&
	    cl_has_level(ch->catalog, CL_FEATURE_LOAD_KEYS))
		cols[0].type = ex_block_type(def->columns, def->n_columns);
	for (uint32_t i = 0; i < def->n_columns; i++) {
		cols[hidden + i] = def->columns[i];
		cols[hidden + i].id = hidden + i + 1;
		cols[hidden + i].layouts = STR_NONE;
	}
	t->columns = cols;
	t->n_columns = def->n_columns + hidden;
	t->next_column = t->n_columns + 1;
	t->pkey = hidden ? hidden_key : def->pkey;
	t->n_pkey = hidden ? 2 : def->n_pkey;
	t->n_distribute = hidden ? 0 : def->n_distribute;
}

/* Sequences of columns, whose ids follow the table's. */
static struct err *
table_sequences(struct gw_change *ch, const struct gw_table_def *def,
    struct cl_table *t, const struct map *taken)
{
	/* table_columns has just made them. */
	struct cl_column *cols =
	    arena_dup(ch->own, t->columns, t->n_columns * sizeof *cols);
	uint32_t hidden = t->n_columns - def->n_columns;

	t->columns = cols;
	for (uint32_t i = 0; i < def->n_sequences; i++) {
		const struct gw_column_sequence *s = &def->sequences[i];
		struct cl_column *col = &cols[hidden + s->column];
		struct cl_object o = {
		    .kind = CL_SEQUENCE, .id = t->id + GW_TABLE_IDS + i};

		if (!i && !cl_id_is_temp(t->id))
			TRY(gw_place_default(ch));
		o.u.sequence = s->def;
		o.u.sequence.id = o.id;
		o.u.sequence.schema = t->schema;
		o.u.sequence.owner = t->owner;
		o.u.sequence.unlogged =
		    t->unlogged &&
		    cl_has_level(ch->catalog, CL_FEATURE_OBJECT_DETAILS);
		o.u.sequence.table = t->id;
		o.u.sequence.column = col->id;
		if (!s->def.name.len)
			o.u.sequence.name = gw_relation_name(
			    ch, t->schema, t->name, col->name, "seq", taken);
		else if (map_get(taken, s->def.name) ||
			 gw_name_taken(ch, t->schema, s->def.name))
			return gw_taken_error(ch, s->def.name);
		col->default_sql = str_c(sql_default_sequence(ch->own, o.id));
		gw_grant_initial(ch, &o);
		cl_ddl_create(ch->ddl, &o);
	}
	return NULL;
}

/* The key's name, and `taken`: that and the table's. */
static struct err *
name_key(struct gw_change *ch, const struct gw_table_def *def,
    struct cl_table *t, struct map *taken)
{
	struct str name = def->name;

	map_put(taken, name, t);
	t->pkey_name = def->pkey_name;
	if (t->pkey_name.len && (str_eq(t->pkey_name, name) ||
				    gw_name_taken(ch, t->schema, t->pkey_name)))
		return gw_taken_error(ch, t->pkey_name);
	if (!t->pkey_name.len && def->n_pkey)
		t->pkey_name = gw_relation_name(
		    ch, t->schema, name, STR_NONE, "pkey", taken);
	if (t->pkey_name.len)
		map_put(taken, t->pkey_name, t);
	return NULL;
}

/* There is no row yet that an index would lack. */
static struct err *
table_uniques(
    struct gw_change *ch, const struct gw_table_def *def, struct cl_table *t)
{
	for (uint32_t i = 0; i < def->n_uniques; i++) {
		struct cl_index x;

		gw_change_see(ch);
		TRY(gw_unique_index(ch, t, &def->uniques[i], &x));
		x.state = CL_INDEX_PUBLIC;
		x.primary = def->uniques[i].primary;
		gw_index_follow_collations(ch, t, &x);
		gw_index_add(ch, t, &x);
	}
	return NULL;
}

/* The id in t of the column that has this id in the source of a LIKE clause. */
static uint32_t
copied_column(const struct gw_like *like, const struct cl_table *t, uint32_t id)
{
	const struct cl_table source = {
	    .columns = like->columns, .n_columns = like->n_columns};

	const struct cl_column *c = cl_table_column_id(&source, id);

	return sql_column_is_computed(&source, c)
		   ? 0
		   : cl_table_column(t, c->name)->id;
}

/* What an expression lends to the name of its index. */
static struct str
expression_name(struct arena *a, struct str text)
{
	const struct sql_expr *e;
	const char *name;

	if (!text.len || sql_stored_expr(a, text, &e))
		return STR("expr");
	name = sql_figure_colname(e);
	return strcmp(name, "?column?") == 0 ? STR("expr") : str_c(name);
}

const struct str *
gw_index_name_parts(
    struct arena *a, const struct cl_table *t, const struct cl_index *x)
{
	struct str *names = NEW_N(a, struct str, x->n_columns + x->n_include);

	for (uint32_t i = 0; i < x->n_columns; i++)
		names[i] =
		    x->columns[i].column
			? cl_table_column_id(t, x->columns[i].column)->name
			: expression_name(a, x->columns[i].expr_sql);
	for (uint32_t i = 0; i < x->n_include; i++)
		names[x->n_columns + i] =
		    cl_table_column_id(t, x->include[i])->name;
	return names;
}

/* Gives the copy of an index its age, and its comment if that is included. */
static void
copy_details(struct gw_change *ch, const struct gw_like *like, uint32_t from,
    uint32_t to)
{
	const struct cl_object *source = cl_find(ch->catalog, CL_INDEX, from);
	struct cl_object o;

	if (!source || !to ||
	    !(like->clause->comments || source->u.index.precedes_pkey))
		return;
	o = *cl_ddl_find(ch->ddl, CL_INDEX, to);
	o.u.index.precedes_pkey = source->u.index.precedes_pkey;
	if (like->clause->comments)
		o.comment = source->comment;
	cl_ddl_replace(ch->ddl, &o);
}

/* Expressions read `inputs` by position, so they stay as they are. */
static void
copy_keys(struct arena *a, const struct gw_like *like, const struct cl_table *t,
    struct cl_index *x)
{
	struct cl_index_column *columns =
	    arena_dup(a, x->columns, x->n_columns * sizeof *columns);
	uint32_t *inputs = NEW_N(a, uint32_t, x->n_inputs + 1);

	for (uint32_t i = 0; i < x->n_inputs; i++)
		inputs[i] = copied_column(like, t, x->inputs[i]);
	for (uint32_t i = 0; i < x->n_columns; i++)
		if (columns[i].column)
			columns[i].column =
			    copied_column(like, t, columns[i].column);
	x->columns = columns;
	x->inputs = inputs;
}

static struct err *
copy_index(struct gw_change *ch, const struct gw_like *like, struct cl_table *t,
    struct cl_index x)
{
	const uint32_t source = x.id;
	uint32_t *include = NEW_N(ch->own, uint32_t, x.n_include + 1);
	struct gw_index_def def = {.index = &x};

	if (x.exclusion)
		TRY(gw_exclusion_allowed(ch->stmt, ch->arena, t));
	copy_keys(ch->own, like, t, &x);
	if (sql_index_is_computed(&x)) {
		struct cl_object o = *cl_ddl_find(ch->ddl, CL_TABLE, t->id);

		TRY(sql_computed_attach(ch->arena, t, &x));
		o.u.table = *t;
		cl_ddl_replace(ch->ddl, &o);
	}
	for (uint32_t i = 0; i < x.n_include; i++)
		include[i] = copied_column(like, t, x.include[i]);
	x.include = include;
	x.oid = x.inherited_from = x.copy_of = 0;
	def.parts = gw_index_name_parts(ch->own, t, &x);
	TRY(gw_index_choose_name(ch, t, &def, &x.name));
	gw_index_add(ch, t, &x);
	copy_details(ch, like, source, x.id);
	return NULL;
}

static bool
is_copy_of(const struct gw_like *like, const struct cl_table *t,
    const struct cl_index *to, const struct cl_index *from)
{
	bool same = to->constraint && from->constraint && !to->exclusion &&
		    !from->exclusion && to->primary == from->primary &&
		    to->n_columns == from->n_columns;

	for (uint32_t i = 0; same && i < to->n_columns; i++)
		same = to->columns[i].column ==
		       copied_column(like, t, from->columns[i].column);
	return same;
}

/* The keys of a LIKE clause were created as if they had been written out. */
static void
copy_key_details(
    struct gw_change *ch, const struct gw_like *like, struct cl_table *t)
{
	const struct cl_table *source = cl_catalog_table(ch->catalog, like->id);
	const struct cl_index *from, *to;
	struct map *paired;
	struct cl_object o;

	if (!source || !t->id || !like->clause->indexes)
		return;
	gw_change_see(ch);
	/* Equal keys are paired in their order. */
	paired = map_new(ch->own);
	for (size_t i = 0; (from = cl_index_each(ch->catalog, like->id, &i));)
		for (size_t k = 0;
		     (to = cl_index_each(ch->catalog, t->id, &k));) {
			if (!is_copy_of(like, t, to, from) ||
			    map_get(paired, MAP_KEY(&to->id)))
				continue;
			map_put(paired, MAP_KEY(&to->id), paired);
			copy_details(ch, like, from->id, to->id);
			break;
		}
	if (!cl_table_has_key(source) || !like->clause->comments)
		return;
	t->pkey_index_comment = source->pkey_index_comment;
	o = *cl_ddl_find(ch->ddl, CL_TABLE, t->id);
	o.u.table = *t;
	cl_ddl_replace(ch->ddl, &o);
}

static struct str
statistics_name(
    struct gw_change *ch, const struct cl_table *t, const struct cl_index *keys)
{
	struct str parts[CL_STATISTICS_KEYS_MAX], name;
	const char *label = "stat";

	for (uint32_t i = 0; i < keys->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column_id(t, keys->columns[i].column);

		parts[i] = c ? c->name : STR("expr");
	}
	gw_change_see(ch);
	for (uint32_t n = 1;; label = arena_printf(ch->own, "stat%u", n++)) {
		name = gw_object_name(ch->own, t->name,
		    gw_columns_name(ch->own, parts, keys->n_columns), label);
		if (!cl_find_name(ch->catalog, CL_STATISTICS, t->schema, name))
			return name;
	}
}

/* From the statement's snapshot, which also gave the columns. */
static void
copy_statistics(
    struct gw_change *ch, const struct gw_like *like, const struct cl_table *t)
{
	const struct cl_catalog *c = ch->stmt->catalog;
	const struct cl_table *source = cl_catalog_table(c, like->id);
	const struct cl_statistics *from;

	if (!source || !t->id || !like->clause->statistics)
		return;
	for (size_t at = 0;
	     (from = cl_statistics_each(c, cl_table_oid(source), &at));) {
		struct cl_object o = *cl_find(c, CL_STATISTICS, from->id);
		struct cl_statistics *def = &o.u.statistics;

		copy_keys(ch->own, like, t, &def->keys);
		def->name = statistics_name(ch, t, &def->keys);
		o.id = def->id = cl_ddl_ids_in(ch->ddl, t->schema, 1);
		o.comment = like->clause->comments ? o.comment : STR_NONE;
		def->schema = t->schema;
		def->owner = t->owner;
		def->table = cl_table_oid(t);
		def->target = 0;
		cl_ddl_create(ch->ddl, &o);
	}
}

static struct err *
table_copied_indexes(
    struct gw_change *ch, const struct gw_table_def *def, struct cl_table *t)
{
	for (uint32_t i = 0; i < def->n_likes; i++) {
		const struct gw_like *like = &def->likes[i];

		copy_key_details(ch, like, t);
		for (uint32_t k = 0; k < like->n_indexes; k++)
			TRY(copy_index(ch, like, t, *like->indexes[k]));
		copy_statistics(ch, like, t);
	}
	return NULL;
}

/* There are no rows either that would have to be looked at. */
static struct err *
table_foreigns(
    struct gw_change *ch, const struct gw_table_def *def, struct cl_table *t)
{
	for (uint32_t i = 0; i < def->n_foreigns; i++) {
		struct gw_foreign_make m = {
		    .def = &def->foreigns[i], .state = CL_INDEX_PUBLIC};
		struct cl_foreign f;

		gw_change_see(ch);
		TRY(gw_foreign_add(ch, t, &m, &f));
	}
	return NULL;
}

static struct err *
table_check(struct gw_change *ch, const struct gw_table_def *def)
{
	/* A hidden key takes two columns. */
	uint32_t most = CL_COLUMNS_MAX - (def->n_pkey ? 0 : 2);

	if (def->n_columns > most)
		return ERR(ch->arena, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %u columns", most);
	if (def->n_pkey > CL_KEY_COLUMNS_MAX)
		return ERR(ch->arena, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot use more than %d columns in a primary key",
		    CL_KEY_COLUMNS_MAX);
	for (uint32_t i = 0; i < def->n_uses; i++) {
		if (!cl_catalog_sequence(ch->catalog, def->uses[i]))
			return ERR(ch->arena, ERRCODE_UNDEFINED_TABLE,
			    "a sequence used by a column default was dropped "
			    "while the statement ran");
		cl_ddl_require(ch->ddl, CL_SEQUENCE, def->uses[i]);
	}
	return NULL;
}

static struct err *
table_make(struct gw_change *ch, const struct gw_table_def *def,
    const struct cl_schema *schema)
{
	struct cl_object o = {.kind = CL_TABLE};
	struct map *taken = map_new(ch->own);
	struct cl_table *t = &o.u.table;
	struct cl_index sorted;

	TRY(table_check(ch, def));
	cl_ddl_require(ch->ddl, CL_SCHEMA, def->schema);
	t->placement = CL_PLACEMENT_SESSION;
	if (!cl_id_is_temp(def->schema))
		TRY(gw_place(ch, &def->place, &t->placement));
	t->id = o.id = cl_ddl_ids_in(
	    ch->ddl, def->schema, GW_TABLE_IDS + def->n_sequences);
	if (def->id)
		*def->id = t->id;
	t->database = schema->database;
	t->schema = def->schema;
	t->owner = def->owner;
	t->name = def->name;
	t->open = def->open;
	t->unmirrored = def->place.unmirrored;
	t->on_commit = def->on_commit;
	t->options = def->options;
	t->unlogged = def->unlogged;
	t->series = def->series;
	t->query = def->query;
	t->unpopulated = def->unpopulated;
	t->partitioning = def->partitioning;
	t->parents = def->parents;
	t->n_parents = def->n_parents;
	t->checks = def->checks;
	t->n_checks = def->n_checks;
	t->version = 1;
	table_columns(ch, def, t);
	TRY(gw_sharding_set(ch, def->sharding, t));
	if (o.id)
		TRY(gw_dependencies_check(ch->arena, ch->catalog, &o));
	TRY(name_key(ch, def, t, taken));
	TRY(gw_pkey_clauses(ch, &def->pkey_clauses, t));
	TRY(table_sequences(ch, def, t, taken));
	gw_grant_initial(ch, &o);
	cl_ddl_create(ch->ddl, &o);
	gw_presplit_table(ch, t);
	if (gw_index_for_pkey_order(ch, t, &sorted))
		gw_index_add(ch, t, &sorted);
	TRY(table_uniques(ch, def, t));
	TRY(table_copied_indexes(ch, def, t));
	return table_foreigns(ch, def, t);
}

static struct err *
decide_create_table(struct gw_change *ch, void *arg)
{
	struct table_create *c = arg;
	const struct cl_object *schema =
	    cl_find(ch->catalog, CL_SCHEMA, c->def->schema);
	bool is_free;

	c->created = false;
	if (!schema)
		return ERR(ch->arena, ERRCODE_INVALID_SCHEMA_NAME,
		    "the schema was dropped while the statement ran");
	TRY(table_name_free(ch, c, &is_free));
	ch->nothing = !is_free;
	if (ch->nothing)
		return NULL;
	TRY(table_make(ch, c->def, &schema->u.schema));
	c->created = true;
	return NULL;
}

/* Slots are handed out with a placement's first table, over the members of that
 * moment: when these were too few, its tables have fewer copies than asked
 * for. */
static void
warn_few_copies(
    struct gw_stmt *s, struct arena *a, const struct gw_table_def *def)
{
	const struct cl_catalog *now = gw_catalog_now(s->worker->catalog);
	const struct cl_object *o =
	    cl_find_name(now, CL_TABLE, def->schema, def->name);
	const struct cl_placement *p =
	    o ? cl_catalog_placement(now, o->u.table.placement) : NULL;
	uint32_t wanted = cl_catalog_cluster(now)->replication;
	struct err *e;

	if (!p || p->kind != CL_PLACE_CLUSTER || p->zones.len || !p->n_slots ||
	    p->slots[0].n >= wanted || !s->ops->notice)
		return;
	e = err_detail(
	    ERR(a, ERRCODE_WARNING,
		"table \"%.*s\" has replicas on %u nodes instead of %u",
		STR_FMT(def->name), p->slots[0].n, wanted),
	    "The cluster had only that many nodes when its first table was "
	    "created.");
	e->severity = ERR_WARNING;
	s->ops->notice(s->ops->notice_arg, e);
}

struct err *
gw_ddl_create_table(struct gw_stmt *s, struct arena *a,
    const struct gw_table_def *def, bool *created)
{
	struct table_create c = {.def = def};
	struct err *e = gw_change_run(s, a, decide_create_table, &c);

	*created = c.created && !e;
	if (*created) {
		warn_few_copies(s, a, def);
		gw_placing_warn(s, a, def->name, &def->place);
	}
	return e;
}
