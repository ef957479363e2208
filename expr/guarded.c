#include "expr/guarded.h"

#include "base/utf8.h"
#include "expr/routines.h"
#include "expr/val_set.h"

#define MESSAGE_VALUE_MAX (64u << 10)

struct call {
	const struct ex_ctx *ctx;
	const struct ex_func *f;
	const struct val *args;
	uint32_t n;
	struct val *out;
};

static struct err *
run_body(void *arg)
{
	const struct call *c = arg;

	return c->f->fn(c->ctx, c->args, c->n, c->out);
}

/* The binder also makes volatile functions of its own, and volatile copies of
 * stable ones. */
struct err *
ex_admit_call(const struct ex_ctx *ctx, const struct ex_func *f)
{
	const struct ex_func *listed =
	    f->volatility == EX_VOLATILE && !f->stored ? ex_func(f->id) : NULL;

	return listed && listed->volatility == EX_VOLATILE
		   ? ex_admit(ctx->env, ctx->arena, listed->properties)
		   : NULL;
}

/* The gateway's stable functions read the catalog. Subqueries, stored routines
 * and volatile functions may have requests in flight; the expressions in them
 * have guards of their own. */
struct err *
ex_call_stateful(const struct ex_ctx *ctx, const struct ex_func *f,
    const struct val *args, uint32_t n, struct val *out)
{
	struct guard g = {.arena = ctx->arena, .last_resort = true};
	struct call c = {ctx, f, args, n, out};
	struct guard_frame *outer;
	struct err *e;

	TRY(ex_admit_call(ctx, f));
	outer = guard_suspend();
	e = f->volatility == EX_STABLE && ex_func(f->id) == f
		? guard_run(&g, run_body, &c)
		: run_body(&c);
	guard_resume(outer);
	return e;
}

/* ---- input and output ---- */

struct input {
	struct arena *arena;
	const struct ex_env *env;
	int32_t typmod;
	struct str bytes;
	bool binary;
	struct val *out;
};

static struct err *
read_value(void *arg)
{
	const struct input *in = arg;
	const struct ex_type *t = ex_type(in->out->type);

	ASSERT(t);
	guard_poll();
	return in->binary
		   ? t->recv(in->arena, in->bytes, in->typmod, in->out)
		   : t->in(in->arena, in->env, in->bytes, in->typmod, in->out);
}

struct err *
ex_in(struct arena *a, const struct ex_env *env, uint32_t type, int32_t typmod,
    struct str text, struct val *out)
{
	struct input in = {a, env, typmod, text, false, out};

	val_set_null(out, type);
	return ex_guarded(
	    a, text.len < EX_LONG_VALUE ? NULL : env, read_value, &in);
}

struct err *
ex_recv(struct arena *a, uint32_t type, int32_t typmod, struct str bytes,
    struct val *out)
{
	struct input in = {a, NULL, typmod, bytes, true, out};

	val_set_null(out, type);
	return bytes.len < EX_LONG_VALUE
		   ? ex_guarded(a, NULL, read_value, &in)
		   : guard_run_ambient(a, read_value, &in);
}

struct output {
	struct buf *to;
	const struct ex_env *env;
	const struct val *v;
	bool binary;
};

static struct err *
write_value(void *arg)
{
	const struct output *o = arg;
	const struct ex_type *t = ex_type(o->v->type);

	ASSERT(t);
	if (o->v->null)
		return NULL;
	if (o->binary)
		t->send(o->to, *o->v);
	else
		t->out(o->to, o->env, *o->v);
	return NULL;
}

struct err *
ex_output(struct buf *b, struct arena *a, const struct ex_env *env,
    struct val v, bool binary)
{
	struct output o = {b, env, &v, binary};
	bool is_long =
	    !v.null && v.u.s.len >= EX_LONG_VALUE && val_has_bytes(v.type);

	return ex_guarded(a, is_long ? env : NULL, write_value, &o);
}

void
ex_out_in_message(struct buf *b, const struct ex_env *env, struct val v)
{
	struct arena *own = arena_new(b->arena, "value text");
	struct buf text;
	struct output o = {&text, env, &v, false};
	size_t len = 0;
	struct err *e;

	buf_init(&text, own);
	e = guard_run_tolerant(own, write_value, &o);
	if (!e)
		len = utf8_clip(buf_view(&text), MESSAGE_VALUE_MAX).len;
	buf_put(b, text.p, len);
	if (e || len < text.len)
		buf_str(b, STR("..."));
	arena_free(own);
}
