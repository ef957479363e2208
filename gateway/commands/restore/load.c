/* Fills the copies. The rows of most tables are imported as they are stored
 * (on_nodes.h). The others are converted here: their keys, shards and chunks
 * are computed again, because their values or the order of text may change. So
 * are the rows that an archive's segments change. Checks and foreign keys held
 * in the backup, and are not tested. */
#include <xxhash.h>

#include "cluster/loss.h"
#include "expr/index.h"
#include "expr/large.h"
#include "expr/load_key.h"
#include "expr/seq_row.h"
#include "expr/series/layout.h"
#include "expr/table.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/restore/on_nodes.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/commands/restore/samples.h"
#include "gateway/routine/as_owner.h"
#include "gateway/routine/routine.h"
#include "gateway/worker/stats.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/large_object.h"
#include "sql/bind/user_type.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"
#include "sql/partition/tree.h"

/* A table or sequence and its copy. Their columns have the same positions. */
struct target {
	struct gw_restore_item *item;
	struct cl_table from;
	const struct cl_table *to;
	bool sequence, large_objects;
	uint32_t *ids, n_ids; /* of the columns that are not dropped */
	struct ex_index **indexes;
	uint32_t n_indexes, indexes_cap;
	/* The ancestor from which its rows are routed again, or NULL, and the
	 * table over whose columns the keys compute. */
	const struct sql_part_node *tree;
	const struct cl_table *layout;
	/* Bound at the first use: by column, and the computed indexes. */
	struct expr **generated;
	struct sql_computed *computed;
	uint64_t rows;
};

struct load {
	struct gw_restore *r;
	const struct sql_env *env;
	struct world *world;
	struct arena *row;
	struct map *sources; /* the backup's id -> target.from */
	struct map *copies;  /* the copy's id -> struct target */
	struct gw_writer *writer;
	struct gw_samples *samples;
	const struct cl_table *packing; /* the table of write_chunk */
	uint64_t seed;                  /* of the row from a backup */
};

/* A successor must write the same row again, so its ids follow from its key. */
static uint64_t
new_id(void *arg)
{
	struct load *l = arg;

	if (!l->r->input)
		return world_random_u64(l->world);
	return l->seed = XXH3_64bits_withSeed("", 0, l->seed);
}

/* ---- preparation ---- */

static struct err *
add_target(struct load *l, struct gw_restore_item *item)
{
	const struct cl_catalog *c = l->env->catalog;
	struct arena *a = l->r->arena;
	struct target *t = NEW(a, struct target);
	const struct cl_index *x;

	t->item = item;
	t->sequence = item->def.kind == CL_SEQUENCE;
	if (t->sequence) {
		struct cl_table to =
		    ex_seq_table(cl_catalog_sequence(c, item->id));

		t->from = ex_seq_table(&item->def.u.sequence);
		t->to = arena_dup(a, &to, sizeof to);
	} else {
		t->from = item->def.u.table;
		t->to = cl_catalog_table(c, item->id);
		t->large_objects = sql_schema_is_hidden(
		    cl_find(l->r->source, CL_SCHEMA, t->from.schema));
	}
	ASSERT(t->to && t->to->n_columns == t->from.n_columns);
	t->ids = NEW_N(a, uint32_t, t->from.n_columns);
	for (uint32_t i = 0; i < t->from.n_columns; i++)
		if (!(t->from.columns[i].flags & CL_COL_DROPPED))
			t->ids[t->n_ids++] = t->from.columns[i].id;
	for (size_t at = 0; (x = cl_index_each(c, item->id, &at));) {
		t->indexes = arena_more(a, t->indexes, t->n_indexes,
		    &t->indexes_cap, sizeof(struct ex_index *));
		TRY(ex_index_open(a, t->to, x, &t->indexes[t->n_indexes++]));
	}
	map_put(l->sources, MAP_KEY(&t->from.id), &t->from);
	map_put(l->copies, MAP_KEY(&item->id), t);
	return gw_stmt_breathe(&l->r->portal->stmt, a);
}

/* Translation preserves equality, but not always hashes or order. */
static bool
moves_rows(struct gw_restore *r, const struct sql_part_key *key)
{
	for (uint32_t i = 0; key->strategy != 'l' && i < key->n; i++) {
		uint32_t type = gw_restore_source_type(r, key->values[i]->type);
		const struct cl_object *o = sql_type_object(r->source, type);

		if (o && ex_type(type)->tag == CL_TAG_ENUM
			? gw_restore_item(r, o)->ranks != NULL
			: gw_restore_translates(type))
			return true;
	}
	return false;
}

static struct err *
mark_rerouted(struct load *l, const struct cl_table *layout,
    const struct sql_part_node *node, const struct sql_part_node *from)
{
	struct target *t = map_get(l->copies, MAP_KEY(&node->table->id));

	t->tree = from;
	t->layout = layout;
	if (t->item->reroutes && gw_partition_bounds_overlap(node))
		return ERR(l->r->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "partitions of table \"%.*s\" overlap or are empty under "
		    "this database's order of text",
		    STR_FMT(node->table->name));
	if (!from && (t->item->reroutes || moves_rows(l->r, &node->key)))
		from = node;
	for (uint32_t i = 0; i < node->n_children; i++)
		TRY(mark_rerouted(l, layout, node->children[i], from));
	return NULL;
}

static struct err *
prepare(struct load *l)
{
	struct gw_restore_item *item;
	const struct sql_part_node *tree;
	void *each;

	for (uint32_t at = 0; (item = gw_restore_next(l->r, &at));)
		if (item->def.kind == CL_TABLE || item->def.kind == CL_SEQUENCE)
			TRY(add_target(l, item));
	for (size_t at = 0; map_next(l->copies, &at, NULL, &each);) {
		const struct cl_table *t = ((struct target *)each)->to;

		if (!t->partitioning.strategy || t->partitioning.parent)
			continue;
		TRY(sql_part_load(l->r->arena, l->env, t, &tree));
		TRY(mark_rerouted(l, t, tree, NULL));
	}
	return NULL;
}

/* ---- partitions and stored results ---- */

/* Arranges a row for another table of its tree, with a new hidden key. */
static struct val *
rearrange(struct load *l, const struct cl_table *from, const struct val *row,
    const struct cl_table *to)
{
	struct val *out = NEW_N(l->row, struct val, to->n_columns);

	for (uint32_t i = 0; i < to->n_columns; i++) {
		const struct cl_column *c = &to->columns[i];
		const struct cl_column *same =
		    sql_column_visible(c) ? cl_table_column(from, c->name)
					  : NULL;

		out[i] = same ? row[same - from->columns] : val_null(c->type);
		if (c->flags & CL_COL_HIDDEN && cl_table_in_key(to, c->id)) {
			uint64_t random = new_id(l);

			out[i] = c->id == to->pkey[0]
				     ? ex_block_value(l->row, c->type,
					   random >> 1 | EX_FIRST_BLOCK)
				     : val_int(c->type,
					   (int64_t)(random % INT32_MAX));
		}
	}
	return out;
}

/* A row on its way to the table that gets it. */
struct adapting {
	struct load *load;
	struct target *target;
	struct val *row;
};

static struct err *
reroute_ev(void *arg)
{
	struct adapting *x = arg;
	struct load *l = x->load;
	const struct target *t = x->target;
	const struct sql_part_node *leaf;
	const struct ex_ctx ctx = {.arena = l->row,
	    .env = l->env->ex,
	    .row = rearrange(l, t->to, x->row, t->layout),
	    .n_row = t->layout->n_columns};

	TRY(sql_part_descend(&ctx, t->tree, &leaf));
	if (leaf->key.strategy)
		return ERR(l->row, ERRCODE_CHECK_VIOLATION,
		    "no partition of relation \"%.*s\" found for a restored "
		    "row",
		    STR_FMT(leaf->table->name));
	if (leaf->table->id == t->to->id)
		return NULL;
	x->row = rearrange(l, t->to, x->row, leaf->table);
	x->target = map_get(l->copies, MAP_KEY(&leaf->table->id));
	return NULL;
}

static struct err *
bind_results(struct load *l, struct target *t)
{
	struct arena *a = l->r->arena;

	t->generated = NEW_N(a, struct expr *, t->to->n_columns);
	for (uint32_t i = 0; l->r->reorders && i < t->to->n_columns; i++)
		if (t->to->columns[i].generated)
			TRY(sql_generated_bind(a, l->env, t->to,
			    &t->to->columns[i], &t->generated[i]));
	return sql_computed_open(a, l->env, t->to, &t->computed);
}

static struct err *
recompute_ev(void *arg)
{
	const struct adapting *x = arg;
	const struct target *t = x->target;
	const struct ex_ctx ctx = {.arena = x->load->row,
	    .env = x->load->env->ex,
	    .row = x->row,
	    .n_row = t->to->n_columns};

	for (uint32_t i = 0; i < t->to->n_columns; i++) {
		const struct cl_column *c = &t->to->columns[i];
		struct val v;

		if (!t->generated[i])
			continue;
		TRY(ex_eval(&ctx, t->generated[i], &v));
		if (v.null && c->flags & CL_COL_NOT_NULL)
			return ERR(ctx.arena, ERRCODE_NOT_NULL_VIOLATION,
			    "generated column \"%.*s\" of a restored row is "
			    "null",
			    STR_FMT(c->name));
		x->row[i] = v;
	}
	return sql_computed_fill(t->computed, ctx, x->row, STR(""));
}

/* Routines run only if the order of text changes. They then get the privileges
 * of the table's owner, as in REINDEX, and not those of the caller. */
static struct err *
as_owner(const struct cl_table *t, gw_owner_action *action, struct adapting *x)
{
	struct gw_portal *p = x->load->r->portal;
	struct sql_env own = p->env;
	struct err *e;

	if (!x->load->r->reorders)
		return action(x);
	p->ex.routines = &gw_routines;
	e = gw_run_restricted_in(&own, t->owner, action, x);
	p->ex.routines = NULL;
	return e;
}

/* Finds the row's partition, and computes the results that may have changed. */
static struct err *
adapt(struct load *l, struct target **t, struct val **row)
{
	struct adapting x = {l, *t, *row};

	if ((*t)->tree)
		TRY(as_owner((*t)->tree->table, reroute_ev, &x));
	if (x.target == *t && !(*t)->item->recomputes)
		return NULL;
	if (!x.target->generated)
		TRY(bind_results(l, x.target));
	*t = x.target;
	*row = x.row;
	return as_owner(x.target->to, recompute_ev, &x);
}

/* ---- one row ---- */

static struct err *
write_chunk(void *arg, struct str pk, struct str row)
{
	struct load *l = arg;

	return gw_writer_put(l->writer, l->packing, pk, row);
}

static struct err *
write_values(struct load *l, const struct cl_table *t, struct str pk,
    const struct val *row)
{
	const struct ex_packing p = {.arena = l->row,
	    .table = t,
	    .row_max = l->env->row_max,
	    .pk = pk,
	    .new_id = new_id,
	    .write = write_chunk,
	    .arg = l};
	bool may_pack = ex_large_allowed(l->env->catalog, t);
	struct str value;
	struct buf b;

	buf_init(&b, l->row);
	TRY(ex_table_row(l->row, t, row, may_pack ? SIZE_MAX : p.row_max, &b));
	value = buf_view(&b);
	if (ex_is_series(t))
		return gw_samples_pack(l->samples, t, pk, value);
	l->packing = t;
	if (may_pack &&
	    (value.len > ex_large_target(t) || value.len > p.row_max))
		TRY(ex_large_pack(&p, value, &value));
	return gw_writer_put(l->writer, t, pk, value);
}

/* The nodes derive local indexes, and must not meet a row without a key. */
static struct err *
write_entry(struct load *l, const struct ex_index *x, struct str pk,
    const struct val *row)
{
	const struct cl_table *entries = ex_index_definition(x)->entries;
	struct ex_entry entry;
	struct buf key;
	bool in;

	buf_init(&key, l->row);
	TRY(ex_index_key(l->row, x, row, pk, &key, &in));
	if (!entries)
		return NULL;
	TRY(ex_index_entry(l->row, x, row, pk, &entry));
	return entry.in ? write_values(l, entries, entry.key, entry.vals)
			: NULL;
}

static struct err *
write_row(struct load *l, struct target *t, const struct val *row)
{
	struct val columns[CL_KEY_COLUMNS_MAX];
	struct buf pk;

	for (uint32_t i = 0; i < t->to->n_pkey; i++)
		columns[i] = row[cl_table_column_id(t->to, t->to->pkey[i]) -
				 t->to->columns];
	buf_init(&pk, l->row);
	TRY(ex_table_key(l->row, t->to, columns, &pk));
	for (uint32_t i = 0; i < t->n_indexes; i++)
		TRY(write_entry(l, t->indexes[i], buf_view(&pk), row));
	t->rows++;
	if (l->r->task)
		l->r->task->info.rows++;
	return write_values(l, t->to, buf_view(&pk), row);
}

static struct target *
target_of(const struct load *l, uint32_t id)
{
	return CONTAINER(
	    map_get(l->sources, MAP_KEY(&id)), struct target, from);
}

static struct err *
convert_values(void *arg, uint32_t id, const struct val *read)
{
	struct load *l = arg;
	struct target *t = target_of(l, id);
	struct val *row = NEW_N(l->row, struct val, t->from.n_columns);

	l->r->large_object = t->large_objects;
	for (uint32_t i = 0; i < t->from.n_columns; i++) {
		const struct cl_column *c = &t->from.columns[i];

		row[i] =
		    c->flags & CL_COL_DROPPED ? val_null(c->type) : *read++;
		TRY(gw_restore_value(l->r, l->row, &row[i]));
	}
	l->r->large_object = false;
	if (t->sequence)
		ex_seq_vals(t->to->id, ex_seq_state_of(row), row);
	TRY(adapt(l, &t, &row));
	TRY(write_row(l, t, row));
	arena_reset(l->row);
	return NULL;
}

static struct err *
convert_row(void *arg, struct str key, struct str value)
{
	struct load *l = arg;
	struct target *t = target_of(l, cl_key_table(key));
	struct val *read = NEW_N(l->row, struct val, t->n_ids);

	l->seed = XXH3_64bits_withSeed(key.p, key.len, l->r->task->info.id);
	TRY((t->from.open ? ex_table_read_stored : ex_table_read)(l->row,
	    &t->from, str_skip(key, CL_KEY_PREFIX), value, t->ids, t->n_ids,
	    read));
	return convert_values(l, t->from.id, read);
}

static struct err *
take_stored(void *arg, struct str key, struct str value)
{
	struct load *l = arg;
	const struct cl_table *t = &target_of(l, cl_key_table(key))->from;

	return ex_is_series(t) ? gw_samples_merge(l->samples, t, key, value)
			       : convert_row(l, key, value);
}

static bool
keeps_rows(struct gw_restore *r, const struct target *t)
{
	for (uint32_t i = 0; i < t->from.n_columns; i++)
		if (!gw_restore_keeps(r, &t->from.columns[i]))
			return false;
	return !t->sequence && !t->tree && !t->item->recomputes &&
	       !ex_is_series(&t->from) &&
	       !gw_input_lacks_rows(r->input, t->from.id);
}

static struct err *
load_backup(struct load *l)
{
	struct gw_restore *r = l->r;
	struct gw_importer *importer;
	struct gw_input_pass *pass;
	void *each;

	r->task->info.phase = STR("reading changes");
	if (!sql_written_for(r->arena, l->env, SQL_RELEASE_10))
		gw_input_allow_gaps(r->input, r->source, l->sources);
	TRY(gw_input_begin(r->input, l->sources, take_stored, l, &pass));
	importer = gw_importer_new(r, pass, l->writer);
	for (size_t at = 0; map_next(l->copies, &at, NULL, &each);) {
		struct target *t = each;

		TRY(gw_importer_add(importer, t->from.id,
		    keeps_rows(r, t) ? t->to : NULL, &t->rows));
	}
	TRY(gw_importer_run(importer));
	r->task->info.phase = STR("writing changed rows");
	return gw_input_end(pass);
}

/* A missing row that would have been routed again may belong to any partition
 * of its tree. */
static void
mark_incomplete(struct load *l)
{
	struct map *roots = map_new(l->r->arena);
	void *each;

	for (size_t at = 0; map_next(l->copies, &at, NULL, &each);) {
		struct target *t = each;

		t->item->incomplete =
		    cl_rows_are_lost(l->r->source, t->from.id) ||
		    gw_input_lacks_rows(l->r->input, t->from.id);
		if (t->item->incomplete && t->tree)
			map_put(roots, MAP_KEY(&t->tree->table->id), t);
	}
	for (size_t at = 0; map_next(l->copies, &at, NULL, &each);) {
		struct target *t = each;

		if (t->tree && !t->to->partitioning.strategy &&
		    map_get(roots, MAP_KEY(&t->tree->table->id)))
			t->item->incomplete = true;
	}
}

struct err *
gw_restore_load(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	struct load l = {.r = r,
	    .env = &p->env,
	    .world = p->stmt.worker->world,
	    .row = arena_new(r->arena, "row"),
	    .sources = map_new(r->arena),
	    .copies = map_new(r->arena),
	    .writer = gw_writer_new(&p->stmt, r->task, r->arena)};
	void *each;

	l.samples = gw_samples_new(p, l.writer, convert_row, &l);
	TRY(prepare(&l));
	r->dangling = false;
	if (r->adopted)
		gw_writer_set_in_doubt(l.writer);
	TRY(r->input ? load_backup(&l)
		     : gw_template_rows(r, convert_values, &l));
	mark_incomplete(&l);
	TRY(gw_samples_finish(l.samples));
	TRY(gw_writer_flush(l.writer));
	r->in_doubt = gw_writer_is_in_doubt(l.writer);
	if (r->lacks_role)
		err_detail(
		    gw_restore_report(r, true,
			"some large objects name roles that do not exist"),
		    "The bootstrap superuser has their objects and "
		    "privileges.");
	if (r->dangling)
		err_detail(
		    gw_restore_report(r, true,
			"some restored values name objects that do not exist"),
		    "These values of regclass or a similar type keep their "
		    "numbers from the backup.");
	for (size_t at = 0; map_next(l.copies, &at, NULL, &each);) {
		const struct target *t = each;

		if (t->sequence)
			continue;
		gw_stats_wrote(p->stmt.worker->stats, t->to->id, t->rows);
		r->tables++;
		r->rows += t->rows;
	}
	return NULL;
}
