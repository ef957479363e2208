/* Binds functions in FROM: ROWS FROM, column definition lists, ORDINALITY. */
#include "expr/set.h"
#include "sql/bind/bind_json.h"
#include "sql/bind/bind_xml.h"
#include "sql/bind/collate.h"
#include "sql/bind/compatibility.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored_fields.h"
#include "sql/routine/domains.h"
#include "sql/routine/inline_set.h"
#include "sql/routine/resolve.h"

static struct err *
syntax_error(struct sql_bind *b, const char *message, int position)
{
	return err_at(
	    ERR(b->arena, ERRCODE_SYNTAX_ERROR, "%s", message), position);
}

static struct err *
shape_of_defs(struct sql_bind *b, const struct sql_field_defs *defs,
    const struct ex_shape **out)
{
	struct ex_field *fields = NEW_N(b->arena, struct ex_field, defs->n);
	struct ex_shape *shape = NEW(b->arena, struct ex_shape);

	if (defs->n > CL_COLUMNS_MAX)
		return ERR(b->arena, ERRCODE_TOO_MANY_COLUMNS,
		    "column definition lists can have at most %d entries",
		    CL_COLUMNS_MAX);
	for (uint32_t i = 0; i < defs->n; i++) {
		const struct sql_typename *name = defs->items[i].type;
		struct sql_declared t;

		TRY(sql_type_find(b->arena, b->env, name, &t));
		if (t.domain)
			return sql_unsupported_at(b->arena, name->name.position,
			    "domains in column definition lists");
		TRY(sql_check_collation(b->arena, b->env,
		    defs->items[i].collation, t.type, &(uint32_t){0}));
		fields[i] = (struct ex_field){.name = defs->items[i].name,
		    .type = t.type,
		    .typmod = t.typmod};
		for (uint32_t k = 0; k < i; k++)
			if (strcmp(fields[k].name, fields[i].name) == 0)
				return ERR(b->arena, ERRCODE_DUPLICATE_COLUMN,
				    "column name \"%s\" specified more than "
				    "once",
				    fields[i].name);
	}
	*shape = (struct ex_shape){defs->n, fields, NULL};
	*out = shape;
	return NULL;
}

/* Finds the columns of a call: those of its type, or of the definition list. */
static struct err *
find_shape(struct sql_bind *b, const struct sql_field_defs *defs,
    struct sql_rel_call *c)
{
	const struct expr *e = c->call;
	bool own = e->node == EX_CALL && e->u.func->columns.n > 1;

	/* The call has the columns with their polymorphic types resolved. */
	c->shape = own ? (e->shape ? e->shape : &e->u.func->columns)
		       : sql_seen_shape(b, e);
	if (!defs->n && e->type == EX_RECORD && !c->shape)
		return syntax_error(b,
		    "a column definition list is required for functions "
		    "returning \"record\"",
		    e->position);
	if (!defs->n)
		return NULL;
	if (own || e->type != EX_RECORD)
		return syntax_error(b,
		    own        ? "a column definition list is redundant for a "
				 "function "
				 "with OUT parameters"
		    : c->shape ? "a column definition list is redundant for a "
				 "function "
				 "returning a named composite type"
			       : "a column definition list is only allowed for "
				 "functions returning \"record\"",
		    defs->items[0].position);
	TRY(shape_of_defs(b, defs, &c->shape));
	c->call->shape = c->shape;
	sql_routine_set_shape(c->call);
	return NULL;
}

static bool
find_set(const struct expr *e, void *arg)
{
	if (!ex_is_set(e))
		return false;
	*(int *)arg = e->position;
	return true;
}

static struct err *
bind_call(struct sql_ectx *c, const struct sql_from_call *given,
    struct sql_rel_call *out)
{
	int position = 0;

	TRY(sql_bind_expr(c, given->call, &out->call));
	TRY(sql_settle_text(c->b, out->call, &out->call));
	for (uint32_t i = 0; i < out->call->n_args; i++)
		if (sql_expr_any(out->call->args[i], find_set, &position))
			return err_at(
			    ERR(c->b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				"set-returning functions must appear at top "
				"level of FROM"),
			    position);
	return find_shape(c->b, &given->defs, out);
}

/* unnest(a, b) stands for ROWS FROM (unnest(a), unnest(b)). */
static bool
is_multiple_unnest(const struct sql_from_call *c)
{
	const struct sql_expr *e = c->call;

	return e->kind == SQL_E_CALL && e->n_args > 1 && !c->defs.n &&
	       !e->u.call->name.schema && !e->u.call->variadic &&
	       strcmp(e->u.call->name.name, "unnest") == 0;
}

static struct err *
list_calls(struct sql_bind *b, const struct sql_from *f,
    struct sql_from_call **out, uint32_t *n)
{
	const struct sql_field_defs *defs = &f->u.function.defs;
	uint32_t cap = 0;

	for (uint32_t i = 0; i < f->u.function.n_calls; i++) {
		const struct sql_from_call *c = &f->u.function.calls[i];
		bool several = is_multiple_unnest(c);

		for (uint32_t k = 0; k < (several ? c->call->n_args : 1); k++) {
			struct sql_expr *e =
			    arena_dup(b->arena, c->call, sizeof *e);

			e->args += k;
			e->n_args = several ? 1 : e->n_args;
			*out =
			    arena_more(b->arena, *out, *n, &cap, sizeof **out);
			(*out)[(*n)++] = (struct sql_from_call){e, c->defs};
		}
	}
	if (!defs->n)
		return NULL;
	if (*n == 1 && !f->u.function.ordinality && !(*out)[0].defs.n) {
		(*out)[0].defs = *defs;
		return NULL;
	}
	return syntax_error(b,
	    *n > 1
		? (f->u.function.rows_from
			  ? "ROWS FROM() with multiple functions cannot have "
			    "a column definition list"
			  : "UNNEST() with multiple arguments cannot have a "
			    "column definition list")
	    : f->u.function.ordinality
		? "WITH ORDINALITY cannot be used with a column definition list"
		: "multiple column definition lists are not allowed for the "
		  "same function",
	    defs->items[0].position);
}

static void
add_column(struct sql_bind *b, struct sql_rel *r, uint32_t *cap,
    struct sql_rel_col col)
{
	r->cols =
	    arena_more(b->arena, r->cols, r->n_cols, cap, sizeof *r->cols);
	col.id = r->n_cols;
	r->cols[r->n_cols++] = col;
}

/* `name` is that of a single column whose function does not name it. */
static void
add_columns(struct sql_bind *b, struct sql_rel *r, uint32_t *cap,
    const struct sql_rel_call *c, struct sql_field_defs defs, const char *name)
{
	const struct expr *e = c->call;

	if (e->node == EX_CALL && e->u.func->columns.n == 1)
		name = e->u.func->columns.fields[0].name;
	if (!c->shape)
		add_column(b, r, cap, sql_column_like(name, e, 0));
	for (uint32_t i = 0; c->shape && i < c->shape->n; i++) {
		const struct ex_field *field = &c->shape->fields[i];
		uint32_t domain =
		    sql_xml_column_domain(e, i) | sql_json_column_domain(e, i);
		const struct cl_column *declared =
		    sql_field_column(b->env->catalog, e->type, i);
		struct ex_collation collation =
		    domain ? sql_declared_collation(b, domain, NULL)
			   : sql_column_collation(declared);

		if (defs.n && defs.items[i].collation)
			(void)sql_check_collation(b->arena, b->env,
			    defs.items[i].collation, field->type,
			    &collation.id);
		if (defs.n && defs.items[i].collation &&
		    sql_is_name_type(field->type))
			collation.is_default =
			    sql_names_keep_default(b->arena, b->env);
		add_column(b, r, cap,
		    (struct sql_rel_col){.name = field->name,
			.type = field->type,
			.typmod = field->typmod,
			.domain =
			    domain ? domain : sql_field_domain(b, e->type, i),
			.collation = collation});
	}
}

/* Stored SQL cannot name the fields that the type has gained since, but they
 * are part of the whole row. */
static void
add_later_fields(struct sql_bind *b, struct sql_rel *r, uint32_t *cap)
{
	const struct ex_shape *seen = r->calls[0].shape;
	const struct ex_shape *now = sql_shape_of(b, r->calls[0].call);

	if (!now || now->n <= seen->n)
		return;
	r->calls[0].shape = now;
	r->n_cols = 0;
	add_columns(b, r, cap, r->calls, (struct sql_field_defs){0}, NULL);
	r->n_later = now->n - seen->n;
	for (uint32_t i = 0; i < seen->n; i++)
		r->cols[i].name = seen->fields[i].name;
}

struct err *
sql_bind_from_function(struct sql_bind *b, struct sql_scope *s,
    const struct sql_from *f, struct sql_rel **out)
{
	/* The arguments may read the items to the left without LATERAL. */
	struct sql_scope view = {
	    .outer = s->outer, .query = s->query, .lateral = true};
	struct sql_ectx c = {.b = b,
	    .scope = &view,
	    .clause = "functions in FROM",
	    .sets = true};
	struct sql_rel *r = *out = NEW(b->arena, struct sql_rel);
	struct sql_from_call *given = NULL;
	uint32_t cap = 0;

	TRY(list_calls(b, f, &given, &r->n_calls));
	ASSERT(given != NULL);
	r->kind = SQL_REL_FUNCTION;
	r->name = sql_figure_colname(given[0].call);
	r->aliased = true;
	r->ordinality = f->u.function.ordinality;
	r->calls = NEW_N(b->arena, struct sql_rel_call, r->n_calls);
	for (uint32_t i = 0; i < r->n_calls; i++) {
		TRY(bind_call(&c, &given[i], &r->calls[i]));
		add_columns(b, r, &cap, &r->calls[i], given[i].defs,
		    r->n_calls == 1 && f->alias.name
			? f->alias.name
			: sql_figure_colname(given[i].call));
		TRY(sql_check_targets(b, r->n_cols));
	}
	if (r->ordinality)
		add_column(b, r, &cap,
		    (struct sql_rel_col){
			.name = "ordinality", .type = EX_INT8, .typmod = -1});
	if (r->ordinality || r->n_calls > 1)
		return NULL;
	if (r->calls[0].shape && r->calls[0].call->type != EX_RECORD &&
	    !sql_written_for(b->arena, b->env, SQL_RELEASE_9))
		r->result_type = r->calls[0].call->type;
	if (r->result_type && b->env->stored)
		add_later_fields(b, r, &cap);
	sql_inline_set(b, s, r);
	return NULL;
}
