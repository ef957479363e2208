#include "sql/bind/row_sides.h"

#include "sql/bind/stored.h"
#include "sql/bind/version.h"

static struct err *
unreplaced(const struct ex_ctx *ctx, const struct val *args, uint32_t n,
    struct val *out)
{
	(void)args, (void)n, (void)out;
	return ERR(ctx->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "OLD and NEW of RETURNING are not supported in this place");
}

#define MARKER(id_, name_)                                                     \
	{                                                                      \
		.id = id_, .name = name_, .ret = EX_ANY, .n_args = 1,          \
		.args = {EX_ANY}, .volatility = EX_STABLE, .fn = unreplaced    \
	}
static const struct ex_func markers[] = {
    [SQL_SIDE_OLD] = MARKER(SQL_FUNC_OLD_ROW, "old"),
    [SQL_SIDE_NEW] = MARKER(SQL_FUNC_NEW_ROW, "new")};

static struct err *
add_side(struct sql_bind *b, struct sql_query *q, const struct sql_item *target,
    enum sql_row_side side, const char *written)
{
	const char *name = written ? written : markers[side].name;
	struct sql_item *it;

	for (uint32_t i = 0; i < q->items.n; i++) {
		it = q->items.list[i];
		if (it->name && !it->renamed && strcmp(it->name, name) == 0)
			return written ? ERR(b->arena, ERRCODE_DUPLICATE_ALIAS,
					     "table name \"%s\" specified more "
					     "than once",
					     name)
				       : NULL;
	}
	it = arena_dup(b->arena, target, sizeof *it);
	it->name = name;
	it->side = side;
	it->implied = !written;
	it->covered = true;
	it->no_lateral = it->nullable = false;
	sql_item_add(b, q, it);
	return NULL;
}

struct err *
sql_add_row_sides(struct sql_bind *b, struct sql_query *q,
    const struct sql_item *target, const struct sql_targets *t)
{
	/* A written name comes first, because it may be the other's default. */
	if (t->new_name)
		TRY(add_side(b, q, target, SQL_SIDE_NEW, t->new_name));
	TRY(add_side(b, q, target, SQL_SIDE_OLD, t->old_name));
	return t->new_name ? NULL : add_side(b, q, target, SQL_SIDE_NEW, NULL);
}

struct err *
sql_mark_row_side(
    struct sql_bind *b, const struct sql_item *it, struct expr **e)
{
	struct expr *value = *e;

	if (!it->side)
		return NULL;
	*e = ex_call(b->arena, &markers[it->side],
	    arena_dup(b->arena, &value, sizeof value), 1);
	(*e)->type = value->type;
	(*e)->typmod = value->typmod;
	(*e)->shape = value->shape;
	(*e)->collation = value->collation;
	(*e)->domain = value->domain;
	(*e)->position = value->position;
	return sql_stored_need_level(
	    b->arena, b->env, CL_FEATURE_POSTGRES_18, value->position);
}

enum sql_row_side
sql_row_side_of(const struct expr *e)
{
	if (e->node != EX_CALL)
		return SQL_SIDE_NONE;
	return e->u.func == &markers[SQL_SIDE_OLD]   ? SQL_SIDE_OLD
	       : e->u.func == &markers[SQL_SIDE_NEW] ? SQL_SIDE_NEW
						     : SQL_SIDE_NONE;
}

/* A trigger function of an earlier version means its own OLD and NEW. */
bool
sql_row_side_yields(const struct sql_bind *b, const struct sql_item *it)
{
	return it->implied && (b->env->body || sql_rules_version(b->env) < 18);
}
