/* PL/pgSQL bodies. The parser either returns an error with an SQLSTATE, or a
 * program whose SQL refers only to the program's own variables. */
#include "base/coro.h"
#include "base/fiber.h"
#include "sql/plpgsql/program.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_sql(const struct pl_program *p, const struct pl_sql *sql)
{
	if (!sql)
		return;
	ASSERT(sql->index < p->n_sql && sql_tag(sql->stmt));
	ASSERT(!sql->cursor == !sql->cursor_name);
	for (uint32_t i = 0; i < sql->n_params; i++) {
		const struct pl_param *param = &sql->params[i];

		ASSERT(p->vars[param->var->index] == param->var);
		ASSERT(param->binding->param == i + 1);
	}
}

static void
check_target(const struct pl_program *p, const struct pl_target *t)
{
	ASSERT(!t->var->constant);
	for (const struct pl_step *step = t->path; step; step = step->next) {
		ASSERT(!step->field == (step->bounds.n > 0));
		for (uint32_t i = 0; i < step->bounds.n; i++)
			check_sql(p, step->bounds.items[i]);
	}
}

static void
check_cursor(const struct pl_program *p, const struct pl_stmt *s)
{
	const struct pl_cursor *bound = s->cursor->cursor;

	ASSERT(p->vars[s->cursor->index] == s->cursor);
	if (!bound || (s->kind != PL_OPEN && s->kind != PL_FOR_CURSOR))
		return;
	check_sql(p, bound->query);
	ASSERT(s->args.n == bound->n_args);
	for (uint32_t i = 0; i < s->args.n; i++)
		ASSERT(s->args.items[i]);
}

static void
check(const struct pl_program *p, const struct pl_stmt *s, uint32_t depth)
{
	for (; s; s = s->next) {
		ASSERT(depth <= PL_DEPTH_MAX && s->line > 0);
		ASSERT(!s->leaves ==
		       (s->kind != PL_EXIT && s->kind != PL_CONTINUE));
		check_sql(p, s->sql);
		for (uint32_t i = 0; i < s->args.n; i++)
			check_sql(p, s->args.items[i]);
		for (const struct pl_target *t = s->targets; t; t = t->next)
			check_target(p, t);
		if (s->cursor)
			check_cursor(p, s);
		for (const struct pl_branch *b = s->branches; b; b = b->next) {
			check_sql(p, b->test);
			check(p, b->body, depth + 1);
		}
		check(p, s->body, depth + 1);
	}
}

/* The text is parsed as a DO block, a set-returning function, a trigger
 * function and a procedure. */
static void
run_input(void *arg)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const char *body = arena_cstr(a, *(const struct str *)arg);
	struct pl_arg n = {"n", EX_INT4, true, false};
	const struct pl_function forms[] = {{.body = body, .returns = EX_VOID},
	    {"f", body, &n, 1, EX_INT4, .returns_set = true},
	    {"t", body, .returns = EX_TRIGGER},
	    {"p", body, &n, 1, EX_VOID, .procedure = true}};

	for (size_t i = 0; i < sizeof forms / sizeof *forms; i++) {
		struct pl_program *p;
		struct err *e = sql_pl_parse(a, &forms[i], &p);

		if (e)
			ASSERT(sql_pl_is_sqlstate(e->sqlstate) &&
			       !err_is(e, ERRCODE_INTERNAL_ERROR));
		else
			check(p, p->block, 1);
	}
	arena_free(a);
}

/* Every input runs on a stack as small as that of a session. */
int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static struct coro session;
	struct str text = str_of(data, size);
	size_t bad;

	/* A body is a string constant, which the SQL parser has validated. */
	if (!str_utf8(text, &bad))
		return 0;
	if (!session.low)
		coro_init(&session, coro_stack_map(FIBER_STACK_GATEWAY),
		    FIBER_STACK_GATEWAY);
	coro_set(&session, run_input, &text);
	coro_enter(&session);
	return 0;
}
