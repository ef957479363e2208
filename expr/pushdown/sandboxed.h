/* Evaluates expressions in the sandbox (base/sandbox.h), many rows at a time.
 *
 * While ex_sandbox is set, ex_eval takes the value of an untrusted expression
 * from a cache, by the values of its columns. A miss costs a round trip, and
 * blocks the thread. So callers *prefetch*: they make a dry run over the rows
 * ahead, in which a miss yields NULL and is noted, and one request then
 * computes all that was noted. Errors are cached like values. A prefetch
 * therefore changes only the time that evaluations take. */
#ifndef EXPR_PUSHDOWN_SANDBOXED_H
#define EXPR_PUSHDOWN_SANDBOXED_H

#include "expr/pushdown/program.h"
#include "expr/pushdown/trust.h"

#define EX_PREFETCH_ROWS 512u

struct ex_sandbox {
	uint64_t calls; /* it takes the expressions with one of these */
	/* If set, it takes only evaluations with this environment, whose
	 * `breathe` it calls before each request. */
	const struct ex_env *env;
	/* A slow call fails with 0A000, so that the gateway takes over. A crash
	 * clears this. */
	bool brief;
	bool dry;         /* a dry run is in progress */
	uint64_t guesses; /* the NULLs that have stood in for values */
	bool missed;      /* since the last prefetch, outside dry runs */
	/* The first crash or time limit that an evaluation has returned. */
	struct err *failure;
	struct ex_sandbox_cache *cache;
};

extern _Thread_local struct ex_sandbox *ex_sandbox;

/* Returns NULL if `calls` is 0. Expressions are known by their addresses, so
 * each one that is evaluated must live as long as the result is used. */
struct ex_sandbox *ex_sandbox_new(struct arena *a, uint64_t calls);
/* For ex_eval. Returns false if the expression is left to the caller. */
bool ex_sandbox_eval(const struct ex_ctx *ctx, const struct expr *e,
    struct val *out, struct err **error);

/* Empties the cache, and repeats dry_run(arg) while it has to guess. */
void ex_sandbox_prefetch(void (*dry_run)(void *arg), void *arg);
/* In a dry run: notes the keys and the aggregates' arguments for a row. */
void ex_sandbox_note_outputs(
    const struct ex_ctx *ctx, const struct ex_program *p);

static inline bool
ex_sandbox_wants_prefetch(void)
{
	return ex_sandbox && ex_sandbox->missed;
}

#endif
