/* Runs the bodies of functions under guards (base/guard.h). */
#ifndef EXPR_GUARDED_H
#define EXPR_GUARDED_H

#include "base/guard.h"
#include "expr/func.h"

/* Input or output of fewer bytes never yields: its callers may be reading the
 * catalog or building a message. */
#define EX_LONG_VALUE 4096u

/* Runs fn(arg) in a guard that env->breathe interrupts; env may be NULL. */
static inline struct err *
ex_guarded(struct arena *a, const struct ex_env *env,
    struct err *(*fn)(void *arg), void *arg)
{
	struct guard g = {.arena = a,
	    .check = env ? env->breathe : NULL,
	    .check_arg = env ? env->arg : NULL};

	return guard_run(&g, fn, arg);
}

/* Whether the body is in this folder, and not registered or made by another. */
bool ex_func_is_builtin(const struct ex_func *f);

/* Whether the body changes nothing but its arenas, and so can be abandoned. */
static inline bool
ex_only_computes(const struct ex_func *f)
{
	return f->volatility == EX_IMMUTABLE
		   ? !f->stored
		   : f->volatility == EX_STABLE && ex_func_is_builtin(f);
}

/* Calls any other body, outside the caller's guard. */
struct err *ex_call_stateful(const struct ex_ctx *ctx, const struct ex_func *f,
    const struct val *args, uint32_t n, struct val *out);

/* ex_out or ex_send in a guard. After an error, which is in `a`, the buffer
 * ends with a part of the value. */
struct err *ex_output(struct buf *b, struct arena *a, const struct ex_env *env,
    struct val v, bool binary);
/* Appends a value's text to an error message. A very long one, or one for which
 * memory is lacking, is cut short with "...". */
void ex_out_in_message(struct buf *b, const struct ex_env *env, struct val v);

#endif
