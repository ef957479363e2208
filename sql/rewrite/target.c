#include "sql/rewrite/target.h"

#include "sql/bind/check.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/privilege.h"
#include "sql/bind/system_column.h"
#include "sql/bind/view.h"
#include "sql/rewrite/stored_target.h"

/* Of a view's expression over the table row. Views that each read a column of
 * the one before twice would make it grow exponentially. */
#define NODES_MAX 100000u

static const struct event {
	uint32_t trigger, privilege;
	const char *name, *verb, *gerund;
} events[] = {
    [SQL_STMT_INSERT] = {CL_TRIGGER_INSERT, CL_INSERT, "INSERT", "insert into",
	"inserting into"},
    [SQL_STMT_UPDATE] = {CL_TRIGGER_UPDATE, CL_UPDATE, "UPDATE", "update",
	"updating"},
    [SQL_STMT_DELETE] = {CL_TRIGGER_DELETE, CL_DELETE, "DELETE", "delete from",
	"deleting from"},
    [SQL_STMT_MERGE] = {0},
};

/* ---- from the named view to the table ---- */

uint32_t
sql_event_of(enum sql_stmt_kind kind)
{
	return events[kind].trigger;
}

static uint32_t
events_of(const struct sql_change *ch)
{
	return ch->events | events[ch->kind].trigger;
}

struct err *
sql_not_updatable(struct arena *a, enum sql_stmt_kind kind, uint32_t missing,
    const struct cl_view *v, const char *why)
{
	const struct event *ev = &events[SQL_STMT_INSERT];
	struct err *e;

	while (!(ev->trigger & missing))
		ev++;
	e = err_detail(
	    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"cannot %s view \"%.*s\"", ev->verb, STR_FMT(v->name)),
	    "%s", why);
	if (kind == SQL_STMT_MERGE)
		return err_hint(e,
		    "To enable %s the view using MERGE, provide an INSTEAD OF "
		    "%s trigger.",
		    ev->gerund, ev->name);
	return err_hint(e,
	    "To enable %s the view, provide an INSTEAD OF %s trigger or an "
	    "unconditional ON %s DO INSTEAD rule.",
	    ev->gerund, ev->name, ev->name);
}

static struct err *
lacks_some_triggers(struct arena *a, const struct cl_view *v)
{
	struct err *e = ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot merge into view \"%.*s\"", STR_FMT(v->name));

	return err_hint(
	    err_detail(e, "MERGE is not supported for views with INSTEAD OF "
			  "triggers for some actions but not all."),
	    "To enable merging into the view, either provide a full set of "
	    "INSTEAD OF triggers or drop the existing INSTEAD OF triggers.");
}

static struct err *
check_depth(
    struct arena *a, const struct sql_view_path *p, const struct cl_view *v)
{
	for (uint32_t i = 0; i < p->n; i++)
		if (p->levels[i].view->id == v->id)
			return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "infinite recursion detected in rules for "
			    "relation \"%.*s\"",
			    STR_FMT(v->name));
	if (p->n < SQL_QUERY_DEPTH_MAX)
		return NULL;
	return ERR(
	    a, ERRCODE_STATEMENT_TOO_COMPLEX, "stack depth limit exceeded");
}

/* Adds the view *o to the path, and moves *o and ch->need to what it reads. */
static struct err *
descend(struct sql_bind *b, struct sql_change *ch, const struct cl_object **o)
{
	const struct cl_view *v = &(*o)->u.view;
	struct sql_view_path *p = ch->views;
	uint32_t missing =
	    events_of(ch) & ~sql_instead_events(b->env->catalog, v);
	bool has_target = events_of(ch) == CL_TRIGGER_DELETE;
	struct sql_view_query q;

	TRY(check_depth(b->arena, p, v));
	TRY(sql_bind_view_query(b, v, &q));
	for (uint32_t i = 0; !q.refusal && i < v->n_columns; i++)
		has_target |= !q.columns[i].refusal;
	if (!q.refusal && !has_target)
		q.refusal = "Views that have no updatable columns are not "
			    "automatically updatable.";
	if (q.refusal)
		return sql_not_updatable(
		    b->arena, ch->kind, missing, v, q.refusal);
	if (missing != events_of(ch))
		return lacks_some_triggers(b->arena, v);
	p->levels =
	    arena_more(b->arena, p->levels, p->n, &p->cap, sizeof *p->levels);
	p->levels[p->n++] =
	    (struct sql_view_level){v, ch->need, q.columns, q.where};
	ch->need = q.need;
	ch->need->privileges |= events[ch->kind].privilege;
	p->only = q.only;
	*o = q.below;
	return NULL;
}

static bool
is_too_many(const struct expr *e, void *n)
{
	(void)e;
	return ++*(uint32_t *)n > NODES_MAX;
}

static struct err *
compose_one(struct arena *a, struct expr **e, struct expr *const *below)
{
	uint32_t n = 0;

	if (!*e)
		return NULL;
	*e = sql_substitute(a, *e, below);
	if (!sql_expr_any(*e, is_too_many, &n))
		return NULL;
	return ERR(a, ERRCODE_STATEMENT_TOO_COMPLEX,
	    "the expressions of the view are too large");
}

/* Rewrites each level, which is bound over the one below, over the table row.
 */
static struct err *
compose(struct arena *a, struct sql_view_path *p)
{
	for (uint32_t k = p->n; k-- > 1;) {
		const struct sql_view_level *inner = &p->levels[k];
		struct sql_view_level *outer = &p->levels[k - 1];
		struct expr **below =
		    NEW_N(a, struct expr *, inner->view->n_columns + 1);

		for (uint32_t i = 0; i < inner->view->n_columns; i++)
			below[i] = inner->columns[i].expr;
		for (uint32_t i = 0; i < outer->view->n_columns; i++)
			TRY(compose_one(a, &outer->columns[i].expr, below));
		TRY(compose_one(a, &outer->where, below));
	}
	return NULL;
}

static bool
passes_through(const struct sql_bind *b, const struct sql_change *ch,
    const struct cl_object *o)
{
	if (ch->is_source && (!ch->source_of || ch->source_of == o->id))
		return false;
	return o->kind == CL_VIEW && sql_needs_writable(b->env) &&
	       events_of(ch) & ~sql_instead_events(b->env->catalog, &o->u.view);
}

struct err *
sql_open_target(
    struct sql_bind *b, const struct sql_name *name, struct sql_change *ch)
{
	const struct event *ev = &events[ch->kind];
	const struct cl_object *o;

	TRY(sql_find_relation(b->arena, b->env, name, &o));
	if (o->kind != CL_VIEW) {
		TRY(sql_find_target(b->arena, b->env, name, &ch->table));
		ch->need =
		    sql_bind_need(b, CL_TABLE, ch->table->id, ev->privilege);
		return NULL;
	}
	ch->views = NEW(b->arena, struct sql_view_path);
	ch->need = sql_bind_need(b, CL_VIEW, o->id, ev->privilege);
	while (passes_through(b, ch, o))
		TRY(descend(b, ch, &o));
	ch->views->instead = o->kind == CL_VIEW ? o : NULL;
	ch->table = o->kind == CL_VIEW ? sql_view_as_table(b->arena, &o->u.view)
				       : &o->u.table;
	TRY(compose(b->arena, ch->views));
	for (uint32_t i = 0; b->nest.found.system_columns &&
			     i < ch->views->n * CL_SYSTEM_COLUMNS;
	     i++)
		if (sql_reads_position(
			ch->views->levels[i / CL_SYSTEM_COLUMNS].where,
			ch->table->n_columns + i % CL_SYSTEM_COLUMNS))
			return sql_unsupported_at(b->arena, 0,
			    "changes through views with conditions on system "
			    "columns");
	return NULL;
}

void
sql_target_requires(const struct sql_change *ch, uint32_t privilege)
{
	ch->need->privileges |= privilege;
	for (uint32_t k = 0; ch->views && k < ch->views->n; k++)
		ch->views->levels[k].need->privileges |= privilege;
}

/* ---- the statement's names ---- */

/* A view's expressions have the system columns right after the table's. */
static void
move_system_columns(struct sql_bind *b, const struct sql_change *ch,
    struct sql_query *q, struct sql_rel *r, struct expr **moved)
{
	const struct sql_view_level *top = ch->views->levels;
	uint32_t n = ch->table->n_columns;

	for (uint32_t i = 0; i < top->view->n_columns * CL_SYSTEM_COLUMNS;
	     i++) {
		uint32_t k = i % CL_SYSTEM_COLUMNS, id = CL_COLUMN_CTID + k;

		if (!sql_reads_position(
			top->columns[i / CL_SYSTEM_COLUMNS].expr, n + k))
			continue;
		/* ON CONFLICT puts the excluded row there. */
		if (ch->kind == SQL_STMT_INSERT && q->width < 2 * n)
			q->width = 2 * n;
		moved[n + k] = r->unstored
				   ? ex_const(b->arena,
					 val_null(cl_system_column(id)->type))
				   : sql_system_slot(b, q, r, id);
	}
}

void
sql_show_as_view(struct sql_bind *b, const struct sql_change *ch,
    struct sql_query *q, uint32_t offset)
{
	struct sql_item *it = q->items.list[q->items.n - 1];
	struct arena *a = b->arena;
	const struct sql_view_level *top;
	struct expr **moved;
	struct sql_rel *r;

	if (!sql_change_maps_columns(ch))
		return;
	top = ch->views->levels;
	moved =
	    NEW_N(a, struct expr *, ch->table->n_columns + CL_SYSTEM_COLUMNS);
	if (b->nest.found.system_columns)
		move_system_columns(b, ch, q, it->rel, moved);
	for (uint32_t i = 0; offset && i < it->rel->n_cols; i++)
		if (it->rel->cols[i].pos)
			moved[it->rel->cols[i].pos - 1 - offset] =
			    ex_column(a, it->rel->cols[i].pos - 1,
				it->rel->cols[i].type, it->rel->cols[i].typmod);
	r = sql_rel_table(b, sql_view_as_table(a, top->view),
	    it->rel->aliased ? it->name : NULL);
	r->kind = SQL_REL_QUERY;
	r->table = NULL;
	r->need = top->need;
	*it = (struct sql_item){.name = r->name,
	    .rel = r,
	    .cols = NEW_N(a, struct sql_item_col, r->n_cols + 1),
	    .n_cols = r->n_cols};
	for (uint32_t i = 0; i < r->n_cols; i++)
		it->cols[i] = (struct sql_item_col){r->cols[i].name, r, i,
		    sql_shareable(
			a, sql_substitute(a, top->columns[i].expr, moved))};
}

struct err *
sql_target_query(struct sql_bind *b, const struct sql_change *ch,
    const char *alias, struct sql_query **out)
{
	TRY(sql_query_of_table(b, ch->table, alias, out));
	(*out)->rels[0]->need = ch->need;
	(*out)->rels[0]->unstored = sql_change_is_instead(ch);
	sql_show_as_view(b, ch, *out, 0);
	sql_stored_target_item(b, sql_named_target(ch), (*out)->items.list[0]);
	return NULL;
}

/* The rows of a view with an INSTEAD OF trigger are those of its query. */
struct err *
sql_target_rows(struct sql_bind *b, struct sql_change *ch, const char *alias)
{
	struct sql_rel *r;

	TRY(sql_target_query(b, ch, alias, &ch->query));
	r = ch->query->rels[0];
	if (ch->is_source && !sql_change_is_instead(ch))
		sql_note_read_table(b, r);
	if (!sql_change_is_instead(ch))
		return NULL;
	r->kind = SQL_REL_QUERY;
	r->table = NULL;
	for (uint32_t i = 0; i < r->n_cols; i++)
		r->cols[i].id = i;
	return sql_view_rows(b, &ch->views->instead->u.view, &r->query);
}

/* ---- assigned columns ---- */

struct err *
sql_view_column_named(struct arena *a, const struct sql_change *ch,
    const char *name, int position, uint32_t *index)
{
	const struct cl_view *v = ch->views->levels->view;

	for (*index = 0; *index < v->n_columns; ++*index)
		if (str_eq(v->columns[*index].name, str_c(name)))
			return NULL;
	return err_at(ERR(a, ERRCODE_UNDEFINED_COLUMN,
			  "column \"%s\" of relation \"%.*s\" does not exist",
			  name, STR_FMT(v->name)),
	    position);
}

/* Follows a column of level k down to the table. */
static struct err *
follow(struct arena *a, const struct sql_change *ch, uint32_t k, uint32_t index,
    uint32_t privilege, const struct cl_column **out)
{
	for (; k < ch->views->n; k++) {
		const struct sql_view_level *l = &ch->views->levels[k];

		if (l->columns[index].refusal)
			return err_detail(
			    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				"cannot %s column \"%.*s\" of view \"%.*s\"",
				ch->kind == SQL_STMT_MERGE ? "merge into"
				: privilege == CL_INSERT   ? "insert into"
							   : "update",
				STR_FMT(l->view->columns[index].name),
				STR_FMT(l->view->name)),
			    "%s", l->columns[index].refusal);
		index = l->columns[index].below;
	}
	*out = &ch->table->columns[index];
	return NULL;
}

struct err *
sql_view_target(struct arena *a, const struct sql_change *ch, uint32_t index,
    uint32_t privilege, const struct cl_column **out)
{
	return follow(a, ch, 0, index, privilege, out);
}

struct err *
sql_view_check_defaults(struct arena *a, const struct sql_change *ch)
{
	for (uint32_t k = 0; ch->views && k < ch->views->n; k++) {
		const struct cl_view *v = ch->views->levels[k].view;
		const struct cl_column *target;

		for (uint32_t i = 0; i < v->n_columns; i++)
			if (sql_has_default(&v->columns[i]))
				TRY(follow(a, ch, k, i, CL_INSERT, &target));
	}
	return NULL;
}

void
sql_view_need(const struct sql_change *ch, uint32_t index, uint32_t privilege)
{
	for (uint32_t k = 0; k < ch->views->n; k++) {
		const struct sql_view_level *l = &ch->views->levels[k];

		sql_need_column(l->need, index + 1, privilege);
		index = l->columns[index].below;
	}
}

/* Whether column i of level k is column `index` of the table. */
static bool
reaches(const struct sql_view_path *p, uint32_t k, uint32_t i, uint32_t index)
{
	for (; k < p->n; k++) {
		if (p->levels[k].columns[i].refusal)
			return false;
		i = p->levels[k].columns[i].below;
	}
	return i == index;
}

bool
sql_view_has_default(const struct sql_change *ch, uint32_t index)
{
	const struct sql_view_path *p = ch->views;

	for (uint32_t k = 0; p && k < p->n; k++)
		for (uint32_t i = 0; i < p->levels[k].view->n_columns; i++)
			if (sql_has_default(&p->levels[k].view->columns[i]) &&
			    reaches(p, k, i, index))
				return true;
	return false;
}

/* Whether the default of a view's column comes before that of the table. In
 * PostgreSQL a domain's does, and DEFAULT NULL does not; 0.4.0 had the reverse.
 */
static bool
hides_default(struct sql_bind *b, const struct cl_column *c,
    const struct cl_column *below)
{
	if (sql_written_for(b->arena, b->env, SQL_RELEASE_10))
		return c->default_sql.len > 0;
	return sql_has_default(c) || (c->domain && !below->generated);
}

struct err *
sql_target_default(struct sql_bind *b, const struct sql_change *ch,
    uint32_t index, struct expr **out)
{
	const struct sql_view_path *p = ch->views;

	for (uint32_t k = 0; p && k < p->n; k++) {
		const struct cl_view *v = p->levels[k].view;

		for (uint32_t i = 0; i < v->n_columns; i++) {
			if (!reaches(p, k, i, index))
				continue;
			TRY(sql_default_bind(
			    b, v->schema, &v->columns[i], out));
			if (*out && hides_default(b, &v->columns[i],
					&ch->table->columns[index]))
				return sql_assign(
				    b, ch->table, index, *out, out);
		}
	}
	return sql_bind_default(b, ch->table, index, out);
}
