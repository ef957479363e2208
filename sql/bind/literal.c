#include "sql/bind/literal.h"

#include "base/map.h"
#include "sql/bind/stored.h"

/* Records and user-defined ranges count whatever they contain. */
static bool
may_hold_time(uint32_t type)
{
	const struct ex_type *t = ex_type(type);

	if (ex_type_kind(type) != EX_KIND_BUILTIN)
		return ex_type_kind(type) != EX_KIND_ENUM;
	while (t && t->elem)
		t = ex_type(t->elem);
	return t && (t->category == 'D' || t->category == 'T');
}

/* The key is the address of the text, which the constant shares with the tree.
 * A literal that is read as two types, as BETWEEN can do, has no single value
 * and stays as it is. */
void
sql_literal_note(
    struct sql_bind *b, const struct expr *from, const struct expr *to)
{
	uintptr_t key;
	struct val *v;

	if (from->node != EX_CONST || from->type != EX_UNKNOWN ||
	    from->u.con.null || to->type == EX_UNKNOWN)
		return;
	if (to->node == EX_TYPMOD)
		to = to->args[0];
	if (to->node != EX_CONST)
		return;
	key = (uintptr_t)from->u.con.u.s.p;
	v = map_get(b->literals, MAP_KEY(&key));
	if (!v)
		map_put(b->literals, MAP_KEY(&key),
		    arena_dup(b->arena, &to->u.con, sizeof *v));
	else if (v->type != to->type)
		v->null = true;
}

static void
normalize(struct sql_bind *b, struct sql_expr *literal)
{
	uintptr_t key = (uintptr_t)literal->u.text;
	const struct val *v = map_get(b->literals, MAP_KEY(&key));
	struct buf text;

	if (!v || v->null || !may_hold_time(v->type))
		return;
	/* The notes describe the fields and labels as the text has them. */
	if (ex_type_kind(v->type) != EX_KIND_BUILTIN && b->env->stored &&
	    !b->env->stored->recording)
		return;
	buf_init(&text, b->arena);
	ex_out(&text, &ex_env_default, *v);
	literal->u.text = buf_cstr(&text);
}

void
sql_literals_normalize(struct sql_bind *b, struct sql_expr *root)
{
	struct sql_expr **stack = NEW(b->arena, struct sql_expr *);
	uint32_t n = 1, cap = 1;

	for (stack[0] = root; n;) {
		struct sql_expr *e = stack[--n];

		if (e->kind == SQL_E_STRING)
			normalize(b, e);
		for (uint32_t i = 0; i < e->n_args; i++) {
			stack = arena_more(b->arena, stack, n, &cap,
			    sizeof(struct sql_expr *));
			stack[n++] = e->args[i];
		}
	}
}
