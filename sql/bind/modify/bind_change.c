/* Binds data changes as statements and as WITH queries. */
#include "cluster/feature.h"
#include "sql/bind/change.h"
#include "sql/bind/modify/rule.h"
#include "sql/bind/modify/series_rules.h"
#include "sql/bind/stored.h"
#include "sql/rewrite/target.h"

struct err *
sql_bind_change(struct sql_bind *b, const struct sql_stmt *s,
    struct sql_rewriting *w, struct sql_change **out)
{
	const struct sql_rule *reader = w ? w->reader : NULL;
	const struct sql_change empty = {.kind = s->kind,
	    .rewriting = w,
	    .is_source = reader != NULL,
	    .source_of = reader && reader->relation ? reader->relation->id : 0};

	*out = arena_dup(b->arena, &empty, sizeof empty);
	switch (s->kind) {
	case SQL_STMT_INSERT:
		TRY(sql_bind_insert(b, s->u.insert, *out));
		break;
	case SQL_STMT_UPDATE:
		TRY(sql_bind_update(b, s->u.update, *out));
		break;
	case SQL_STMT_DELETE:
		TRY(sql_bind_delete(b, s->u.del, *out));
		break;
	default:
		ASSERT(s->kind == SQL_STMT_MERGE && !w);
		TRY(sql_bind_merge(b, s->u.merge, out));
		(*out)->kind = s->kind;
	}
	return empty.is_source ? NULL : sql_series_check_change(b->arena, *out);
}

const struct sql_with *
sql_top_with(const struct sql_stmt *s)
{
	switch (s->kind) {
	case SQL_STMT_SELECT:
		return s->u.select->with;
	case SQL_STMT_INSERT:
		return s->u.insert->with;
	case SQL_STMT_UPDATE:
		return s->u.update->with;
	case SQL_STMT_DELETE:
		return s->u.del->with;
	case SQL_STMT_MERGE:
		return s->u.merge->with;
	default:
		return NULL;
	}
}

static bool
is_at_top(const struct sql_bind *b, const struct sql_cte *ast)
{
	for (uint32_t i = 0; b->top_with && i < b->top_with->n; i++)
		if (ast == &b->top_with->items[i])
			return true;
	return false;
}

struct err *
sql_bind_writing_cte(struct sql_bind *b, struct sql_bound_cte *cte)
{
	const struct sql_cte *ast = cte->ast;
	const struct sql_product *product;
	struct sql_plan bound = {0};

	if (ast->query->kind == SQL_STMT_MERGE)
		TRY(sql_stored_need_level(
		    b->arena, b->env, CL_FEATURE_GRAMMAR_17, ast->position));
	if (!is_at_top(b, ast))
		return err_at(ERR(b->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "WITH clause containing a data-modifying "
				  "statement must be at the top level"),
		    ast->position);
	TRY(sql_apply_rules_in_with(b, ast->query, &product));
	if (!product)
		return sql_bind_change(b, ast->query, NULL, &cte->change);
	TRY(sql_bind_product(b, product, &bound));
	cte->change = bound.change;
	return NULL;
}

/* A scan gives the key and the stamp of each row of a relation that has a lock
 * mode. Since q->n_locked does not count the target, the query locks nothing:
 * rows are locked when they are written. */
static void
add_key_and_stamp(struct sql_bind *b, struct sql_query *q, struct sql_rel *r)
{
	ASSERT(!q->n_locked);
	r->lock = SQL_ROW_NO_KEY_UPDATE;
	r->lock_pos = q->width;
	q->outs = arena_grow(b->arena, q->outs, q->n_outs * sizeof *q->outs,
	    (q->n_outs + 2) * sizeof *q->outs);
	q->outs[q->n_outs++] = (struct sql_out){.name = "key",
	    .expr = ex_column(b->arena, q->width++, EX_BYTEA, -1)};
	q->outs[q->n_outs++] = (struct sql_out){.name = "stamp",
	    .expr = ex_column(b->arena, q->width++, EX_INT8, -1)};
}

static void
finish_change(struct sql_bind *b, const struct sql_change *ch)
{
	if (!ch->joining || sql_change_is_instead(ch))
		return;
	ASSERT(ch->query->n_outs == ch->joining->width);
	add_key_and_stamp(b, ch->query, ch->joining->target);
	ch->query->n_visible = ch->query->n_outs;
}

void
sql_add_row_keys(struct sql_bind *b, struct sql_prepared *p)
{
	struct sql_query *q = p->plan->query, shape = *q;

	p->row_keys = NEW_N(b->arena, struct sql_row_key, q->n_rels + 1);
	for (uint32_t i = 0; i < q->n_rels; i++)
		if (q->rels[i]->lock)
			p->row_keys[p->n_row_keys++] =
			    (struct sql_row_key){q->rels[i]->table->id,
				q->n_outs - q->width + q->rels[i]->lock_pos,
				q->rels[i]->partitions != NULL};
	shape.n_sort = 0;
	shape.limit = shape.offset = NULL;
	if (q->n_locked || q->n_rels != 1 ||
	    q->rels[0]->kind != SQL_REL_TABLE || !sql_query_is_simple(&shape))
		return;
	p->row_keys[p->n_row_keys++] = (struct sql_row_key){
	    q->rels[0]->table->id, q->n_outs, q->rels[0]->partitions != NULL};
	add_key_and_stamp(b, q, q->rels[0]);
}

void
sql_finish_changes(struct sql_bind *b, struct sql_plan *p)
{
	const struct sql_nested *found = &b->nest.found;

	if (p->change)
		finish_change(b, p->change);
	for (uint32_t i = 0; i < found->n_ctes; i++) {
		if (!found->ctes[i]->change)
			continue;
		finish_change(b, found->ctes[i]->change);
		p->writing_ctes = true;
	}
}
