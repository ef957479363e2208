/* Binds WITH. Each query is bound once, whatever the number of references. */
#include "sql/bind/change.h"
#include "sql/bind/stored.h"

static struct err *
invalid_recursion(struct sql_bind *b, const struct sql_bound_cte *cte,
    const char *where, int position)
{
	return err_at(ERR(b->arena, ERRCODE_INVALID_RECURSION,
			  "recursive reference to query \"%s\" must not appear "
			  "%s",
			  cte->ast->name, where),
	    position);
}

static struct err *
set_columns(struct sql_bind *b, struct sql_bound_cte *cte,
    const struct sql_out *outs, uint32_t n)
{
	const struct sql_cte *ast = cte->ast;

	if (ast->n_columns > n)
		return err_at(ERR(b->arena, ERRCODE_INVALID_COLUMN_REFERENCE,
				  "WITH query \"%s\" has %u columns available "
				  "but %u columns specified",
				  ast->name, n, ast->n_columns),
		    ast->position);
	cte->n_cols = cte->n_shown = n;
	/* SEARCH and CYCLE add up to three, and references copy one spare. */
	cte->cols = NEW_N(b->arena, struct sql_rel_col, n + 4);
	for (uint32_t i = 0; i < n; i++)
		cte->cols[i] = sql_column_like(
		    i < ast->n_columns ? ast->columns[i] : outs[i].name,
		    outs[i].expr, i);
	return NULL;
}

/* ---- recursion ---- */

static bool
is_union(const struct sql_stmt *s)
{
	return s->kind == SQL_STMT_SELECT &&
	       s->u.select->kind == SQL_SELECT_UNION;
}

/* Refuses the clauses that a recursive query cannot have. */
static struct err *
check_recursive(struct sql_bind *b, const struct sql_select *s)
{
	const struct sql_expr *at = s->order.n  ? s->order.items[0].expr
				    : s->offset ? s->offset
						: s->limit;
	const char *what = s->order.n  ? "ORDER BY"
			   : s->offset ? "OFFSET"
				       : "LIMIT";

	if (!at)
		return NULL;
	return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
			  "%s in a recursive query is not implemented", what),
	    sql_expr_position(at));
}

/* Returns the position of an aggregate in the query that reads r, or 0. */
static int
aggregate_over(const struct sql_bind *b, const struct sql_rel *r)
{
	for (uint32_t i = b->nest.n_queries; i-- > 0;) {
		const struct sql_query *q = b->nest.queries[i];

		for (uint32_t k = 0; k < q->n_rels; k++)
			if (q->rels[k] == r)
				return q->n_aggs ? q->aggs[0].position : 0;
	}
	return 0;
}

static struct err *
bind_first_term(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_bound_cte *cte,
    struct sql_query **term)
{
	struct sql_query *q;
	struct sql_out *outs;

	b->keep_unknown = true;
	TRY(sql_bind_select(b, outer, s, term));
	q = *term;
	/* The recursive term sees a literal without a type as text. */
	outs = arena_dup(b->arena, q->outs, q->n_visible * sizeof *outs);
	for (uint32_t i = 0; i < q->n_visible; i++)
		if (outs[i].expr->type == EX_UNKNOWN)
			outs[i].expr = ex_const(b->arena, val_null(EX_TEXT));
	TRY(set_columns(b, cte, outs, q->n_visible));
	return sql_add_search_columns(b, cte, false, term);
}

struct err *
sql_bind_terms(struct sql_bind *b, struct sql_scope *outer,
    const struct sql_select *s, struct sql_bound_cte *cte,
    struct sql_query *terms[2])
{
	int position;

	TRY(bind_first_term(b, outer, s->left, cte, &terms[0]));
	cte->state = SQL_CTE_RECURSING;
	cte->iteration = sql_boundary_open(b, NULL);
	b->keep_unknown = true;
	TRY(sql_bind_select(b, outer, s->right, &terms[1]));
	sql_boundary_close(b);
	if (!cte->working)
		return NULL;
	TRY(check_recursive(b, s));
	position = aggregate_over(b, cte->working);
	if (position)
		return err_at(ERR(b->arena, ERRCODE_INVALID_RECURSION,
				  "aggregate functions are not allowed in a "
				  "recursive query's recursive term"),
		    position);
	return sql_add_search_columns(b, cte, true, &terms[1]);
}

/* The rows of all iterations must have the types of the first term. */
static struct err *
check_types(struct sql_bind *b, const struct sql_bound_cte *cte)
{
	/* A text of 0.4.0 has passed with the modifiers of its domains. */
	bool stored = b->env->stored && !b->env->stored->recording;

	for (uint32_t i = 0; i < cte->n_shown; i++) {
		const struct sql_rel_col *c = &cte->cols[i];
		const struct sql_out *o = &cte->query->outs[i];
		struct err *e;

		if (c->type == o->expr->type &&
		    (stored || c->typmod == o->expr->typmod ||
			(c->domain && c->domain == o->expr->domain)))
			continue;
		e = ERR(b->arena, ERRCODE_DATATYPE_MISMATCH,
		    "recursive query \"%s\" column %u has type %s in "
		    "non-recursive term but type %s overall",
		    cte->ast->name, i + 1,
		    ex_type_format(b->arena, c->type, c->typmod),
		    ex_type_format(b->arena, o->expr->type, o->expr->typmod));
		err_hint(e, "Cast the output of the non-recursive term to the "
			    "correct type.");
		return err_at(e, o->position);
	}
	return NULL;
}

/* The recursive term was bound with the first term's domains. If it takes one
 * column out of its domain, it may copy that value to any other column. */
static void
settle_domains(struct sql_bound_cte *cte)
{
	bool lost = false;

	for (uint32_t i = 0; i < cte->n_shown; i++)
		lost |= cte->cols[i].domain != cte->query->outs[i].expr->domain;
	for (uint32_t i = 0; lost && i < cte->n_shown; i++)
		cte->cols[i].domain = 0;
}

/* ---- one query ---- */

static struct err *
bind_body(struct sql_bind *b, struct sql_ctes *in, struct sql_bound_cte *cte)
{
	const struct sql_cte *ast = cte->ast;

	TRY(sql_check_stack(b->arena, ast->position));
	if (ast->query->kind != SQL_STMT_SELECT) {
		TRY(sql_bind_writing_cte(b, cte));
		return set_columns(
		    b, cte, cte->change->returning, cte->change->n_returning);
	}
	if (in->recursive && is_union(ast->query))
		b->nest.recursing = cte;
	TRY(sql_bind_select(b, in->outer, ast->query->u.select, &cte->query));
	if (cte->working) {
		settle_domains(cte);
		return check_types(b, cte);
	}
	if (ast->search || ast->cycle)
		return err_at(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				  "WITH query is not recursive"),
		    ast->position);
	return set_columns(b, cte, cte->query->outs, cte->query->n_visible);
}

/* Binds a query at the place of its WITH clause, also when a reference from an
 * earlier query of WITH RECURSIVE asks for it. */
static struct err *
bind_cte(struct sql_bind *b, struct sql_ctes *in, struct sql_bound_cte *cte)
{
	struct sql_nested *found = &b->nest.found;
	struct sql_nesting place = b->nest;
	struct sql_bound_cte *current = in->current;
	const struct sql_ctes *ctes = b->ctes;
	bool keep_unknown = b->keep_unknown;

	b->ctes = in;
	b->nest.boundary = in->boundary;
	b->nest.restriction = cte->restriction = in->restriction;
	b->nest.recursing = NULL;
	b->keep_unknown = false;
	in->current = cte;
	cte->state = SQL_CTE_BINDING;
	cte->boundary = sql_boundary_open(b, NULL);
	TRY(bind_body(b, in, cte));
	sql_boundary_close(b);
	cte->state = SQL_CTE_BOUND;
	found->ctes = arena_more(b->arena, found->ctes, found->n_ctes,
	    &found->ctes_cap, sizeof *found->ctes);
	cte->number = found->n_ctes;
	found->ctes[found->n_ctes++] = cte;
	in->current = current;
	b->ctes = ctes;
	b->nest.boundary = place.boundary;
	b->nest.restriction = place.restriction;
	b->nest.recursing = place.recursing;
	b->keep_unknown = keep_unknown;
	return NULL;
}

struct err *
sql_bind_with(
    struct sql_bind *b, struct sql_scope *outer, const struct sql_with *with)
{
	struct sql_ctes *in;

	if (!with)
		return NULL;
	in = NEW(b->arena, struct sql_ctes);
	*in = (struct sql_ctes){.up = b->ctes,
	    .items = NEW_N(b->arena, struct sql_bound_cte, with->n),
	    .recursive = with->recursive,
	    .outer = outer,
	    .boundary = b->nest.boundary,
	    .restriction = b->nest.restriction,
	    .names = map_new(b->arena)};
	for (uint32_t i = 0; i < with->n; i++) {
		const struct sql_cte *ast = &with->items[i];

		if (map_get(in->names, str_c(ast->name)))
			return err_at(
			    ERR(b->arena, ERRCODE_DUPLICATE_ALIAS,
				"WITH query name \"%s\" specified more "
				"than once",
				ast->name),
			    ast->position);
		in->items[i].ast = ast;
		in->items[i].kind = ast->query->kind;
		in->items[i].clause = in;
		map_put(in->names, str_c(ast->name), &in->items[i]);
	}
	for (uint32_t i = 0; i < with->n; i++)
		if (in->items[i].state == SQL_CTE_UNBOUND)
			TRY(bind_cte(b, in, &in->items[i]));
	b->ctes = in;
	return NULL;
}

struct err *
sql_with_open(struct sql_bind *b, const struct sql_with *with)
{
	return sql_bind_with(b, NULL, with);
}

/* ---- references ---- */

static struct sql_rel *
rel_of_cte(
    struct sql_bind *b, struct sql_bound_cte *cte, enum sql_rel_kind kind)
{
	struct sql_rel *r = NEW(b->arena, struct sql_rel);

	*r = (struct sql_rel){.kind = kind,
	    .name = cte->ast->name,
	    .aliased = true,
	    .with = cte,
	    .cte = true,
	    .n_cols = cte->n_cols,
	    .cols = arena_dup(
		b->arena, cte->cols, (cte->n_cols + 1) * sizeof *cte->cols)};
	return r;
}

/* A reference to a query from its own body. */
static struct err *
self_reference(struct sql_bind *b, struct sql_bound_cte *cte, int position,
    struct sql_rel **out)
{
	const struct sql_cte *ast = cte->ast;
	const struct sql_restriction *r = b->nest.restriction;

	if (cte->clause->current != cte)
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "mutual recursion between WITH items is not "
				  "implemented"),
		    ast->position);
	if (!is_union(ast->query))
		return err_at(
		    ERR(b->arena, ERRCODE_INVALID_RECURSION,
			"recursive query \"%s\" %s", ast->name,
			ast->query->kind == SQL_STMT_SELECT
			    ? "does not have the form non-recursive-term UNION "
			      "[ALL] recursive-term"
			    : "must not contain data-modifying statements"),
		    ast->position);
	if (r != cte->restriction)
		return invalid_recursion(b, cte, r->where, position);
	if (cte->state == SQL_CTE_BINDING)
		return invalid_recursion(
		    b, cte, "within its non-recursive term", position);
	if (cte->working)
		return invalid_recursion(b, cte, "more than once", position);
	sql_boundary_need(b, cte->iteration);
	*out = cte->working = rel_of_cte(b, cte, SQL_REL_WORKING);
	return NULL;
}

struct err *
sql_find_cte(
    struct sql_bind *b, const struct sql_name *name, struct sql_rel **out)
{
	struct sql_bound_cte *cte = NULL;

	*out = NULL;
	if (name->schema || name->catalog)
		return NULL;
	for (const struct sql_ctes *in = b->ctes; in && !cte; in = in->up) {
		cte = map_get(in->names, str_c(name->name));
		if (cte && !in->recursive && cte->state != SQL_CTE_BOUND)
			cte = NULL;
	}
	if (!cte)
		return NULL;
	if (cte->state == SQL_CTE_UNBOUND)
		TRY(bind_cte(b, cte->clause, cte));
	if (cte->state != SQL_CTE_BOUND)
		return self_reference(b, cte, name->position, out);
	if (cte->change && !cte->n_cols)
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "WITH query \"%s\" does not have a RETURNING "
				  "clause",
				  name->name),
		    name->position);
	sql_boundary_need(b, cte->boundary->needs);
	cte->n_refs++;
	if (cte->boundary->volatile_)
		sql_note_volatile(b);
	*out = rel_of_cte(b, cte, SQL_REL_CTE);
	return NULL;
}
