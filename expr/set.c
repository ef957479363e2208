/* The caller's side of the protocol of set-returning functions. */
#include "expr/set.h"

#include "expr/expr_int.h"
#include "expr/guarded.h"
#include "expr/property.h"
#include "expr/record/record.h"
#include "expr/routines.h"

struct ex_rows {
	struct ex_ctx ctx;
	const struct expr *e;
	const struct ex_set *set; /* NULL: one row, `single` */
	void *state;
	bool opened, done;
	struct val single;
	uint32_t n_columns;
	struct val *columns;
};

bool
ex_is_set(const struct expr *e)
{
	return e->node == EX_CALL && e->u.func->set;
}

/* One call of the body's open or next. */
struct step {
	struct ex_rows *rows;
	const struct ex_ctx *ctx;
	const struct val *args;
	uint32_t n;
};

static struct err *
call_body(void *arg)
{
	const struct step *s = arg;
	struct ex_rows *r = s->rows;

	return r->opened ? r->set->next(s->ctx, r->state, r->columns, &r->done)
			 : r->set->open(s->ctx, s->args, s->n, &r->state);
}

static struct err *
run_step(struct step *s)
{
	if (!s->rows->opened)
		TRY(ex_admit_call(s->ctx, s->rows->e->u.func));
	return ex_only_computes(s->rows->e->u.func)
		   ? ex_guarded(s->ctx->arena, s->ctx->env, call_body, s)
		   : call_body(s);
}

static struct err *
open_set(struct ex_rows *r)
{
	const struct expr *e = r->e;
	struct arena *a = r->ctx.arena;
	struct val *args = NEW_N(a, struct val, e->n_args + 1);
	uint32_t n =
	    e->u.func->properties & EX_LAZY_AFTER_FIRST ? 1 : e->n_args;

	for (uint32_t i = 0; i < n; i++) {
		TRY(ex_eval(&r->ctx, e->args[i], &args[i]));
		args[i] = val_copy(a, args[i]);
	}
	if (ex_spreads(e))
		TRY(ex_spread(&r->ctx, e, &args, &n));
	r->done = !args;
	for (uint32_t i = 0; args && i < n && e->u.func->strict; i++)
		r->done |= args[i].null;
	if (r->done)
		return NULL;
	r->ctx.call = e;
	TRY(run_step(&(struct step){r, &r->ctx, args, n}));
	r->opened = true;
	return NULL;
}

struct err *
ex_rows_open(
    const struct ex_ctx *ctx, const struct expr *e, struct ex_rows **out)
{
	struct ex_rows *r = NEW(ctx->arena, struct ex_rows);

	*out = r;
	r->ctx = *ctx;
	r->e = e;
	if (!ex_is_set(e)) {
		TRY(ex_eval(ctx, e, &r->single));
		r->single = val_copy(ctx->arena, r->single);
		return NULL;
	}
	r->set = e->u.func->set;
	r->n_columns = e->u.func->columns.n > 1 ? e->u.func->columns.n : 1;
	r->columns = NEW_N(ctx->arena, struct val, r->n_columns);
	return open_set(r);
}

/* Fills r->columns with the next row. */
static struct err *
step(struct ex_rows *r, struct arena *a, bool *done)
{
	struct ex_ctx ctx = r->ctx;
	bool several = r->n_columns > 1;

	*done = r->done;
	if (r->done)
		return NULL;
	ctx.arena = a;
	for (uint32_t i = 0; i < r->n_columns; i++)
		r->columns[i] = val_null(
		    several ? r->e->shape->fields[i].type : r->e->type);
	TRY(run_step(&(struct step){.rows = r, .ctx = &ctx}));
	for (uint32_t i = 0; i < r->n_columns; i++)
		r->columns[i].type =
		    several ? r->e->shape->fields[i].type : r->e->type;
	*done = r->done;
	return NULL;
}

struct err *
ex_rows_next(struct ex_rows *r, struct arena *a, struct val *out, bool *done)
{
	if (!r->set) {
		*done = r->done;
		r->done = true;
		*out = r->single;
		return NULL;
	}
	TRY(step(r, a, done));
	if (*done)
		return NULL;
	if (r->n_columns > 1)
		return ex_record_make(
		    a, EX_RECORD, r->e->shape, r->columns, r->n_columns, out);
	*out = r->columns[0];
	return NULL;
}

/* Stored SQL does not see the fields that a row type has gained since. */
static struct err *
spread(struct arena *a, struct val v, const struct ex_shape *shape,
    struct val *columns)
{
	struct val *fields;
	uint32_t n;

	if (!v.null && v.type != EX_RECORD && ex_record_open(v).n > shape->n) {
		fields = ex_record_values(a, v, &n);
		TRY(ex_record_make(a, EX_RECORD, NULL, fields, shape->n, &v));
	}
	return ex_record_spread(a, v, shape, columns);
}

struct err *
ex_rows_next_columns(struct ex_rows *r, struct arena *a,
    const struct ex_shape *shape, struct val *columns, bool *done)
{
	struct val record;

	if (r->n_columns <= 1) {
		TRY(ex_rows_next(r, a, &record, done));
		return *done ? NULL : spread(a, record, shape, columns);
	}
	ASSERT(shape->n == r->n_columns);
	TRY(step(r, a, done));
	memcpy(columns, r->columns, shape->n * sizeof *columns);
	return NULL;
}

void
ex_rows_close(struct ex_rows *r)
{
	if (!r || !r->opened)
		return;
	r->opened = false;
	r->done = true;
	if (r->set->close)
		r->set->close(r->state);
}
