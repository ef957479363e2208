/* The primary key and distribute_by of a rewritten table. */
#include "cluster/oid.h"
#include "cluster/temporal.h"
#include "expr/text/collation.h"
#include "gateway/commands/index/ddl_index.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/table/rewrite_int.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/depend.h"
#include "sql/bind/equality.h"
#include "sql/bind/system.h"
#include "sql/bind/user_type.h"
#include "sql/bind/virtual_column.h"

struct keying {
	struct gw_change *ch;
	struct gw_rewrite *r;
	struct cl_table *t;
	struct cl_column *columns;
};

/* The objects that depend on a primary key that is being dropped. */
struct key_users {
	struct gw_change *ch;
	const struct sql_env *env;
	const struct cl_table *t;
	struct str key; /* its name */
	bool cascade;
	struct buf dependents; /* one a line */
	uint32_t n_dependents;
};

static struct cl_column *
column_of(const struct keying *k, uint32_t id)
{
	return &k->columns[cl_table_column_id(k->t, id) - k->columns];
}

/* CLUSTER ON and REPLICA IDENTITY name an index by its OID. */
static void
replace_index_oid(struct cl_table *t, uint32_t old, uint32_t oid)
{
	if (t->cluster_index == old)
		t->cluster_index = oid;
	if (t->replica_index == old)
		t->replica_index = oid;
}

/* ---- the hidden key ---- */

static void
remove_hidden_key(struct keying *k)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < k->t->n_columns; i++)
		if (!cl_table_in_key(k->t, k->columns[i].id))
			k->columns[n++] = k->columns[i];
	k->t->n_columns = n;
}

/* It takes the ids of an earlier hidden key, so that repeated changes of the
 * key do not use up column ids. */
static void
add_hidden_key(struct keying *k)
{
	struct cl_table *t = k->t;
	uint32_t *key = NEW_N(k->ch->own, uint32_t, 2);
	uint32_t at = 0, id = 1;

	while (at < t->n_columns && k->columns[at].id < id + 2)
		id = k->columns[at++].id + 1;
	memmove(k->columns + at + 2, k->columns + at,
	    (t->n_columns - at) * sizeof *k->columns);
	for (uint32_t i = 0; i < 2; i++) {
		k->columns[at + i] = gw_hidden_columns[i];
		k->columns[at + i].id = key[i] = id + i;
	}
	t->n_columns += 2;
	if (t->next_column < id + 2)
		t->next_column = id + 2;
	t->pkey = key;
	t->n_pkey = 2;
}

/* ---- dropping the key ---- */

static const char *
describe(const struct key_users *k, enum cl_kind kind, uint32_t id)
{
	const struct cl_catalog *c = k->ch->catalog;

	return sql_object_name(k->ch->own, c, k->env, cl_find(c, kind, id));
}

static struct err *
key_in_use(const struct key_users *k, const char *dependents)
{
	struct err *e = ERR(k->ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
	    "cannot drop constraint %.*s on table %s because other objects "
	    "depend on it",
	    STR_FMT(k->key), describe(k, CL_TABLE, k->t->id));

	return err_hint(err_detail(e, "%s", dependents),
	    "Use DROP ... CASCADE to drop the dependent objects too.");
}

static struct err *
cascade_notice(struct arena *a, uint32_t n, const char *dependents)
{
	const char *state = ERRCODE_SUCCESSFUL_COMPLETION;
	struct err *e =
	    n == 1 ? ERR(a, state, "%s", dependents)
		   : err_detail(
			 ERR(a, state, "drop cascades to %u other objects", n),
			 "%s", dependents);

	e->severity = ERR_NOTICE;
	return e;
}

static void
add_dependent(struct key_users *k, const char *dependent, const char *needed)
{
	buf_str(&k->dependents, k->n_dependents++ ? STR("\n") : STR(""));
	if (k->cascade)
		buf_printf(&k->dependents, "drop cascades to %s", dependent);
	else
		buf_printf(
		    &k->dependents, "%s depends on %s", dependent, needed);
}

static bool
groups_by_key(const struct key_users *k, const struct cl_object *o)
{
	struct sql_env env = *k->env;
	uint32_t *tables = NULL;

	env.role = 0;
	env.catalog = k->ch->catalog;
	for (uint32_t n = gw_grouping_keys(k->ch->own, &env, o, &tables); n--;)
		if (tables[n] == k->t->id)
			return true;
	return false;
}

static struct err *
drop_views(struct key_users *k, enum cl_kind kind)
{
	struct gw_change *ch = k->ch;
	const struct cl_object *o,
	    *t = cl_find(ch->catalog, CL_TABLE, k->t->id);
	struct gw_drop drop = {.kind = kind, .cascade = true};
	uint32_t *ids = NULL, cap = 0;

	for (size_t at = 0; (o = cl_next_dependent(ch->catalog, t, &at));) {
		if (o->kind != kind || !cl_ddl_find(ch->ddl, kind, o->id) ||
		    !groups_by_key(k, o))
			continue;
		add_dependent(k,
		    arena_printf(ch->own, "%sview %s",
			kind == CL_VIEW ? "" : "materialized ",
			describe(k, kind, o->id)),
		    arena_printf(ch->own, "constraint %.*s on table %s",
			STR_FMT(k->key), describe(k, CL_TABLE, k->t->id)));
		drop.ids = ids =
		    arena_more(ch->own, ids, drop.n, &cap, sizeof *ids);
		ids[drop.n++] = o->id;
	}
	return drop.n ? gw_drop_objects(ch, &drop) : NULL;
}

static void
drop_foreign_keys(struct key_users *k)
{
	struct arena *a = k->ch->own;
	const struct cl_foreign *f;
	size_t at = 0;

	while ((f = cl_foreign_to(k->ch->catalog, k->t->id, &at))) {
		if (f->key)
			continue;
		add_dependent(k,
		    arena_printf(a, "constraint %.*s on table %s",
			STR_FMT(f->name), describe(k, CL_TABLE, f->table)),
		    arena_printf(a, "index %.*s", STR_FMT(k->key)));
		gw_foreign_drop(k->ch, f->id);
	}
}

/* The notice lives in `a`. */
static struct err *
drop_all_views(struct key_users *k, struct arena *a, struct err **notice)
{
	TRY(drop_views(k, CL_VIEW));
	TRY(drop_views(k, CL_TABLE));
	if (!k->n_dependents)
		return NULL;
	if (!k->cascade)
		return key_in_use(k, buf_cstr(&k->dependents));
	*notice = cascade_notice(a, k->n_dependents, buf_cstr(&k->dependents));
	gw_change_see(k->ch);
	return NULL;
}

struct err *
gw_drop_grouping_views(struct gw_change *ch, const struct cl_table *t,
    const struct gw_drop_unique *d, struct err **notice)
{
	struct key_users k = {ch, d->env, t, d->name, .cascade = d->cascade};

	buf_init(&k.dependents, ch->own);
	return drop_all_views(&k, ch->arena, notice);
}

static struct err *
drop_key(struct keying *k)
{
	struct gw_rewrite *r = k->r;
	struct cl_table *t = k->t;
	struct key_users users = {
	    k->ch, r->env, t, t->pkey_name, .cascade = r->cascade};

	t->pkey_comment = t->pkey_index_comment = t->pkey_options = STR_NONE;
	t->n_pkey_include = 0;
	replace_index_oid(t, sql_pkey_oid(cl_table_oid(t)), 0);
	add_hidden_key(k);
	r->key_name = STR_NONE;
	r->cascaded = NULL;
	buf_init(&users.dependents, k->ch->own);
	drop_foreign_keys(&users);
	return drop_all_views(&users, r->arena, &r->cascaded);
}

/* ---- adding a key ---- */

/* The names of the dropped key and of the index that becomes the key are free.
 */
static struct err *
choose_name(struct keying *k, const struct cl_index *index)
{
	struct gw_change *ch = k->ch;
	struct str freed = k->r->drops_key ? k->t->pkey_name : STR_NONE;
	struct str name = k->r->key.name;

	if (!name.len && index)
		name = index->name;
	if (!name.len && str_eq(freed, gw_object_name(ch->own, k->t->name,
					   STR_NONE, "pkey")))
		name = freed;
	if (!name.len)
		name = gw_constraint_name(ch, k->t, STR_NONE, "pkey");
	k->r->key_name = arena_str(k->r->arena, name);
	if (str_eq(name, freed) || (index && str_eq(name, index->name)))
		return NULL;
	return gw_key_name_free(ch, k->t, name);
}

static struct err *
named_column(const struct keying *k, struct str name, uint32_t *id)
{
	const struct cl_column *c = cl_table_column(k->t, name);

	if (!c)
		return ERR(k->ch->arena, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%.*s\" of relation \"%.*s\" does not exist",
		    STR_FMT(name), STR_FMT(k->t->name));
	*id = c->id;
	return NULL;
}

static struct err *
add_key(struct keying *k)
{
	const struct gw_rewrite *r = k->r;
	const struct cl_index *index =
	    cl_catalog_index(k->ch->catalog, r->key_index);
	uint32_t n = index ? index->n_columns : r->key.n_columns;
	uint32_t *key = NEW_N(k->ch->own, uint32_t, n + 1);
	struct cl_table *t = k->t;
	struct cl_primary old;

	if (r->key_index && (!index || index->constraint))
		return ERR(k->ch->arena, ERRCODE_UNDEFINED_OBJECT,
		    "the index was dropped while the statement ran");
	for (uint32_t i = 0; i < n; i++) {
		if (index)
			key[i] = index->columns[i].column;
		else
			TRY(named_column(k, r->key.columns[i], &key[i]));
		TRY(sql_refuse_virtual(
		    k->ch->arena, column_of(k, key[i]), "primary keys"));
		column_of(k, key[i])->flags |= CL_COL_NOT_NULL;
	}
	if (r->keys_added > 1 || cl_table_primary(k->ch->catalog, t, &old) ||
	    cl_temporal_primary(k->ch->catalog, t))
		return gw_second_key(k->ch->arena, t);
	TRY(choose_name(k, index));
	remove_hidden_key(k);
	t->pkey = key;
	t->n_pkey = n;
	TRY(gw_pkey_clauses(k->ch, &r->key.clauses, t));
	if (index) {
		replace_index_oid(
		    t, cl_index_oid(index), sql_pkey_oid(cl_table_oid(t)));
		t->pkey_include = index->include;
		t->n_pkey_include = index->n_include;
		t->pkey_options = index->options;
		t->pkey_index_comment =
		    cl_find(k->ch->catalog, CL_INDEX, index->id)->comment;
	}
	return NULL;
}

/* ---- distribute_by ----
 * While the key changes, and while there is none, a flag marks the columns. */

static struct err *
not_a_prefix(const struct keying *k)
{
	return err_hint(
	    ERR(k->ch->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		"distribute_by must be a leading prefix of the primary key"),
	    k->r->distributes
		? "List the first columns of the primary key, in the same "
		  "order."
		: "Begin the key with the columns of distribute_by, or use "
		  "ALTER TABLE ... RESET (distribute_by).");
}

static struct err *
flag_requested(struct keying *k)
{
	const struct gw_rewrite *r = k->r;

	for (uint32_t i = 0; i < k->t->n_columns; i++)
		k->columns[i].flags &= ~CL_COL_DISTRIBUTES;
	for (uint32_t i = 0; i < r->n_distribute; i++) {
		uint32_t id = 0;

		TRY(named_column(k, r->distribute[i], &id));
		if (cl_table_has_key(k->t) &&
		    (i >= k->t->n_pkey || k->t->pkey[i] != id))
			return not_a_prefix(k);
		column_of(k, id)->flags |= CL_COL_DISTRIBUTES;
	}
	return NULL;
}

static struct err *
distribute_by_flags(struct keying *k)
{
	struct cl_table *t = k->t;
	uint32_t n = 0;

	while (n < t->n_pkey &&
	       column_of(k, t->pkey[n])->flags & CL_COL_DISTRIBUTES)
		column_of(k, t->pkey[n++])->flags &= ~CL_COL_DISTRIBUTES;
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (k->columns[i].flags & CL_COL_DISTRIBUTES &&
		    !(k->columns[i].flags & CL_COL_DROPPED))
			return not_a_prefix(k);
	t->n_distribute = n == t->n_pkey ? 0 : n;
	return NULL;
}

/* ---- all of it ---- */

static struct err *
check_deterministic(struct gw_change *ch, const struct cl_column *c)
{
	if (ex_collation_is_deterministic(c->collation))
		return sql_check_key_fields(ch->arena, ch->catalog, c->type);
	return err_hint(ERR(ch->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "cannot give a nondeterministic collation to a "
			    "primary key column"),
	    "Drop the primary key, change the column, and add the key in a "
	    "separate statement.");
}

struct err *
gw_rewrite_key(struct gw_change *ch, struct gw_rewrite *r, struct cl_table *t,
    struct cl_column *columns)
{
	struct keying k = {.ch = ch, .r = r, .t = t, .columns = columns};

	r->key_name = arena_str(r->arena, t->pkey_name);
	for (uint32_t i = 0; i < t->n_distribute; i++)
		column_of(&k, t->pkey[i])->flags |= CL_COL_DISTRIBUTES;
	t->n_distribute = 0;
	if (r->drops_key)
		TRY(drop_key(&k));
	if (r->keys_added)
		TRY(add_key(&k));
	if (r->distributes)
		TRY(flag_requested(&k));
	if (!cl_table_has_key(t))
		return NULL;
	for (uint32_t i = 0; !t->open && i < t->n_pkey; i++)
		TRY(sql_check_ordered(
		    ch->arena, column_of(&k, t->pkey[i])->type));
	for (uint32_t i = 0; i < t->n_pkey; i++)
		TRY(check_deterministic(ch, column_of(&k, t->pkey[i])));
	return distribute_by_flags(&k);
}
