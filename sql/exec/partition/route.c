/* Tuple routing: finds the partition of each new row, fires its BEFORE ROW
 * triggers, and checks the row as a row of that partition. */
#include "cluster/oid.h"
#include "expr/guarded.h"
#include "sql/access/need.h"
#include "sql/bind/check.h"
#include "sql/exec/constraint/exec_check.h"
#include "sql/exec/modify/adopt.h"
#include "sql/exec/modify/fields.h"
#include "sql/exec/modify/modify.h"
#include "sql/exec/partition/route_int.h"
#include "sql/partition/cache.h"
#include "sql/trigger/fire.h"

/* A partitioned table or a partition that the statement writes to. */
struct target {
	const struct sql_part_node *tree; /* NULL: not loaded yet */
	struct map *leaves;
	bool constraint_bound;
	struct expr *constraint;
};

struct sql_routing {
	struct map *targets;
	struct arena *scratch;
	const struct val *routed; /* a row that is known to fit its partition */
};

static struct target *
target_of(struct sql_exec *x, const struct cl_table *t)
{
	struct target *target;

	if (!x->routing) {
		x->routing = NEW(x->arena, struct sql_routing);
		x->routing->targets = map_new(x->arena);
		x->routing->scratch = arena_new(x->arena, "routing");
	}
	target = map_get(x->routing->targets, MAP_KEY(&t->id));
	if (!target) {
		target = NEW(x->arena, struct target);
		target->leaves = map_new(x->arena);
		map_put(x->routing->targets, MAP_KEY(&t->id), target);
	}
	return target;
}

static struct err *
load_target(struct sql_exec *x, const struct cl_table *t, struct target **out)
{
	*out = target_of(x, t);
	return (*out)->tree
		   ? NULL
		   : sql_part_cached(x->arena, x->env, t, &(*out)->tree);
}

bool
sql_routing_suits(
    const struct sql_exec *x, struct arena *a, const struct cl_catalog *now)
{
	void *target, *leaf;
	struct str key;

	for (size_t i = 0;
	     x->routing && map_next(x->routing->targets, &i, &key, &target);)
		for (size_t k = 0; map_next(
			 ((struct target *)target)->leaves, &k, &key, &leaf);)
			if (!sql_table_is_unchanged(a, x->env->catalog, now,
				((struct sql_leaf *)leaf)->table->id))
				return false;
	return true;
}

void
sql_routing_reload(struct sql_exec *x)
{
	struct str key;
	void *value;

	for (size_t at = 0;
	     x->routing && map_next(x->routing->targets, &at, &key, &value);) {
		struct target *target = value;

		*target = (struct target){.leaves = target->leaves};
	}
}

/* ---- the partition constraint ---- */

static struct ex_ctx
ctx_of(struct sql_exec *x, const struct cl_table *t, const struct val *row)
{
	arena_reset(x->routing->scratch);
	return sql_ctx(x, x->routing->scratch, row, t->n_columns);
}

static struct err *
test_constraint(struct sql_exec *x, const struct cl_table *t,
    const struct val *vals, bool *violated)
{
	struct target *target;
	struct ex_ctx ctx;

	if (!t->partitioning.parent ||
	    (x->routing && x->routing->routed == vals))
		return NULL;
	target = target_of(x, t);
	if (!target->constraint_bound)
		TRY(sql_part_constraint(
		    x->arena, x->env, t, &target->constraint));
	target->constraint_bound = true;
	if (!target->constraint)
		return NULL;
	ctx = ctx_of(x, t, vals);
	return sql_check_test(&ctx, target->constraint, violated);
}

bool
sql_fits_partition(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals)
{
	bool violated = false;

	return test_constraint(x, t, vals, &violated) || !violated;
}

struct err *
sql_check_partition(
    struct sql_exec *x, const struct cl_table *t, const struct val *vals)
{
	bool violated = false;
	struct err *e = test_constraint(x, t, vals, &violated);

	if (e || !violated)
		return e ? err_copy(x->arena, e) : NULL;
	return sql_with_row(x, t, vals,
	    ERR(x->arena, ERRCODE_CHECK_VIOLATION,
		"new row for relation \"%.*s\" violates partition constraint",
		STR_FMT(t->name)));
}

/* ---- partitions ---- */

static struct err *
leaf_of(struct sql_exec *x, const struct cl_table *root, uint32_t id,
    struct sql_leaf **out)
{
	struct map *leaves = target_of(x, root)->leaves;
	struct sql_leaf *l = *out = map_get(leaves, MAP_KEY(&id));
	const struct cl_table *t;

	if (l)
		return NULL;
	t = cl_catalog_table(x->env->catalog, id);
	if (!t)
		return sql_lost_race(x->arena);
	l = *out = NEW(x->arena, struct sql_leaf);
	l->root = root;
	l->table = l->change.table = t;
	l->change.in_domains = true;
	l->at = NEW_N(x->arena, uint32_t, root->n_columns);
	for (uint32_t i = 0; i < root->n_columns; i++) {
		const struct cl_column *c;

		TRY(sql_part_match(x->arena, root, root->columns[i].id, t, &c));
		l->at[i] = c ? (uint32_t)(c - t->columns) : UINT32_MAX;
	}
	if (cl_is_hierarchy(root))
		l->extra = NEW_N(x->arena, uint32_t, t->n_columns);
	for (uint32_t i = 0; l->extra && i < t->n_columns; i++)
		if (sql_is_extra_column(root, &t->columns[i]))
			l->extra[l->n_extra++] = i;
	l->has_triggers = sql_has_triggers(x, t);
	map_put(leaves, MAP_KEY(&id), l);
	if (!l->has_triggers)
		return NULL;
	TRY(sql_triggers_open(x, t, CL_TRIGGER_INSERT, NULL, 0, &l->on_insert));
	return sql_triggers_open(
	    x, t, CL_TRIGGER_DELETE, NULL, 0, &l->on_delete);
}

struct err *
sql_leaf_of_key(struct sql_exec *x, const struct cl_table *root, struct str key,
    struct sql_leaf **out)
{
	uint32_t id = sql_routed_table(key);
	const struct cl_table *read =
	    x->planned ? cl_catalog_table(x->planned, id) : NULL;

	/* The row was read by the definition that the plan has. */
	if (read && !map_get(target_of(x, root)->leaves, MAP_KEY(&id)) &&
	    !sql_table_is_unchanged(x->arena, x->planned, x->env->catalog, id))
		return sql_changed_in_use(x->arena, read);
	return leaf_of(x, root, id, out);
}

struct val *
sql_row_to_leaf(
    struct arena *a, const struct sql_leaf *l, const struct val *row)
{
	struct val *out;

	if (!row)
		return NULL;
	out = NEW_N(a, struct val, l->table->n_columns + 1);
	for (uint32_t i = 0; i < l->table->n_columns; i++)
		out[i] = val_null(l->table->columns[i].type);
	for (uint32_t i = 0; i < l->root->n_columns; i++)
		if (l->at[i] != UINT32_MAX)
			out[l->at[i]] = row[i];
	return out;
}

void
sql_row_from_leaf(
    const struct sql_leaf *l, const struct val *row, struct val *out)
{
	for (uint32_t i = 0; i < l->root->n_columns; i++)
		out[i] = l->at[i] == UINT32_MAX
			     ? val_null(l->root->columns[i].type)
			     : row[l->at[i]];
}

/* Whether the assignment only stands for a generated column of the root, which
 * is an ordinary column in this child. The child's value then stays. */
static bool
is_only_generated_above(const struct sql_leaf *l, const struct sql_set_col *s)
{
	return s->index != UINT32_MAX && s->implied &&
	       l->root->columns[s->index].generated &&
	       !l->table->columns[l->at[s->index]].generated;
}

/* Makes l->change the same UPDATE of the partition. */
static struct err *
prepare_update(
    struct sql_exec *x, const struct sql_change *ch, struct sql_leaf *l)
{
	bool *assigned = l->change.assigned;
	struct sql_set_col *set;
	uint32_t n = 0;

	if (l->update == ch)
		return NULL;
	if (!l->update || l->update->assigned != ch->assigned) {
		assigned = NEW_N(x->arena, bool, l->table->n_columns + 1);
		for (uint32_t i = 0; i < l->root->n_columns; i++)
			if (ch->assigned[i])
				assigned[l->at[i]] = true;
	}
	l->update = ch;
	set = NEW_N(x->arena, struct sql_set_col, ch->n_set + 1);
	for (uint32_t i = 0; i < ch->n_set; i++)
		if (ch->set[i].index != UINT32_MAX &&
		    !is_only_generated_above(l, &ch->set[i])) {
			set[n] = ch->set[i];
			set[n++].index = l->at[ch->set[i].index];
		}
	l->change = (struct sql_change){.kind = SQL_STMT_UPDATE,
	    .table = l->table,
	    .n_set = n,
	    .set = set,
	    .assigned = assigned,
	    .in_domains = !cl_is_hierarchy(l->root),
	    .key_set = cl_table_has_key(l->table)};
	return l->has_triggers ? sql_triggers_open(x, l->table,
				     CL_TRIGGER_UPDATE, set, n, &l->on_update)
			       : NULL;
}

/* ---- routing ---- */

static struct err *
no_partition(struct sql_exec *x, const struct ex_ctx *ctx,
    const struct sql_part_node *node)
{
	const struct sql_part_key *key = &node->key;
	const struct cl_table *t = node->table;
	struct err *e = ERR(x->arena, ERRCODE_CHECK_VIOLATION,
	    "no partition of relation \"%.*s\" found for row",
	    STR_FMT(t->name));
	bool visible = true;
	struct buf names, values;

	e->table = arena_cstr(x->arena, t->name);
	buf_init(&names, x->arena);
	buf_init(&values, x->arena);
	for (uint32_t i = 0; i < key->n; i++) {
		struct val v;

		visible = visible && key->columns[i] &&
			  sql_may_see(x->env, t->id, &key->columns[i], 1);
		buf_printf(&names, key->columns[i] ? "%s%s" : "%s(%s)",
		    i ? ", " : "", sql_part_key_name(x->arena, key, i));
		buf_str(&values, i ? STR(", ") : STR(""));
		if (ex_eval(ctx, key->values[i], &v) || v.null)
			buf_str(&values, STR("null"));
		else
			ex_out_in_message(&values, x->env->ex, v);
	}
	if (!visible && !sql_may_see(x->env, t->id, NULL, 0))
		return e;
	return err_detail(e,
	    "Partition key of the failing row contains (%s) = (%s).",
	    buf_cstr(&names), buf_cstr(&values));
}

static struct err *
route(struct sql_exec *x, const struct cl_table *t, const struct val *row,
    struct sql_leaf **out)
{
	const struct sql_part_node *node;
	struct target *target;
	struct ex_ctx ctx;
	struct err *e;

	TRY(load_target(x, t, &target));
	TRY(sql_check_partition(x, t, row));
	ctx = ctx_of(x, t, row);
	e = sql_part_descend(&ctx, target->tree, &node);
	if (e)
		return err_copy(x->arena, e);
	if (node->key.strategy)
		return no_partition(x, &ctx, node);
	return leaf_of(x, t, node->table->id, out);
}

/* Computes the generated columns of a row of l->root as l defines them.
 * `stays`: it is an updated row of l. */
static struct err *
generate(struct sql_exec *x, const struct sql_leaf *l, struct arena *a,
    struct val *row, bool stays)
{
	struct val *own = sql_row_to_leaf(a, l, row);

	TRY(sql_compute_generated(
	    x, l->table, stays ? l->change.assigned : NULL, a, own));
	sql_row_from_leaf(l, own, row);
	return NULL;
}

/* The policies are those of the table that the statement names. */
static struct err *
check_policies(struct sql_exec *x, const struct sql_change *ch,
    const struct sql_leaf *l, struct arena *a, struct sql_edit *e,
    enum sql_checked_row which, bool stays)
{
	if (!ch->row_checks)
		return NULL;
	TRY(generate(x, l, a, e->next, stays));
	return sql_check_policies(x, ch, which, a, e->next);
}

/* Checks e->next as a row of l. `stays`: the row is there already. */
static struct err *
check_row(struct sql_exec *x, struct sql_leaf *l, struct arena *a,
    struct sql_edit *e, bool stays)
{
	struct sql_edit own = {.next = sql_row_to_leaf(a, l, e->next)};
	struct err *failure;

	x->routing->routed = own.next;
	if (stays) {
		own.key = sql_routed_rest(e->key);
		own.old = sql_row_to_leaf(a, l, e->old);
		failure = sql_check_update(x, &l->change, &l->indexes, a, &own);
	} else {
		failure = sql_check_insert(x, &l->change, &l->indexes, a, &own);
	}
	x->routing->routed = NULL;
	TRY(failure);
	sql_row_from_leaf(l, own.next, e->next);
	e->next_key = sql_routed_key(a, l->table, own.next_key);
	return NULL;
}

/* Precedes a row that is new to the partition. */
static struct err *
admit(struct sql_exec *x, struct sql_leaf *l)
{
	if (!l->admitted && x->env->may_route)
		TRY(x->env->may_route(x->env, x->arena, l->root, l->table));
	l->admitted = true;
	return NULL;
}

/* Only a detach refuses a row that moves. Unlike an insert, it may enter a
 * partition that was attached while the statement waited. */
static struct err *
admit_moved(struct sql_exec *x, struct sql_leaf *l)
{
	const struct cl_catalog *c = x->env->catalog;

	for (const struct cl_table *t = l->table; t && t->id != l->root->id;
	     t = sql_part_parent(c, t))
		if (sql_part_is_leaving(x->arena, c, t))
			return admit(x, l);
	return NULL;
}

struct err *
sql_route_insert(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e)
{
	struct sql_leaf *l;

	TRY(sql_fit_row(x, ch->table, a, NULL, e->next));
	TRY(sql_check_domains(x, ch, NULL, e->next));
	TRY(route(x, ch->table, e->next, &l));
	TRY(admit(x, l));
	TRY(check_policies(x, ch, l, a, e, SQL_CHECK_INSERTED, false));
	TRY(check_row(x, l, a, e, false));
	e->key = e->next_key;
	return ch->conflict == SQL_DO_ERROR
		   ? sql_check_options(x, ch, a, e->next)
		   : NULL;
}

static struct err *
upsert_moves(struct arena *a)
{
	return err_detail(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			      "invalid ON UPDATE specification"),
	    "The result tuple would appear in a different partition than the "
	    "original tuple.");
}

/* Finds the partition of e->next, which an UPDATE has made of a row of `from`.
 */
static struct err *
route_again(struct sql_exec *x, struct sql_leaf *from, const struct sql_edit *e,
    struct sql_leaf **to)
{
	struct err *failure = route(x, from->root, e->next, to);

	if (e->upsert &&
	    (failure ? err_is(failure, ERRCODE_CHECK_VIOLATION) : *to != from))
		return upsert_moves(x->arena);
	return failure || *to == from ? failure : admit_moved(x, *to);
}

/* A row that is changed through an inheritance parent stays in its table. */
static struct err *
update_member(struct sql_exec *x, const struct sql_change *ch,
    struct sql_leaf *l, struct arena *a, struct sql_edit *e)
{
	struct sql_edit *own = e->member;

	if (ch->row_checks) {
		TRY(sql_compute_generated(
		    x, l->table, l->change.assigned, a, own->next));
		sql_row_from_leaf(l, own->next, e->next);
		TRY(sql_check_policies(x, ch, SQL_CHECK_UPDATED, a, e->next));
	}
	TRY(sql_check_update(x, &l->change, &l->indexes, a, own));
	sql_row_from_leaf(l, own->next, e->next);
	e->next_key = sql_routed_key(a, l->table, own->next_key);
	return sql_check_options(x, ch, a, e->next);
}

struct err *
sql_route_update(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e)
{
	struct sql_leaf *from, *to;

	TRY(sql_leaf_of_key(x, ch->table, e->key, &from));
	TRY(prepare_update(x, ch, from));
	if (e->member)
		return update_member(x, ch, from, a, e);
	TRY(sql_fit_row(x, ch->table, a, e->old, e->next));
	TRY(sql_check_domains(x, ch, e->old, e->next));
	TRY(route_again(x, from, e, &to));
	TRY(check_policies(x, ch, to, a, e, SQL_CHECK_UPDATED, to == from));
	TRY(check_row(x, to, a, e, to == from));
	return sql_check_options(x, ch, a, e->next);
}

/* ---- BEFORE ROW triggers ---- */

static struct err *
fire(const struct sql_leaf *l, struct sql_triggers *ts, struct arena *a,
    const struct sql_edit *existing, struct val *next, bool *keep)
{
	struct sql_edit own = {0};

	if (!*keep || !sql_fires_before_row(ts))
		return NULL;
	if (existing)
		own = (struct sql_edit){.key = sql_routed_rest(existing->key),
		    .xmin = existing->xmin,
		    .revision = existing->revision,
		    .old = sql_row_to_leaf(a, l, existing->old)};
	own.next = sql_row_to_leaf(a, l, next);
	TRY(sql_fire_before_row(ts, a, &own, keep));
	if (*keep && next)
		sql_row_from_leaf(l, own.next, next);
	return NULL;
}

/* A trigger may not send the row to another partition. */
static struct err *
fire_insert(struct sql_exec *x, const struct sql_leaf *l, struct arena *a,
    struct val *row, bool *keep)
{
	const struct cl_trigger *g;
	struct err *e;
	size_t at = 0;

	TRY(fire(l, l->on_insert, a, NULL, row, keep));
	if (!*keep || !sql_fires_before_row(l->on_insert))
		return NULL;
	e = sql_check_partition(x, l->table, sql_row_to_leaf(a, l, row));
	while (
	    e && err_is(e, ERRCODE_CHECK_VIOLATION) &&
	    (g = cl_trigger_each(x->env->catalog, cl_table_oid(l->table), &at)))
		if (g->inherited_from && g->type & CL_TRIGGER_BEFORE)
			return ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "moving row to another partition during a BEFORE "
			    "FOR EACH ROW trigger is not supported");
	return e;
}

/* A row that moves is deleted from one partition and inserted into another. It
 * arrives with the generated columns that it would have had if it had stayed.
 */
static struct err *
fire_move(struct sql_exec *x, struct sql_leaf *from, struct arena *a,
    struct sql_edit *e, bool *keep)
{
	struct sql_leaf *to;
	bool arrives = true;

	TRY(route_again(x, from, e, &to));
	if (to == from)
		return NULL;
	TRY(fire(from, from->on_delete, a, e, NULL, keep));
	if (!*keep)
		return NULL;
	if (!e->cascaded && sql_fires_before_row(to->on_insert))
		TRY(generate(x, from, a, e->next, true));
	TRY(fire_insert(x, to, a, e->next, &arrives));
	if (!arrives)
		e->next = NULL;
	return NULL;
}

struct err *
sql_route_cascade(struct sql_exec *x, const struct cl_table *root,
    const struct cl_table *partition, struct arena *a, struct sql_edit *e,
    bool *keep)
{
	const struct sql_edit own = *e;
	struct sql_leaf *from, *to;

	TRY(leaf_of(x, root, partition->id, &from));
	e->cascaded = true;
	e->key = e->next_key = sql_routed_key(a, partition, own.key);
	e->old = NEW_N(a, struct val, root->n_columns + 1);
	e->next = NEW_N(a, struct val, root->n_columns + 1);
	sql_row_from_leaf(from, own.old, e->old);
	sql_row_from_leaf(from, own.next, e->next);
	TRY(fire_move(x, from, a, e, keep));
	if (!*keep || !e->next)
		return NULL;
	TRY(sql_check_domains(
	    x, &(struct sql_change){.table = root}, e->old, e->next));
	TRY(route(x, root, e->next, &to));
	return check_row(x, to, a, e, false);
}

/* Makes e->member, which has all columns of the row's own table, and fires that
 * table's triggers on it. */
static struct err *
fire_member(struct sql_exec *x, const struct sql_change *ch, struct arena *a,
    struct sql_edit *e, bool *keep)
{
	struct sql_edit *own = e->member = NEW(a, struct sql_edit);
	struct sql_leaf *l;

	TRY(sql_leaf_of_key(x, ch->table, e->key, &l));
	ASSERT(e->extra || !l->n_extra);
	own->key = sql_routed_rest(e->key);
	own->xmin = e->xmin;
	own->revision = e->revision;
	own->old = sql_row_to_leaf(a, l, e->old);
	own->next = sql_row_to_leaf(a, l, e->next);
	for (uint32_t i = 0; i < l->n_extra; i++) {
		own->old[l->extra[i]] = e->extra[i];
		if (own->next)
			own->next[l->extra[i]] = e->extra[i];
	}
	if (own->next)
		TRY(prepare_update(x, ch, l));
	return sql_fire_before_row(
	    own->next ? l->on_update : l->on_delete, a, own, keep);
}

bool
sql_route_has_extra(
    struct sql_exec *x, const struct cl_table *t, struct str key)
{
	struct sql_leaf *l;

	return sql_leaf_of_key(x, t, key, &l) || l->n_extra;
}

struct err *
sql_route_has_before_triggers(
    struct sql_exec *x, const struct cl_table *t, bool *out)
{
	struct target *target;

	TRY(load_target(x, t, &target));
	*out = target->tree->has_before_triggers;
	return NULL;
}

struct err *
sql_route_fires_before_row(struct sql_exec *x, const struct sql_change *ch,
    struct str key, bool deletes, bool *out)
{
	struct sql_leaf *l;

	TRY(sql_leaf_of_key(x, ch->table, key, &l));
	if (!deletes)
		TRY(prepare_update(x, ch, l));
	*out = sql_fires_before_row(deletes ? l->on_delete : l->on_update);
	return NULL;
}

struct err *
sql_route_triggers(struct sql_exec *x, const struct sql_change *ch,
    struct arena *a, struct sql_edit *e, bool *keep)
{
	struct target *target;
	struct sql_leaf *l;

	if (!ch->table->partitioning.strategy || !*keep)
		return NULL;
	if (e->old && cl_is_hierarchy(ch->table))
		return fire_member(x, ch, a, e, keep);
	TRY(load_target(x, ch->table, &target));
	if (!target->tree->has_before_triggers)
		return NULL;
	if (!e->old) {
		TRY(route(x, ch->table, e->next, &l));
		return fire_insert(x, l, a, e->next, keep);
	}
	TRY(sql_leaf_of_key(x, ch->table, e->key, &l));
	if (!e->next)
		return fire(l, l->on_delete, a, e, NULL, keep);
	TRY(prepare_update(x, ch, l));
	TRY(fire(l, l->on_update, a, e, e->next, keep));
	return *keep ? fire_move(x, l, a, e, keep) : NULL;
}
