#include "sql/bind/view.h"

#include "cluster/oid.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/column_use.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/large_object.h"
#include "sql/bind/locale.h"
#include "sql/bind/privilege.h"
#include "sql/bind/stored.h"
#include "sql/routine/domains.h"

/* ---- CREATE VIEW ---- */

static struct err *
check_no_writes(struct arena *a, const struct sql_select *query)
{
	for (uint32_t i = 0; query->with && i < query->with->n; i++)
		if (query->with->items[i].query->kind != SQL_STMT_SELECT)
			return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "views must not contain data-modifying statements "
			    "in WITH");
	return NULL;
}

struct err *
sql_view_define(struct arena *a, const struct sql_env *env,
    const struct sql_stmt *stmt, struct cl_view *out)
{
	const struct sql_create_view *cv = stmt->u.create_view;
	const struct sql_stmt select = {
	    .kind = SQL_STMT_SELECT, .u.select = cv->query};
	struct sql_env *session = arena_dup(a, env, sizeof *env), *recording;
	struct sql_prepared *query;
	struct cl_column *columns;

	TRY(check_no_writes(a, cv->query));
	/* LIKE and the row type apply the modifiers of a view's columns. */
	session->for_table = !sql_written_for(a, env, SQL_RELEASE_10);
	recording = sql_recording_env(a, session);
	TRY(sql_prepare(a, recording, &select, NULL, 0, &query));
	if (cv->n_columns > query->n_columns)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "CREATE VIEW specifies more column names than columns");
	if (query->n_columns > CL_COLUMNS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	columns = NEW_N(a, struct cl_column, query->n_columns + 1);
	for (uint32_t i = 0; i < query->n_columns; i++) {
		const struct sql_column_out *c = &query->columns[i];

		columns[i] = (struct cl_column){.id = i + 1,
		    .name = str_c(i < cv->n_columns ? cv->columns[i] : c->name),
		    .type = c->type,
		    .typmod = sql_derived_typmod(a, env, c),
		    .domain = c->domain};
		sql_column_collate_like(a, env, query, i, &columns[i]);
	}
	out->columns = columns;
	out->n_columns = query->n_columns;
	out->definition = sql_recorded(recording, stmt->text);
	return NULL;
}

struct cl_view
sql_matview_as_view(struct arena *a, const struct cl_table *t)
{
	struct cl_column *columns =
	    NEW_N(a, struct cl_column, t->n_columns + 1);
	struct cl_view v = {.id = cl_table_oid(t),
	    .schema = t->schema,
	    .owner = t->owner,
	    .name = t->name,
	    .columns = columns,
	    .definition = *t->query};

	for (uint32_t i = 0; i < t->n_columns; i++)
		if (sql_column_visible(&t->columns[i]))
			columns[v.n_columns++] = t->columns[i];
	return v;
}

/* ---- reading ---- */

static struct err *
check_recursion(const struct sql_bind *b, const struct cl_view *v)
{
	const struct sql_stored_names *s = b->env->stored;

	for (; s; s = s->up)
		if (s->view == v->id)
			return ERR(b->arena, ERRCODE_INVALID_OBJECT_DEFINITION,
			    "infinite recursion detected in rules for "
			    "relation \"%.*s\"",
			    STR_FMT(v->name));
	return NULL;
}

static struct err *
no_longer_fits(struct arena *a, const struct cl_view *v)
{
	return err_hint(ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
			    "the query of view \"%.*s\" no longer returns the "
			    "view's columns",
			    STR_FMT(v->name)),
	    "Drop the view and create it again.");
}

/* The query sees neither the statement's WITH queries nor its columns. */
static struct err *
bind_definition(
    struct sql_bind *b, const struct cl_view *v, struct sql_query **out)
{
	struct sql_env *own =
	    sql_relation_env(b->arena, b->env, v->schema, &v->definition);
	const struct sql_ctes *ctes = b->ctes;
	const struct sql_env *env = b->env;
	uint32_t definer = b->definer;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n;

	/* Views that each read the one before twice take exponential time. */
	if (env->ex->breathe)
		TRY(env->ex->breathe(env->ex->arg, b->arena));
	TRY(arena_check(b->arena));
	TRY(sql_parse(b->arena, v->definition.text, &stmts, &n));
	if (n != 1 || stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return ERR(b->arena, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of view \"%.*s\"", STR_FMT(v->name));
	own->stored->view = v->id;
	b->env = own;
	b->ctes = NULL;
	b->definer = sql_view_definer(env->catalog, v);
	e = sql_bind_select(b, NULL, stmts[0].u.create_view->query, out);
	b->definer = definer;
	b->env = env;
	b->ctes = ctes;
	TRY(e);
	return (*out)->n_visible == v->n_columns ? NULL
						 : no_longer_fits(b->arena, v);
}

/* A column of an open table may have changed its type; the view's has not. */
static struct err *
keep_types(struct sql_bind *b, const struct cl_view *v, struct sql_query **q)
{
	bool same = true;

	for (uint32_t i = 0; i < v->n_columns; i++)
		same = same && (*q)->outs[i].expr->type == v->columns[i].type;
	if (same)
		return NULL;
	TRY(sql_wrap_query(b, q));
	for (uint32_t i = 0; i < v->n_columns; i++) {
		struct expr **e = &(*q)->outs[i].expr;

		if (sql_coerce(b, *e, v->columns[i].type, v->columns[i].typmod,
			EX_EXPLICIT, e))
			return no_longer_fits(b->arena, v);
	}
	return NULL;
}

/* A reader's expressions must not see the rows that a security_barrier view
 * filters out. */
static struct err *
add_barrier(struct sql_bind *b, const struct cl_view *v, struct sql_query **q)
{
	if (!sql_view_has_option(v, STR("security_barrier")))
		return NULL;
	TRY(sql_wrap_query(b, q));
	(*q)->barrier = true;
	return NULL;
}

struct err *
sql_view_rows(
    struct sql_bind *b, const struct cl_view *v, struct sql_query **out)
{
	struct err *e;

	TRY(check_recursion(b, v));
	e = bind_definition(b, v, out);
	if (e) {
		e->position = 0; /* it is one in the view's text */
		return e;
	}
	TRY(keep_types(b, v, out));
	return add_barrier(b, v, out);
}

bool
sql_view_drops_domain(
    struct arena *a, const struct sql_env *env, uint32_t view, uint32_t i)
{
	const struct cl_object *o = cl_find(env->catalog, CL_VIEW, view);
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_query *q;

	return o && i < o->u.view.n_columns &&
	       !bind_definition(&b, &o->u.view, &q) && !q->outs[i].expr->domain;
}

int32_t
sql_view_former_typmod(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, uint32_t i)
{
	struct sql_stmt *stmts, select = {.kind = SQL_STMT_SELECT};
	struct sql_prepared *query;
	size_t n;

	if (sql_parse(a, v->definition.text, &stmts, &n) || n != 1 ||
	    stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return v->columns[i].typmod;
	select.u.select = stmts[0].u.create_view->query;
	if (sql_prepare(a, sql_stored_env(a, env, &v->definition), &select,
		NULL, 0, &query) ||
	    i >= query->n_columns)
		return v->columns[i].typmod;
	return query->columns[i].typmod;
}

/* Another view sees only the columns that this one had when it was created. */
static void
name_columns(struct sql_bind *b, const struct sql_name *name,
    const struct cl_view *v, struct sql_rel *r)
{
	const struct cl_reference *seen =
	    b->env->stored ? sql_stored_find(b->env->stored, false, name)
			   : NULL;

	if (seen && seen->n_columns < r->n_cols)
		r->n_later = r->n_cols - seen->n_columns;
	for (uint32_t i = 0; i < r->n_cols; i++)
		r->cols[i].name = arena_cstr(b->arena,
		    seen && i < seen->n_columns ? seen->columns[i].name
						: v->columns[i].name);
	/* The view's own names for the fields of a row type stay inside it. */
	for (uint32_t i = 0; i < r->n_cols; i++)
		if (ex_type_kind(r->cols[i].type) != EX_KIND_BUILTIN)
			r->cols[i].shape = NULL;
}

/* ---- relations that the server defines by a query ---- */

/* The text names only objects of the system schemas. */
static struct err *
bind_text(struct sql_bind *b, const struct sql_env *names, const char *text,
    struct sql_query **out)
{
	const struct sql_ctes *ctes = b->ctes;
	const struct sql_env *env = b->env;
	struct sql_stmt *stmts;
	struct err *e;
	size_t n;

	TRY(sql_parse(b->arena, str_c(text), &stmts, &n));
	ASSERT(n == 1 && stmts[0].kind == SQL_STMT_SELECT);
	b->env = names;
	b->ctes = NULL;
	e = sql_bind_select(b, NULL, stmts[0].u.select, out);
	b->env = env;
	b->ctes = ctes;
	if (e)
		e->position = 0;
	return e;
}

/* Columns are matched by name; one that the query lacks is NULL. */
static struct err *
bind_builtin(struct sql_bind *b, const char *text, struct sql_query **out)
{
	return bind_text(b,
	    sql_stored_env(b->arena, b->env, &(struct cl_stored_sql){0}), text,
	    out);
}

/* Reads the hidden tables with the privileges of their owner. */
static struct err *
bind_large_objects(
    struct sql_bind *b, uint32_t relation, struct sql_query **out)
{
	const uint32_t definer = b->definer;
	struct err *e;

	b->definer = CL_ROLE_POSTGRES;
	e = bind_text(b, sql_lo_env(b->arena, b->env),
	    sql_lo_query(b->env, relation), out);
	b->definer = definer;
	return e;
}

struct err *
sql_bind_system_view(
    struct sql_bind *b, const struct sql_virtual *v, struct sql_rel **out)
{
	struct sql_out *outs = NEW_N(b->arena, struct sql_out, v->n_columns);
	struct sql_query *q;

	TRY(v->query ? bind_builtin(b, v->query, &q)
		     : bind_large_objects(b, v->oid, &q));
	TRY(sql_wrap_query(b, &q));
	for (uint32_t i = 0; i < v->n_columns; i++) {
		const struct sql_virtual_column *c = &v->columns[i];
		struct expr *e = ex_const(b->arena, val_null(c->type));

		for (uint32_t k = 0; k < q->n_visible; k++)
			if (strcmp(q->outs[k].name, c->name) == 0)
				e = q->outs[k].expr;
		outs[i].name = c->name;
		TRY(sql_coerce(b, e, c->type, -1, EX_EXPLICIT, &outs[i].expr));
	}
	q->outs = outs;
	q->n_outs = q->n_visible = v->n_columns;
	*out = sql_rel_query(b, q, v->name);
	(*out)->aliased = false;
	(*out)->schema = v->schema;
	return NULL;
}

static struct err *
bind_sequence(struct sql_bind *b, const struct sql_name *name,
    const struct cl_object *o, struct sql_rel **out)
{
	struct sql_query *q;

	(void)sql_bind_need(b, CL_SEQUENCE, o->id, CL_SELECT);
	TRY(bind_builtin(b,
	    arena_printf(b->arena, "SELECT * FROM skaidb.sequence_state(%u)",
		cl_object_oid(o)),
	    &q));
	*out = sql_rel_query(b, q, name->name);
	(*out)->aliased = false;
	(*out)->schema = name->schema;
	return NULL;
}

struct err *
sql_bind_view(
    struct sql_bind *b, const struct sql_name *name, struct sql_rel **out)
{
	const struct cl_object *o, *schema;
	struct sql_need *need;
	struct sql_query *q;

	*out = NULL;
	TRY(sql_find_relation(b->arena, b->env, name, &o));
	if (o->kind == CL_SEQUENCE)
		return bind_sequence(b, name, o, out);
	if (o->kind != CL_VIEW)
		return NULL;
	need = sql_bind_need(b, CL_VIEW, o->id, CL_SELECT);
	TRY(sql_view_rows(b, &o->u.view, &q));
	*out = sql_rel_query(b, q, name->name);
	schema = cl_find(b->env->catalog, CL_SCHEMA, o->u.view.schema);
	(*out)->aliased = false;
	(*out)->need = need;
	(*out)->row_type = EX_USER_TYPE(EX_KIND_TABLE_ROW, o->id);
	(*out)->schema =
	    schema ? arena_cstr(b->arena, schema->u.schema.name) : NULL;
	name_columns(b, name, &o->u.view, *out);
	return NULL;
}

/* ---- the columns that a view reads ---- */

struct err *
sql_view_text_bind(struct sql_bind *b, struct str text)
{
	struct sql_stmt *stmts;
	struct sql_query *q;
	size_t n;

	TRY(sql_parse(b->arena, text, &stmts, &n));
	if (n != 1 || stmts[0].kind != SQL_STMT_CREATE_VIEW)
		return ERR(b->arena, ERRCODE_DATA_CORRUPTED,
		    "malformed definition of a view");
	return sql_bind_select(b, NULL, stmts[0].u.create_view->query, &q);
}

struct err *
sql_view_target_list(struct arena *a, const struct sql_env *env,
    const struct cl_view *v, struct str *out)
{
	struct sql_bind b = {.arena = a, .env = env};
	struct sql_query *q;
	struct buf text;

	TRY(bind_definition(&b, v, &q));
	buf_init(&text, a);
	buf_printf(&text, "({QUERY :commandType 1 :targetList (");
	for (uint32_t i = 0; i < q->n_visible; i++) {
		bool plain = q->kind == SQL_SELECT_PLAIN;

		buf_printf(&text,
		    "%s{TARGETENTRY :resno %u :resorigtbl %u :resorigcol %d "
		    ":resjunk false}",
		    i ? " " : "", i + 1, plain ? q->outs[i].table : 0,
		    plain ? q->outs[i].attnum : 0);
	}
	buf_printf(&text, ")})");
	*out = buf_view(&text);
	return NULL;
}
