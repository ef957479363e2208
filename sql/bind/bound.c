/* Walking and rewriting bound expressions.  Trees may be deeper than a fiber's
 * stack could follow, so both keep their place in memory of their own. */
#include "expr/property.h"
#include "sql/bind/bind_int.h"

/* ---- looking ---- */

bool
sql_expr_any(const struct expr *e, bool (*fn)(const struct expr *e, void *arg),
    void *arg)
{
	return ex_any_node(e, fn, arg);
}

static bool
is_of_kind(const struct expr *e, void *kind)
{
	return e->node == *(const enum ex_node *)kind;
}

bool
sql_expr_has(const struct expr *e, enum ex_node kind)
{
	return sql_expr_any(e, is_of_kind, &kind);
}

static bool
is_column_at(const struct expr *e, void *position)
{
	return e->node == EX_COLUMN && e->u.col == *(const uint32_t *)position;
}

bool
sql_expr_reads(const struct expr *e, uint32_t position)
{
	return sql_expr_any(e, is_column_at, &position);
}

static bool
mark_column(const struct expr *e, void *read)
{
	if (e->node == EX_COLUMN)
		((bool *)read)[e->u.col] = true;
	return false;
}

void
sql_mark_columns(const struct expr *e, bool *read)
{
	if (e)
		sql_expr_any(e, mark_column, read);
}

static bool
is_mutable(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->volatility != EX_IMMUTABLE;
}

bool
sql_expr_mutable(const struct expr *e)
{
	return sql_expr_any(e, is_mutable, NULL);
}

bool
sql_is_variable(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_COLUMN || e->node == EX_BOUND;
}

bool
sql_is_set_call(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->set;
}

bool
sql_is_stored_call(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->stored;
}

bool
sql_is_volatile_call(const struct expr *e, void *arg)
{
	(void)arg;
	return e->node == EX_CALL && e->u.func->volatility == EX_VOLATILE;
}

bool
sql_expr_volatile(const struct expr *e)
{
	return sql_expr_any(e, sql_is_volatile_call, NULL);
}

static bool
note_left(const struct expr *e, void *arg)
{
	int *at = arg;

	if (e->position && (!*at || e->position < *at))
		*at = e->position;
	return false;
}

int
sql_leftmost(const struct expr *e)
{
	int at = 0;

	sql_expr_any(e, note_left, &at);
	return at;
}

/* ---- rewriting ---- */

struct rewrite {
	struct rewrite *up;
	struct expr *e;
	struct expr *own; /* a copy, once something in it changed */
	uint32_t next;
};

struct rewriter {
	struct arena *arena;
	const struct sql_rewrite *how;
	struct rewrite *top, *spare;
};

static void
push(struct rewriter *r, struct expr *e)
{
	struct rewrite *f = r->spare;

	if (f)
		r->spare = f->up;
	else
		f = NEW(r->arena, struct rewrite);
	*f = (struct rewrite){.up = r->top, .e = e};
	r->top = f;
}

static void
replace_arg(struct rewriter *r, struct rewrite *f, struct expr *x)
{
	uint32_t i = f->next++;

	if (x == f->e->args[i])
		return;
	if (!f->own) {
		f->own = arena_dup(r->arena, f->e, sizeof *f->e);
		f->own->args = arena_dup(
		    r->arena, f->e->args, f->e->n_args * sizeof *f->e->args);
	}
	f->own->args[i] = x;
}

/* What is done before a node's arguments; *out NULL: go on with them. */
static struct err *
enter(struct rewriter *r, struct expr *e, struct expr **out)
{
	*out = NULL;
	if (r->how->before)
		TRY(r->how->before(e, r->how->arg, out));
	if (!*out && e->n_args == 0)
		*out = e;
	return NULL;
}

static struct expr *
leave(struct rewriter *r)
{
	struct rewrite *f = r->top;
	struct expr *done = f->own ? f->own : f->e;

	if (r->how->after)
		done = r->how->after(done, r->how->arg);
	r->top = f->up;
	f->up = r->spare;
	r->spare = f;
	return done;
}

struct err *
sql_expr_rewrite(struct arena *a, struct expr *e, const struct sql_rewrite *how,
    struct expr **out)
{
	struct rewriter r = {.arena = a, .how = how};

	TRY(enter(&r, e, out));
	if (*out)
		return NULL;
	push(&r, e);
	while (r.top) {
		struct rewrite *f = r.top;
		struct expr *x;

		if (f->next == f->e->n_args) {
			x = leave(&r);
			if (r.top)
				replace_arg(&r, r.top, x);
			else
				*out = x;
			continue;
		}
		TRY(enter(&r, f->e->args[f->next], &x));
		if (x)
			replace_arg(&r, f, x);
		else
			push(&r, f->e->args[f->next]);
	}
	return NULL;
}

struct expr *
sql_only_if(struct arena *a, struct expr *guard, struct expr *e)
{
	struct expr *arm[2] = {guard, e};

	return guard ? ex_op(a, EX_CASE, e->type, arena_dup(a, arm, sizeof arm),
			   2)
		     : e;
}
