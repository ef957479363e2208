/* ALTER TABLE, and ALTER ... RENAME of what has a name.  A sub-command is an
 * entry of a table here, and what it does to the catalog a gw_alter_op. */
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "expr/text/collation.h"
#include "gateway/commands/access/policy.h"
#include "gateway/commands/index/index_create.h"
#include "gateway/commands/index/open_columns.h"
#include "gateway/commands/inherit/inherit.h"
#include "gateway/commands/partition/partition.h"
#include "gateway/commands/routine/trigger.h"
#include "gateway/commands/table/alter_not_null.h"
#include "gateway/commands/table/ddl_alter.h"
#include "gateway/commands/table/ddl_enforce.h"
#include "gateway/commands/table/series_options.h"
#include "gateway/commands/target.h"
#include "gateway/commands/view/matview.h"
#include "gateway/commands/view/rule.h"
#include "gateway/commands/view/view_alter.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/pending.h"
#include "gateway/schema/placing.h"
#include "gateway/schema/rebind.h"
#include "gateway/schema/validation.h"
#include "gateway/system/dump.h"
#include "gateway/task/stored.h"
#include "gateway/worker/access.h"
#include "sql/ast/columns.h"
#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/new_refusal.h"

static void
add(struct gw_alter_run *x, const struct gw_alter_op *op, void *arg)
{
	x->list = arena_more(x->a, x->list, x->n, &x->cap, sizeof *x->list);
	x->list[x->n++] = (struct gw_alteration){op, arg};
}

static struct err *
unsupported(struct gw_alter_run *x, const char *what, int position)
{
	return err_at(ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "ALTER TABLE ... %s is not supported yet", what),
	    position);
}

/* ---- constraints ---- */

/* Whether the statement may use what needs CL_FEATURE_OPTIONAL_FIELDS. */
static bool
has_query_level(const struct gw_alter_run *x)
{
	return cl_has_level(x->p->env.catalog, CL_FEATURE_OPTIONAL_FIELDS);
}

static bool
is_deterministic(const struct gw_alter_run *x, const struct sql_constraint *key)
{
	const struct cl_object *o = cl_find_name(
	    x->p->env.catalog, CL_INDEX, x->t->schema, str_c(key->using_index));

	for (uint32_t i = 0; o && i < o->u.index.n_columns; i++)
		if (o->u.index.columns[i].locale.len)
			return false;
	for (uint32_t i = 0; i < key->n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(x->t, str_c(key->columns[i]));

		if (c && !ex_collation_is_deterministic(c->collation))
			return false;
	}
	return true;
}

/* Whether the sub-command adds the key by which the rows will be stored. Below
 * CL_FEATURE_OPTIONAL_FIELDS, or if it is deferrable or has a nondeterministic
 * collation, a primary key is a unique index. */
static bool
adds_row_key(const struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	return cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
	       cmd->constraint->kind == SQL_CON_PRIMARY_KEY &&
	       !cmd->constraint->deferrable && has_query_level(x) &&
	       is_deterministic(x, cmd->constraint);
}

static bool
is_row_key(const struct gw_alter_run *x, const char *name)
{
	return cl_table_has_key(x->t) &&
	       (str_eq(x->t->pkey_name, str_c(name)) ||
		   str_eq(x->t->pkey_alias, str_c(name)));
}

/* The constraint's index; NULL: there is none of that name. */
static const struct cl_index *
find_unique(const struct gw_alter_run *x, const char *name)
{
	const struct cl_index *i;
	size_t at = 0;

	while ((i = cl_index_each(x->p->env.catalog, x->t->id, &at)))
		if (i->constraint && str_eq(i->name, str_c(name)))
			return i;
	return NULL;
}

static bool
sorts_by_default(const struct cl_table *t, const struct cl_index_column *c)
{
	uint32_t own = cl_table_column_id(t, c->column)->collation;

	if (c->default_collation && !ex_collation_is_deterministic(own))
		return false;
	return !c->desc && !c->nulls_first && !c->opclass.len &&
	       (!c->collation || c->collation == own);
}

/* Why it cannot stand behind a constraint; NULL: it can. */
static const char *
why_unfit(struct arena *a, const struct cl_table *t, const struct cl_index *i)
{
	if (!i->unique)
		return arena_printf(
		    a, "\"%.*s\" is not a unique index", STR_FMT(i->name));
	for (uint32_t k = 0; k < i->n_columns; k++)
		if (!i->columns[k].column)
			return arena_printf(a,
			    "index \"%.*s\" contains expressions",
			    STR_FMT(i->name));
	if (i->where.len)
		return arena_printf(
		    a, "\"%.*s\" is a partial index", STR_FMT(i->name));
	for (uint32_t k = 0; k < i->n_columns; k++)
		if (!sorts_by_default(t, &i->columns[k]))
			return arena_printf(a,
			    "index \"%.*s\" column number %u does not have "
			    "default sorting behavior",
			    STR_FMT(i->name), k + 1);
	return NULL;
}

static struct err *
has_constraint(struct arena *a, struct str index)
{
	return ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
	    "index \"%.*s\" is already associated with a constraint",
	    STR_FMT(index));
}

/* The index of a primary key has a name, but is no catalog object. */
static struct err *
no_index(struct gw_alter_run *x, struct str name)
{
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each_with_inner_name(
				 x->p->env.catalog, x->t->schema, name, &at));)
		if (o->kind == CL_TABLE && o->u.table.schema == x->t->schema &&
		    cl_table_has_key(&o->u.table) &&
		    str_eq(o->u.table.pkey_name, name))
			return has_constraint(x->a, name);
	return ERR(x->a, ERRCODE_UNDEFINED_OBJECT,
	    "index \"%.*s\" does not exist", STR_FMT(name));
}

static struct err *
check_usable(struct gw_alter_run *x, const struct cl_index *i)
{
	const char *state = ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE;
	const char *why = why_unfit(x->a, x->t, i);

	if (i->constraint)
		return has_constraint(x->a, i->name);
	if (i->table != x->t->id)
		return ERR(x->a, state,
		    "index \"%.*s\" does not belong to table \"%.*s\"",
		    STR_FMT(i->name), STR_FMT(x->t->name));
	if (i->state != CL_INDEX_PUBLIC)
		return ERR(x->a, state, "index \"%.*s\" is not valid",
		    STR_FMT(i->name));
	/* The dump of such a constraint would not restore. */
	for (uint32_t k = 0; !why && k < i->n_columns; k++)
		for (uint32_t j = 0; j < k; j++)
			if (i->columns[j].column == i->columns[k].column &&
			    !sql_written_for(x->a, &x->p->env, SQL_RELEASE_10))
				return sql_hint_release_10(
				    ERR(x->a, ERRCODE_DUPLICATE_COLUMN,
					"index \"%.*s\" has a column twice",
					STR_FMT(i->name)));
	return why ? err_detail(ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE, "%s", why),
			 "Cannot create a primary key or unique constraint "
			 "using such an index.")
		   : NULL;
}

/* An index does not tell whether there are NULLs. */
static struct err *
check_not_null(struct gw_alter_run *x, const struct cl_index *i)
{
	for (uint32_t k = 0; k < i->n_columns; k++) {
		const struct cl_column *c =
		    cl_table_column_id(x->t, i->columns[k].column);

		if (!(c->flags & CL_COL_NOT_NULL))
			return err_hint(
			    ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"ADD PRIMARY KEY USING INDEX of columns that "
				"may be null is not supported yet"),
			    "Use ADD PRIMARY KEY (columns), which builds its "
			    "own index.");
	}
	return NULL;
}

static struct err *
use_index(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct cl_object *o = cl_find_name(
	    x->p->env.catalog, CL_INDEX, x->t->schema, str_c(c->using_index));
	struct gw_use_index *use = NEW(x->a, struct gw_use_index);
	struct err *e;

	TRY(gw_check_key(x->a, c));
	e = o ? check_usable(x, &o->u.index)
	      : no_index(x, str_c(c->using_index));
	use->primary = c->kind == SQL_CON_PRIMARY_KEY;
	if (!e && use->primary && !adds_row_key(x, cmd)) {
		struct cl_primary old;

		e = check_not_null(x, &o->u.index);
		/* Either is an error; this one is PostgreSQL's, too. */
		if (e && cl_table_primary(x->p->env.catalog, x->t, &old))
			return gw_second_key(x->a, x->t);
	}
	if (e)
		return err_at(e, c->position);
	use->index = o->id;
	use->deferrable = c->deferrable;
	use->initially_deferred = c->deferred;
	use->name = c->name ? str_c(c->name) : o->u.index.name;
	if (!str_eq(use->name, o->u.index.name))
		gw_util_notice(x->p, ERRCODE_SUCCESSFUL_COMPLETION,
		    "ALTER TABLE / ADD CONSTRAINT USING INDEX will rename "
		    "index \"%s\" to \"%s\"",
		    c->using_index, c->name);
	if (adds_row_key(x, cmd))
		gw_rewrite_add_key(x->rewrite,
		    arena_dup(x->a,
			&(struct gw_unique_def){
			    .name = use->name, .primary = true},
			sizeof(struct gw_unique_def)),
		    o->id);
	else
		add(x, &gw_alter_use_index, use);
	return NULL;
}

/* A dump creates some tables with their key, and later adds that
 * key again for PostgreSQL. */
static bool
repeats_open_key(const struct gw_alter_run *x, const struct sql_constraint *c)
{
	const struct cl_table *t = x->t;
	bool same = gw_dump_creates_key(t) && x->n_cmds == 1 && c->name &&
		    is_row_key(x, c->name) && c->n_columns == t->n_pkey;

	for (uint32_t i = 0; same && i < t->n_pkey; i++)
		same = str_eq(cl_table_column_id(t, t->pkey[i])->name,
		    str_c(c->columns[i]));
	return same;
}

static struct err *
add_unique(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct gw_add_unique *u = NEW(x->a, struct gw_add_unique);

	if (adds_row_key(x, cmd) && repeats_open_key(x, cmd->constraint))
		return NULL;
	TRY(sql_series_refuse(x->a, x->t,
	    cmd->constraint->kind == SQL_CON_UNIQUE ? "UNIQUE"
						    : "ADD PRIMARY KEY"));
	if (adds_row_key(x, cmd))
		TRY(gw_alter_rewrite(x));
	if (cmd->constraint->using_index)
		return use_index(x, cmd);
	TRY(gw_unique_read(x->a, cmd->constraint, NULL, &u->def));
	if (adds_row_key(x, cmd)) {
		gw_rewrite_add_key(x->rewrite, &u->def, 0);
		return NULL;
	}
	for (uint32_t i = 0; i < u->def.n_columns; i++) {
		const struct cl_column *c =
		    cl_table_column(x->t, u->def.columns[i]);

		/* One that is missing is told when the index is made. */
		if (c && !x->t->open)
			TRY(sql_check_ordered(x->a, c->type));
	}
	add(x, &gw_alter_add_unique, u);
	return NULL;
}

static const struct cl_object *
find_foreign(const struct gw_alter_run *x, const char *name)
{
	return cl_find_name(
	    x->p->env.catalog, CL_FOREIGN, x->t->id, str_c(name));
}

static struct err *
add_foreign(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct gw_add_foreign *f = NEW(x->a, struct gw_add_foreign);

	TRY(gw_foreign_read(x->p, cmd->constraint, NULL, NULL, &f->def));
	f->env = &x->p->env;
	add(x, &gw_alter_add_foreign, f);
	return NULL;
}

static bool
refers_to(const struct gw_foreign_def *f, const struct gw_unique_def *key)
{
	uint32_t same = 0;

	if (!f->n_refs)
		return key->primary;
	for (uint32_t i = 0; i < f->n_refs; i++)
		for (uint32_t k = 0; k < key->n_columns; k++)
			same += str_eq(f->refs[i], key->columns[k]);
	return same == f->n_refs && same == key->n_columns;
}

/* A foreign key may refer to a key that the statement adds, wherever that is
 * written. */
static void
find_added_key(const struct gw_alter_run *x, struct gw_alteration *foreign)
{
	struct gw_add_foreign *f = foreign->arg;

	for (uint32_t i = 0; f->def.parent == x->t->id && i < x->n; i++) {
		const struct gw_add_unique *u = x->list[i].arg;

		if (x->list[i].op != &gw_alter_add_unique ||
		    !refers_to(&f->def, &u->def))
			continue;
		if (!f->def.n_refs) {
			f->def.refs = u->def.columns;
			f->def.n_refs = u->def.n_columns;
		}
		foreign->op = &gw_alter_add_foreign_late;
		return;
	}
}

static struct err *
add_check(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	struct gw_alter_check *check = NEW(x->a, struct gw_alter_check);

	if (x->t->open)
		return unsupported(x, "ADD CHECK on an open (schemaless) table",
		    cmd->position);
	*check = (struct gw_alter_check){.table = x->t->id,
	    .check = {.no_inherit = gw_is_no_inherit(x->p, c),
		.not_null = c->not_null,
		.unenforced = c->enforcement == SQL_NOT_ENFORCED},
	    .name = str_c(c->name),
	    .not_valid = c->not_valid,
	    .env = &x->p->env};
	TRY(gw_without_position(sql_check_define(x->a, &x->p->env, x->t,
	    c->expr, &check->check.condition, &check->column)));
	add(x, &gw_alter_add_check, check);
	return NULL;
}

/* The argument of a sub-command on that check; NULL: the table has none. */
static struct gw_alter_check *
find_check(const struct gw_alter_run *x, const char *name)
{
	const struct cl_check *c =
	    gw_checks_find(x->t->checks, x->t->n_checks, str_c(name));
	struct gw_alter_check *arg =
	    c ? NEW(x->a, struct gw_alter_check) : NULL;

	if (arg)
		*arg = (struct gw_alter_check){
		    .table = x->t->id, .check = *c, .env = &x->p->env};
	return arg;
}

static struct err *
add_exclusion(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	TRY(gw_alter_atomic(x));
	TRY(gw_alter_flush(x));
	return gw_exclusion_add(
	    x->p, cl_table_oid(x->t), cmd->constraint, &x->t);
}

/* By kind of constraint. */
static gw_alter_binder *const constraints[] = {
    [SQL_CON_CHECK] = add_check,
    [SQL_CON_PRIMARY_KEY] = add_unique,
    [SQL_CON_UNIQUE] = add_unique,
    [SQL_CON_FOREIGN_KEY] = add_foreign,
    [SQL_CON_EXCLUDE] = add_exclusion,
};

static struct err *
add_constraint(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	enum sql_constraint_kind kind = cmd->constraint->kind;

	ASSERT(kind < sizeof constraints / sizeof *constraints &&
	       constraints[kind]);
	return constraints[kind](x, cmd);
}

/* One that this very statement adds; NULL: there is none. */
static struct gw_add_foreign *
find_added(const struct gw_alter_run *x, const char *name)
{
	for (uint32_t i = 0; i < x->n; i++) {
		struct gw_add_foreign *f = x->list[i].arg;

		if (x->list[i].op == &gw_alter_add_foreign &&
		    str_eq(f->def.name, str_c(name)))
			return f;
	}
	return NULL;
}

static struct err *
validate_constraint(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_object *o = find_foreign(x, cmd->name);
	struct gw_add_foreign *added = find_added(x, cmd->name);
	struct gw_alter_check *check = find_check(x, cmd->name);
	struct gw_validate *v = NEW(x->a, struct gw_validate);

	if (check ? check->check.unenforced : o && o->u.foreign.unenforced)
		return ERR(x->a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		    "cannot validate NOT ENFORCED constraint");
	if (check) {
		add(x, &gw_alter_validate_check, check);
		return NULL;
	}
	if (added) {
		added->def.not_valid = added->def.unenforced;
		return NULL;
	}
	if (!o && (find_unique(x, cmd->name) ||
		      (cl_table_has_key(x->t) &&
			  str_eq(x->t->pkey_name, str_c(cmd->name)))))
		return ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
		    "constraint \"%s\" of relation \"%.*s\" is not a foreign "
		    "key or check constraint",
		    cmd->name, STR_FMT(x->t->name));
	if (!o)
		return gw_no_constraint(x->a, x->t, str_c(cmd->name));
	*v = (struct gw_validate){o->id, o->u.foreign.name, &x->p->env};
	add(x, &gw_alter_validate, v);
	return NULL;
}

static struct err *
drop_constraint(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct cl_object *o = find_foreign(x, cmd->name);
	const struct cl_index *i = find_unique(x, cmd->name);
	struct gw_drop_unique *d = NEW(x->a, struct gw_drop_unique);
	struct gw_drop_foreign *f = NEW(x->a, struct gw_drop_foreign);
	struct gw_alter_check *check = find_check(x, cmd->name);

	if (check) {
		add(x, &gw_alter_drop_check, check);
		return NULL;
	}
	if (o) {
		*f = (struct gw_drop_foreign){
		    o->id, o->u.foreign.name, cmd->if_exists};
		add(x, &gw_alter_drop_foreign, f);
		return NULL;
	}
	if (is_row_key(x, cmd->name)) {
		TRY(sql_series_refuse(x->a, x->t, "dropping the primary key"));
		TRY(gw_alter_rewrite(x));
		gw_rewrite_drop_key(x->rewrite, cmd->cascade);
		return NULL;
	}
	if (i) {
		*d = (struct gw_drop_unique){i->id, i->name, cmd->if_exists,
		    cmd->cascade, &x->cascaded, &x->p->env};
		add(x, &gw_alter_drop_unique, d);
		return NULL;
	}
	if (!cmd->if_exists)
		return gw_no_constraint(x->a, x->t, str_c(cmd->name));
	gw_util_notice(x->p, ERRCODE_SUCCESSFUL_COMPLETION,
	    "constraint \"%s\" of relation \"%.*s\" does not exist, skipping",
	    cmd->name, STR_FMT(x->t->name));
	return NULL;
}

static struct err *
alter_constraint(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct sql_constraint *c = cmd->constraint;
	const struct gw_deferral d = {
	    str_c(c->name), c->deferrable, c->deferred};

	add(x, &gw_alter_deferral, arena_dup(x->a, &d, sizeof d));
	return NULL;
}

/* A foreign key has one switch for all partitions that it refers to. This is
 * not an error, because pg_dump --disable-triggers names each partition. */
static void
warn_of_unswitched_keys(struct gw_alter_run *x, bool disable)
{
	const struct cl_foreign *f;

	for (size_t at = 0;
	     (f = cl_foreign_to_rows(x->p->env.catalog, x->t->id, &at));)
		if (f->parent != x->t->id && !f->unenforced &&
		    f->parent_disabled != disable)
			gw_session_warn(x->p->session, x->a,
			    ERRCODE_FEATURE_NOT_SUPPORTED,
			    "foreign key \"%.*s\" stays %s, because it refers "
			    "to the whole partitioned table",
			    STR_FMT(f->name), disable ? "enabled" : "disabled");
}

static struct err *
switch_triggers(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	const struct gw_trigger_switch own = {str_c(cmd->name),
	    (uint32_t)cmd->number, x->p->st->stmt->u.alter_table.only};
	const struct gw_triggers t = {
	    cmd->kind == SQL_ALTER_DISABLE_TRIGGER, own.only};

	add(x, &gw_alter_trigger_switch, arena_dup(x->a, &own, sizeof own));
	if (cmd->all_triggers) {
		warn_of_unswitched_keys(x, t.disable);
		add(x, &gw_alter_triggers, arena_dup(x->a, &t, sizeof t));
	}
	return NULL;
}

static struct err *
switch_rule(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	add(x, &gw_alter_rule_switch, arena_dup(x->a, cmd, sizeof *cmd));
	return NULL;
}

/* ---- options ---- */

static struct err *
set_owner(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	uint32_t *role = NEW(x->a, uint32_t);

	add(x, &gw_alter_owner, role);
	return gw_new_owner(x->p, cmd->name, cmd->special, role);
}

/* Without a value the cluster's default applies. */
static struct err *
reshard(struct gw_alter_run *x, const struct sql_option *o)
{
	enum gw_sharding sharding = GW_SHARDING_DEFAULT;

	TRY(sql_series_refuse(x->a, x->t, "sharding"));
	if (o)
		TRY(gw_sharding_read(x->a, o, &sharding));
	TRY(gw_alter_rewrite(x));
	gw_rewrite_sharding(x->rewrite, sharding);
	return NULL;
}

/* Without a value the whole key places the rows. */
static struct err *
distribute(struct gw_alter_run *x, const struct sql_option *o)
{
	const char **words = NULL;
	struct str *names;
	uint32_t n = 0;

	TRY(sql_series_refuse(x->a, x->t, "distribute_by"));
	if (o)
		TRY(gw_option_names(x->a, o, &words, &n));
	names = NEW_N(x->a, struct str, n + 1);
	for (uint32_t i = 0; i < n; i++)
		names[i] = str_c(words[i]);
	TRY(gw_alter_rewrite(x));
	gw_rewrite_distribute(x->rewrite, names, n);
	return NULL;
}

/* Sets an option of GW_GROUP_LAYOUT, or resets it if `value` is NULL. */
static struct err *
change_layout(
    struct gw_alter_run *x, const char *name, const struct sql_option *value)
{
	return strcmp(name, "sharding") == 0 ? reshard(x, value)
					     : distribute(x, value);
}

static bool
has_storage_parameter(const struct sql_alter_cmd *cmd)
{
	for (uint32_t i = 0; i < cmd->options.n; i++)
		if (gw_is_storage_parameter(&cmd->options.items[i]))
			return true;
	return false;
}

/* At feature level 2 the catalog has no place for them. */
static struct err *
keep_storage_parameters(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	if (!has_storage_parameter(cmd) || !has_query_level(x))
		return NULL;
	for (uint32_t i = 0; i < cmd->options.n; i++)
		if (!gw_is_storage_parameter(&cmd->options.items[i]))
			TRY(gw_alter_atomic(x));
	return gw_alter_table_storage(x, cmd);
}

static struct err *
finalize(struct gw_alter_run *x, const struct sql_option *o, bool alone)
{
	bool on;

	TRY(sql_option_bool(x->a, o, &on));
	if (!on)
		return GW_OPTION_ERR(
		    x->a, o, "placement_finalized can only be set to true");
	if (!alone)
		return GW_OPTION_ERR(
		    x->a, o, "placement_finalized must be set by itself");
	add(x, &gw_alter_finalize, NULL);
	return NULL;
}

/* Sub-commands that change different options make one move. */
static struct err *
add_place(struct gw_alter_run *x, struct gw_placing *place)
{
	unsigned affected =
	    gw_placing_affected(gw_placing_given(place) | place->reset);

	for (uint32_t i = 0; i < x->n; i++) {
		struct gw_placing *earlier = x->list[i].arg;

		if (x->list[i].op != &gw_alter_place)
			continue;
		if ((gw_placing_given(earlier) | earlier->reset) & affected)
			return ERR(x->a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "cannot change the placement of table \"%.*s\" "
			    "twice in one statement",
			    STR_FMT(x->t->name));
		*earlier = gw_placing_over(*place, *earlier);
		return NULL;
	}
	add(x, &gw_alter_place, place);
	return NULL;
}

static struct err *
set_options(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct gw_placing *place = NEW(x->a, struct gw_placing);

	TRY(gw_alter_series_options(x, cmd));
	TRY(keep_storage_parameters(x, cmd));
	for (uint32_t i = 0; i < cmd->options.n; i++) {
		const struct sql_option *o = &cmd->options.items[i];
		const enum gw_option_group group = gw_option_group(o);

		if (group == GW_GROUP_LAYOUT)
			TRY(change_layout(x, o->name, o));
		else if (group == GW_GROUP_PLACEMENT)
			TRY(gw_placing_read(x->a, o, place));
		else if (!o->space && !strcmp(o->name, "placement_finalized"))
			TRY(finalize(
			    x, o, cmd->options.n == 1 && x->stmt->n_cmds == 1));
		else if (group == GW_GROUP_NONE && !gw_is_storage_parameter(o))
			return gw_option_unknown(x->a, o);
	}
	if (place->unmirrored != x->t->unmirrored &&
	    sql_option_find(&cmd->options, "witness"))
		return ERR(x->a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "cannot change whether witnesses mirror table \"%.*s\" "
		    "after it has been created",
		    STR_FMT(x->t->name));
	if (gw_placing_given(place))
		TRY(add_place(x, place));
	return NULL;
}

/* Without a choice of its own it is placed as the cluster says. */
static struct err *
reset_options(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	struct gw_placing now =
	    gw_placing_of_table(x->a, x->p->env.catalog, x->t);
	struct gw_placing *place = NEW(x->a, struct gw_placing);

	TRY(gw_alter_series_options(x, cmd));
	TRY(keep_storage_parameters(x, cmd));
	for (uint32_t i = 0; i < cmd->options.n; i++) {
		const struct sql_option *o = &cmd->options.items[i];

		if (gw_option_group(o) == GW_GROUP_LAYOUT)
			TRY(change_layout(x, o->name, NULL));
		place->reset |=
		    gw_placing_option(o->name) & gw_placing_given(&now);
	}
	return place->reset ? add_place(x, place) : NULL;
}

static struct err *
cancel_move(struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	(void)cmd;
	add(x, &gw_alter_cancel_move, NULL);
	return NULL;
}

/* ---- the statement ---- */

/* The order in which sub-commands take effect, whatever order they are written
 * in. */
enum pass {
	DROPS,
	TYPES,
	LATE_DROPS,
	COLUMNS,
	NOT_NULLS,
	ROW_KEY,
	KEYS,
	CONSTRAINTS,
	OTHERS,
	PASSES
};

/* By kind of sub-command, in PostgreSQL's words. */
static const struct {
	const char *name;
	gw_alter_binder *bind; /* NULL: not supported */
	enum pass pass;
} commands[] = {
    [SQL_ALTER_ADD_COLUMN] = {"ADD COLUMN", gw_alter_add_column, COLUMNS},
    [SQL_ALTER_DROP_COLUMN] = {"DROP COLUMN", gw_alter_drop_column, DROPS},
    [SQL_ALTER_COLUMN_TYPE] = {"ALTER COLUMN ... SET DATA TYPE", NULL, TYPES},
    [SQL_ALTER_SET_DEFAULT] = {"ALTER COLUMN ... SET DEFAULT", gw_alter_default,
	CONSTRAINTS},
    [SQL_ALTER_DROP_DEFAULT] = {"ALTER COLUMN ... SET DEFAULT",
	gw_alter_default, DROPS},
    [SQL_ALTER_SET_NOT_NULL] = {"ALTER COLUMN ... SET NOT NULL",
	gw_alter_set_not_null, NOT_NULLS},
    [SQL_ALTER_DROP_NOT_NULL] = {"ALTER COLUMN ... DROP NOT NULL",
	gw_alter_drop_not_null, DROPS},
    [SQL_ALTER_ADD_CONSTRAINT] = {"ADD CONSTRAINT", add_constraint,
	CONSTRAINTS},
    [SQL_ALTER_DROP_CONSTRAINT] = {"DROP CONSTRAINT", drop_constraint, DROPS},
    [SQL_ALTER_VALIDATE] = {"VALIDATE CONSTRAINT", validate_constraint, OTHERS},
    [SQL_ALTER_SET_OPTIONS] = {"SET", set_options, OTHERS},
    [SQL_ALTER_RESET_OPTIONS] = {"RESET", reset_options, OTHERS},
    [SQL_ALTER_OWNER] = {"OWNER TO", set_owner, OTHERS},
    [SQL_ALTER_CONSTRAINT] = {"ALTER CONSTRAINT", alter_constraint, OTHERS},
    [SQL_ALTER_ENABLE_TRIGGER] = {"ENABLE TRIGGER", switch_triggers, OTHERS},
    [SQL_ALTER_DISABLE_TRIGGER] = {"DISABLE TRIGGER", switch_triggers, OTHERS},
    [SQL_ALTER_SWITCH_RULE] = {"ENABLE RULE", switch_rule, OTHERS},
    [SQL_ALTER_ADD_IDENTITY] = {"ALTER COLUMN ... ADD IDENTITY",
	gw_alter_add_identity, CONSTRAINTS},
    [SQL_ALTER_SET_IDENTITY] = {"ALTER COLUMN ... SET", gw_alter_set_identity,
	OTHERS},
    [SQL_ALTER_DROP_IDENTITY] = {"ALTER COLUMN ... DROP IDENTITY",
	gw_alter_drop_identity, DROPS},
    [SQL_ALTER_DROP_EXPRESSION] = {"ALTER COLUMN ... DROP EXPRESSION",
	gw_alter_drop_expression, DROPS},
    [SQL_ALTER_SET_EXPRESSION] = {"ALTER COLUMN ... SET EXPRESSION",
	gw_alter_set_expression, NOT_NULLS},
    [SQL_ALTER_STATISTICS] = {"ALTER COLUMN ... SET STATISTICS",
	gw_alter_column_storage, OTHERS},
    [SQL_ALTER_STORAGE] = {"ALTER COLUMN ... SET STORAGE",
	gw_alter_column_storage, OTHERS},
    [SQL_ALTER_COMPRESSION] = {"ALTER COLUMN ... SET COMPRESSION",
	gw_alter_column_storage, OTHERS},
    [SQL_ALTER_COLUMN_SET] = {"ALTER COLUMN ... SET", gw_alter_column_storage,
	OTHERS},
    [SQL_ALTER_COLUMN_RESET] = {"ALTER COLUMN ... RESET",
	gw_alter_column_storage, OTHERS},
    [SQL_ALTER_ATTACH] = {"ATTACH PARTITION", gw_alter_attach, OTHERS},
    [SQL_ALTER_DETACH] = {"DETACH PARTITION", gw_alter_detach, OTHERS},
    [SQL_ALTER_INHERIT] = {"INHERIT", gw_alter_inherit, OTHERS},
    [SQL_ALTER_NO_INHERIT] = {"NO INHERIT", gw_alter_no_inherit, OTHERS},
    [SQL_ALTER_CLUSTER_ON] = {"CLUSTER ON", gw_alter_table_storage, OTHERS},
    [SQL_ALTER_SET_LOGGED] = {"SET LOGGED", gw_alter_table_storage, OTHERS},
    [SQL_ALTER_ENABLE_ROW_SECURITY] = {"ENABLE ROW SECURITY",
	gw_alter_row_security, OTHERS},
    [SQL_ALTER_DISABLE_ROW_SECURITY] = {"DISABLE ROW SECURITY",
	gw_alter_row_security, OTHERS},
    [SQL_ALTER_FORCE_ROW_SECURITY] = {"FORCE ROW SECURITY",
	gw_alter_row_security, OTHERS},
    [SQL_ALTER_NO_FORCE_ROW_SECURITY] = {"NO FORCE ROW SECURITY",
	gw_alter_row_security, OTHERS},
    [SQL_ALTER_SET_UNLOGGED] = {"SET UNLOGGED", gw_alter_table_storage, OTHERS},
    [SQL_ALTER_ACCESS_METHOD] = {"SET ACCESS METHOD", gw_alter_table_storage,
	OTHERS},
    [SQL_ALTER_TABLESPACE] = {"SET TABLESPACE", gw_alter_table_storage, OTHERS},
    [SQL_ALTER_REPLICA_IDENTITY] = {"REPLICA IDENTITY", gw_alter_table_storage,
	OTHERS},
    [SQL_ALTER_NOTHING] = {"SET WITHOUT OIDS", gw_alter_table_storage, OTHERS},
    [SQL_ALTER_CANCEL_MOVE] = {"CANCEL MOVE", cancel_move, OTHERS},
    [SQL_ALTER_OTHER] = {NULL, NULL, OTHERS}, /* the command has the name */
};

static const char *
name_of(const struct sql_alter_cmd *cmd)
{
	const char *name = commands[cmd->kind].name;

	return name ? name : cmd->name;
}

/* A USING clause may read a column that the same statement drops. */
static bool
is_read_by_using(const struct gw_alter_run *x, const char *column)
{
	for (uint32_t i = 0; i < x->n_cmds; i++)
		if (x->cmds[i]->kind == SQL_ALTER_COLUMN_TYPE &&
		    x->cmds[i]->expr &&
		    sql_expr_find_column(x->a, x->cmds[i]->expr, column))
			return true;
	return false;
}

static enum pass
pass_of(const struct gw_alter_run *x, const struct sql_alter_cmd *cmd)
{
	if (adds_row_key(x, cmd))
		return ROW_KEY;
	for (uint32_t i = 0; i < cmd->options.n; i++)
		if (commands[cmd->kind].pass == OTHERS &&
		    gw_option_group(&cmd->options.items[i]) == GW_GROUP_LAYOUT)
			return ROW_KEY;
	if (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
	    (cmd->constraint->kind == SQL_CON_UNIQUE ||
		cmd->constraint->kind == SQL_CON_EXCLUDE ||
		cmd->constraint->kind == SQL_CON_PRIMARY_KEY))
		return KEYS;
	if (cmd->kind == SQL_ALTER_DROP_COLUMN &&
	    is_read_by_using(x, cmd->name))
		return LATE_DROPS;
	return commands[cmd->kind].pass;
}

/* Whether the statement is one list of constraint and placement changes, which
 * is all or nothing even at feature level 2. */
static bool
is_one_list(const struct gw_alter_run *x)
{
	for (uint32_t i = 0; i < x->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = x->cmds[i];
		gw_alter_binder *bind = commands[cmd->kind].bind;

		if (pass_of(x, cmd) == ROW_KEY || x->t->series.window_us ||
		    (bind == drop_constraint && is_row_key(x, cmd->name)) ||
		    (bind == add_constraint &&
			cmd->constraint->kind == SQL_CON_EXCLUDE) ||
		    ((has_storage_parameter(cmd) ||
			 (bind == validate_constraint && x->n_cmds > 1)) &&
			has_query_level(x)))
			return false;
		if (bind != add_constraint && bind != drop_constraint &&
		    bind != validate_constraint && bind != set_options &&
		    bind != reset_options && bind != cancel_move)
			return false;
	}
	return true;
}

static struct err *
find_table(struct gw_alter_run *x, const struct sql_alter_table *at)
{
	const struct cl_object *o;

	TRY(gw_util_find(x->p, &at->table, at->if_exists, &o));
	if (!o)
		return NULL;
	TRY(gw_matview_check_alter(x->p, o, name_of));
	if (o->kind != CL_TABLE)
		return err_detail(
		    ERR(x->a, ERRCODE_WRONG_OBJECT_TYPE,
			"ALTER action %s cannot be performed on relation "
			"\"%s\"",
			name_of(&at->cmds[0]), at->table.name),
		    "This operation is not supported for %s.",
		    gw_kind_plural(o->kind));
	x->t = &o->u.table;
	return gw_must_own(&x->p->stmt, x->a, x->t->owner, "table", x->t->name);
}

static bool
is_about_placement(const struct gw_alter_op *op)
{
	return op == &gw_alter_place || op == &gw_alter_finalize ||
	       op == &gw_alter_cancel_move;
}

static struct err *
run_list(struct gw_alter_run *x)
{
	for (uint32_t i = 0; i < x->n; i++) {
		if (x->list[i].op == &gw_alter_add_foreign)
			find_added_key(x, &x->list[i]);
		if (cl_id_is_temp(x->t->id) &&
		    is_about_placement(x->list[i].op))
			return gw_temp_has_no_placement(x->a);
	}
	return gw_alter_flush(x);
}

/* A rewrite that earlier passes have asked for stays open for a new key. */
static struct err *
run_pass(struct gw_alter_run *x, enum pass pass)
{
	if (pass == TYPES)
		return gw_alter_column_types(x);
	for (uint32_t i = 0; i < x->n_cmds; i++) {
		if (pass_of(x, x->cmds[i]) != pass)
			continue;
		if (pass != ROW_KEY &&
		    (x->rewrite || pass == DROPS || pass == OTHERS))
			TRY(run_list(x));
		TRY(commands[x->cmds[i]->kind].bind(x, x->cmds[i]));
	}
	return x->n ? run_list(x) : NULL;
}

struct err *
gw_alter_run_commands(struct gw_alter_run *x)
{
	if (is_one_list(x)) {
		for (uint32_t i = 0; i < x->n_cmds; i++)
			TRY(commands[x->cmds[i]->kind].bind(x, x->cmds[i]));
		return run_list(x);
	}
	if (x->n_cmds > 1)
		TRY(gw_alter_atomic(x));
	for (enum pass pass = DROPS; pass < PASSES; pass++)
		TRY(run_pass(x, pass));
	TRY(run_list(x));
	for (uint32_t i = 0; i < x->n_cmds; i++)
		if (x->cmds[i]->kind == SQL_ALTER_COLUMN_TYPE)
			return gw_check_row_constants(x->p, CL_TABLE, x->t->id);
	return NULL;
}

/* Whether VALIDATE CONSTRAINT at another gateway can complete the statement. A
 * program of an earlier release may rely on its being undone. */
static bool
may_continue_elsewhere(const struct gw_alter_run *x)
{
	const struct sql_alter_cmd *cmd = x->cmds[0];
	struct gw_portal *p = x->p;

	if (x->n_cmds != 1 || cl_id_is_temp(x->t->id) ||
	    x->t->series.window_us || gw_pending_active(&p->stmt) ||
	    !gw_stored_possible(&p->stmt) ||
	    (!p->stmt.ops->resumed_task &&
		sql_written_for(x->a, &p->env, SQL_RELEASE_10)))
		return false;
	return cmd->kind == SQL_ALTER_VALIDATE ||
	       (cmd->kind == SQL_ALTER_ADD_CONSTRAINT &&
		   (cmd->constraint->kind == SQL_CON_CHECK ||
		       cmd->constraint->kind == SQL_CON_FOREIGN_KEY));
}

static struct err *
alter_plain_table(struct gw_alter_run *x)
{
	struct gw_stmt *s = &x->p->stmt;
	struct err *e;

	if (!may_continue_elsewhere(x))
		return s->ops->resumed_task
			   ? unsupported(x, "continuing this job", 0)
			   : gw_alter_run_commands(x);
	e = gw_validation_begin(s, x->a, x->t);
	if (!e && s->ops->resumed_task)
		e = gw_alter_refresh(x, x->t->id);
	return gw_validation_end(s, e ? e : gw_alter_run_commands(x));
}

static struct err *
hold_table(struct gw_edit *e)
{
	e->cosmetic = true;
	return NULL;
}

/* A statement that has found its table as wanted must keep it so until COMMIT.
 * A writer that passed it could then wait for that lock, and deadlock with a
 * later change. So writers pass only for programs of release 0.5.0. */
static struct err *
keep_unchanged(struct gw_alter_run *x, const struct cl_table *t)
{
	struct gw_stmt *s = &x->p->stmt;

	if (!gw_rebind_left_unheld(s, x->a, t->id))
		return NULL;
	if (gw_has_level(s, CL_FEATURE_LOCK_RULES) &&
	    !sql_session_is_for_11(x->a, &x->p->env))
		return gw_alter_edit(x, NULL, hold_table, NULL);
	return gw_rebind_lock(
	    s, x->a, cl_find(s->catalog, CL_TABLE, t->id), CL_MAINTENANCE);
}

/* The statement with the sub-commands that x has by now. */
static const struct sql_alter_table *
translated(const struct gw_alter_run *x)
{
	struct sql_alter_table *at = arena_dup(x->a, x->stmt, sizeof *at);

	at->cmds = NEW_N(x->a, struct sql_alter_cmd, x->n_cmds);
	for (at->n_cmds = 0; at->n_cmds < x->n_cmds; at->n_cmds++)
		at->cmds[at->n_cmds] = *x->cmds[at->n_cmds];
	return at;
}

struct err *
gw_util_alter(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_table *at = &p->st->stmt->u.alter_table;
	struct gw_alter_run x = {.p = p, .a = p->arena, .stmt = at};
	const struct cl_table *named;
	bool handled;

	(void)s;
	TRY(gw_alter_view(p, &handled));
	if (handled)
		return NULL;
	if (at->object == SQL_OBJ_TYPE)
		return gw_alter_attributes(p);
	if (at->object != SQL_OBJ_TABLE &&
	    at->object != SQL_OBJ_MATERIALIZED_VIEW)
		return ERR(x.a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "%s ... %s is not supported yet", sql_tag(p->st->stmt),
		    name_of(&at->cmds[0]));
	TRY(find_table(&x, at));
	if (!x.t)
		return NULL;
	for (uint32_t i = 0; i < at->n_cmds; i++) {
		const struct sql_alter_cmd *cmd = &at->cmds[i];

		if (!commands[cmd->kind].bind &&
		    cmd->kind != SQL_ALTER_COLUMN_TYPE)
			return unsupported(&x, name_of(cmd), cmd->position);
		TRY(cmd->kind == SQL_ALTER_CONSTRAINT &&
			    cmd->constraint->enforcement
			? gw_enforcement_translate(&x, cmd)
			: gw_not_null_translate(&x, cmd));
	}
	named = x.t;
	if (!x.n_cmds)
		return keep_unchanged(&x, named);
	x.stmt = translated(&x);
	TRY(gw_register_unique_columns(&x));
	if (x.t->n_parents || cl_has_inheritors(p->env.catalog, x.t))
		TRY(gw_inherit_alter(&x));
	else if (x.t->partitioning.strategy || x.t->partitioning.parent)
		TRY(gw_partition_alter(&x));
	else
		TRY(alter_plain_table(&x));
	return keep_unchanged(&x, named);
}

/* ---- RENAME ---- */

static struct err *
rename_check(struct gw_alter_run *x)
{
	const struct sql_rename *r = &x->p->st->stmt->u.rename;
	struct gw_alter_check *check = find_check(x, r->part);

	if (!check)
		return gw_no_constraint(x->a, x->t, str_c(r->part));
	check->name = str_c(r->to);
	return gw_ddl_alter_table(&x->p->stmt, x->a, x->t->id,
	    &(struct gw_alteration){&gw_alter_rename_check, check}, 1);
}

static struct err *
rename_constraint(struct gw_portal *p)
{
	const struct sql_rename *r = &p->st->stmt->u.rename;
	struct gw_alter_run x = {.p = p, .a = p->arena};
	struct gw_rename_key key = {str_c(r->to)};
	const struct gw_alteration one = {&gw_alter_rename_key, &key};
	struct gw_rename_foreign f = {.name = key.name};
	const struct gw_alteration foreign = {&gw_alter_rename_foreign, &f};
	const struct cl_object *o;
	const struct cl_index *i;
	bool found;

	TRY(gw_util_find(p, &r->name, r->if_exists, &o));
	if (!o)
		return NULL;
	if (o->kind != CL_TABLE)
		return ERR(x.a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%s\" is not a table", r->name.name);
	x.t = &o->u.table;
	TRY(gw_must_own(&p->stmt, x.a, x.t->owner, "table", x.t->name));
	if (find_check(&x, r->part))
		return gw_partition_rename(&x, rename_check);
	TRY(gw_not_null_rename(&x, r, &found));
	if (found)
		return NULL;
	o = find_foreign(&x, r->part);
	if (o) {
		f.id = o->id;
		return gw_ddl_alter_table(&p->stmt, x.a, x.t->id, &foreign, 1);
	}
	i = find_unique(&x, r->part);
	if (i)
		return gw_ddl_rename_index(&p->stmt, x.a, i->id, key.name);
	if (is_row_key(&x, r->part))
		return gw_ddl_alter_table(&p->stmt, x.a, x.t->id, &one, 1);
	return ERR(x.a, ERRCODE_UNDEFINED_OBJECT,
	    "constraint \"%s\" for table \"%.*s\" does not exist", r->part,
	    STR_FMT(x.t->name));
}

/* By what is renamed. */
static const struct {
	enum sql_object object;
	struct err *(*run)(struct gw_portal *p);
} renames[] = {
    {SQL_OBJ_COLUMN, gw_rename_column},
    {SQL_OBJ_CONSTRAINT, rename_constraint},
    {SQL_OBJ_TYPE, gw_util_rename_type},
    {SQL_OBJ_DOMAIN, gw_util_rename_type},
};

struct err *
gw_util_rename(struct gw_session *s, struct gw_portal *p)
{
	for (size_t i = 0; i < sizeof renames / sizeof *renames; i++)
		if (renames[i].object == p->st->stmt->u.rename.object)
			return renames[i].run(p);
	(void)s;
	return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "%s ... RENAME is not supported yet", sql_tag(p->st->stmt));
}
