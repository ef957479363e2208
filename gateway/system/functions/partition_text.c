/* Partition keys, bounds and partition constraints as SQL text. */
#include "cluster/oid.h"
#include "gateway/system/describing.h"
#include "gateway/system/pg_catalog/partitions.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/partition/show.h"

/* ---- keys ---- */

static struct err *
element_text(const struct sql_print *p, const struct sql_part_node *level,
    uint32_t i, bool as_key, struct str *out)
{
	const struct cl_stored_sql *key = level->table->partitioning.key;
	const struct cl_index_column column = {
	    .expr_sql = str_c(sql_part_key_name(p->arena, &level->key, i))};
	const struct cl_index index = {.n_columns = 1,
	    .columns = &column,
	    .n_references = key->n_references,
	    .references = key->references};

	if (!sql_part_key_written_column(&level->key, i))
		return sql_print_index_key(
		    p, level->table, &index, 0, as_key, out);
	*out = str_c(sql_print_ident(p->arena,
	    cl_table_column_id(level->table, level->key.columns[i])->name));
	return NULL;
}

/* All elements as PARTITION BY has them, or else only the expressions. */
static struct err *
put_key(const struct sql_print *p, struct buf *b, const struct cl_table *t,
    bool all)
{
	const size_t start = b->len;
	struct sql_part_node level = {.table = t};

	TRY(sql_part_key_bind(p->arena, p->env, t, t, &level.key));
	for (uint32_t i = 0; i < level.key.n; i++) {
		struct str text;

		if (!all && sql_part_key_written_column(&level.key, i))
			continue;
		TRY(element_text(p, &level, i, all, &text));
		buf_printf(
		    b, "%s%.*s", b->len > start ? ", " : "", STR_FMT(text));
		if (all && level.key.written[i]->kind == SQL_E_COLLATE)
			buf_printf(b, " COLLATE %s",
			    sql_collation_name(p->arena, p->env,
				level.key.values[i]->collation.id));
	}
	return NULL;
}

static struct err *
table_argument(const struct ex_ctx *ctx, struct val oid, struct gw_caller *call,
    const struct cl_table **out)
{
	struct gw_class c;

	TRY(gw_caller_of(ctx, call));
	c = gw_class_of(ctx->arena, &call->env, (uint32_t)oid.u.i);
	*out = c.kind == 'i' ? NULL : c.table;
	return NULL;
}

DEFINITION_BODY(get_partkeydef)
{
	struct gw_caller call;
	const struct sql_print p = {ctx->arena, &call.env, false};
	const struct cl_table *t;
	struct buf b;

	UNUSED(n);
	TRY(table_argument(ctx, args[0], &call, &t));
	if (!t || !t->partitioning.strategy)
		return NULL;
	buf_init(&b, ctx->arena);
	buf_printf(&b, "%s (",
	    t->partitioning.strategy == 'l'   ? "LIST"
	    : t->partitioning.strategy == 'r' ? "RANGE"
					      : "HASH");
	TRY(put_key(&p, &b, t, true));
	buf_u8(&b, ')');
	ex_set_str(out, buf_view(&b));
	return NULL;
}

struct err *
gw_partition_expr(
    const struct sql_print *p, uint32_t table, bool key, struct str *out)
{
	const struct cl_table *t = cl_catalog_table(p->env->catalog, table);
	const struct cl_table *parent =
	    t ? sql_part_parent(p->env->catalog, t) : NULL;
	struct sql_part_bound bound;
	struct sql_part_key by;
	struct buf b;

	buf_init(&b, p->arena);
	if (key && t && t->partitioning.strategy)
		TRY(put_key(p, &b, t, false));
	*out = buf_view(&b);
	if (key || !parent)
		return NULL;
	TRY(sql_part_key_bind(p->arena, p->env, parent, parent, &by));
	TRY(sql_part_bound_decode(p->arena, p->env, &by, t, &bound));
	*out = str_c(sql_part_bound_text(p->arena, p->env, &bound));
	return NULL;
}

/* ---- constraints ---- */

/* Writes the bounds of one level as conditions, for the printer to read. */
struct writer {
	const struct sql_print *p;
	const struct sql_part_node *level;
	struct buf text;
};

static const char *
key_text(const struct writer *w, uint32_t i)
{
	return arena_printf(w->p->arena, "(%s)",
	    sql_deparse(w->p->arena, w->level->key.written[i]));
}

static void
put_value(struct writer *w, struct val v)
{
	struct buf b;

	buf_init(&b, w->p->arena);
	ex_out(&b, w->p->env->ex, v);
	buf_str(&w->text, str_c(sql_print_literal(b.arena, buf_view(&b))));
}

static void
put_list(struct writer *w, const struct sql_part_datum *values, uint32_t n)
{
	const char *key = key_text(w, 0);
	uint32_t listed = 0;
	bool null = false;

	for (uint32_t i = 0; i < n; i++)
		null |= values[i].value.null;
	buf_printf(&w->text, "%s IS %s", key, null ? "NULL" : "NOT NULL");
	for (uint32_t i = 0; i < n; i++) {
		if (values[i].value.null)
			continue;
		if (listed++)
			buf_str(&w->text, STR(", "));
		else
			buf_printf(
			    &w->text, " %s %s IN (", null ? "OR" : "AND", key);
		put_value(w, values[i].value);
	}
	buf_str(&w->text, listed ? STR(")") : STR(""));
}

static void
put_comparison(struct writer *w, const char *joint, uint32_t i, const char *op,
    struct val v)
{
	buf_printf(&w->text, "%s%s %s ", joint, key_text(w, i), op);
	put_value(w, v);
}

/* Compares the key columns from `first` on with one end of a range. */
static void
put_end(struct writer *w, const struct sql_part_datum *end, uint32_t first,
    bool lower)
{
	uint32_t n = w->level->key.n, i = first;

	for (; i < n && !end[i].infinite; i++) {
		bool equal = i + 1 == n
				 ? lower
				 : end[i + 1].infinite == (lower ? -1 : 1);
		const char *joint = i == first ? " AND (" : " OR ";

		for (uint32_t k = first; k < i; k++, joint = " AND ")
			put_comparison(w, joint, k, "=", end[k].value);
		put_comparison(w, joint, i,
		    lower ? (equal ? ">=" : ">") : (equal ? "<=" : "<"),
		    end[i].value);
	}
	buf_str(&w->text, i > first ? STR(")") : STR(""));
}

static void
put_not_null(struct writer *w)
{
	for (uint32_t i = 0; i < w->level->key.n; i++)
		buf_printf(&w->text, "%s%s IS NOT NULL", i ? " AND " : "",
		    key_text(w, i));
}

/* Each term begins with AND. */
static void
put_range(struct writer *w, const struct sql_part_bound *b)
{
	uint32_t same = 0;

	for (; same + 1 < b->n && !b->from[same].infinite &&
	       !sql_part_compare_ends(&b->from[same], &b->to[same], 1);
	     same++)
		put_comparison(w, " AND ", same, "=", b->from[same].value);
	put_end(w, b->from, same, true);
	put_end(w, b->to, same, false);
}

static void
put_ranges(struct writer *w, uint32_t first, uint32_t n)
{
	struct writer one = *w;

	put_not_null(w);
	for (uint32_t i = 0; i < n; i++) {
		buf_init(&one.text, w->p->arena);
		put_range(&one, &w->level->children[first + i]->bound);
		if (!one.text.len)
			return; /* the only partition, without limits */
		if (n == 1)
			buf_str(&w->text, buf_view(&one.text));
		else
			buf_printf(&w->text, "%s%s%s", i ? " OR " : " AND (",
			    buf_cstr(&one.text) + strlen(" AND "),
			    i + 1 == n ? ")" : "");
	}
}

static void
put_default(struct writer *w)
{
	const struct sql_part_node *level = w->level;
	struct sql_part_datum *values =
	    NEW_N(w->p->arena, struct sql_part_datum, level->n_values + 1);

	buf_str(&w->text, STR("NOT ("));
	for (uint32_t i = 0; i < level->n_values; i++)
		values[i].value = level->values[i].order;
	if (level->n_values)
		put_list(w, values, level->n_values);
	else
		put_ranges(w, 0, level->n_bounded);
	buf_u8(&w->text, ')');
}

static struct err *
put_hash(struct writer *w, const struct sql_part_bound *bound, struct buf *out)
{
	buf_printf(out, "satisfies_hash_partition('%u'::oid, %u, %u",
	    cl_table_oid(w->level->table), bound->modulus, bound->remainder);
	for (uint32_t i = 0; i < w->level->key.n; i++) {
		struct str text;

		TRY(element_text(w->p, w->level, i, false, &text));
		buf_printf(out, ", %.*s", STR_FMT(text));
	}
	buf_u8(out, ')');
	return NULL;
}

/* Appends the terms of the constraint of t, and counts them in *n. */
static struct err *
put_constraint(const struct sql_print *p, const struct cl_table *t,
    struct buf *out, uint32_t *n)
{
	const struct cl_table *parent = sql_part_parent(p->env->catalog, t);
	const struct sql_part_bound *bound;
	struct sql_part_node *level;
	struct writer w = {.p = p};
	const struct sql_expr *tree;
	struct cl_check check;
	struct str text;
	bool conjunction;

	if (!parent)
		return NULL;
	TRY(put_constraint(p, parent, out, n));
	TRY(sql_part_load_level(p->arena, p->env, parent, parent, t, &level));
	if (!level->n_bounded)
		return NULL;
	w.level = level;
	bound = &level->children[level->n_children - 1]->bound;
	buf_str(out, (*n)++ ? STR(" AND ") : STR(""));
	if (bound->strategy == 'h')
		return put_hash(&w, bound, out);
	buf_init(&w.text, p->arena);
	if (bound->strategy == 'l')
		put_list(&w, bound->from, bound->n);
	else if (bound->strategy)
		put_ranges(&w, 0, 1);
	else
		put_default(&w);
	check = (struct cl_check){.condition = *parent->partitioning.key};
	check.condition.text = buf_view(&w.text);
	TRY(sql_stored_expr(p->arena, check.condition.text, &tree));
	TRY(sql_print_check(p, parent, &check, &text));
	/* The terms of all levels share one pair of parentheses. */
	conjunction = tree->kind == SQL_E_AND;
	*n += conjunction;
	buf_str(out, conjunction ? str_of(text.p + 1, text.len - 2) : text);
	return NULL;
}

DEFINITION_BODY(get_partition_constraintdef)
{
	struct gw_caller call;
	const struct sql_print p = {ctx->arena, &call.env, false};
	const struct cl_table *t;
	struct buf b;

	TRY(table_argument(ctx, args[0], &call, &t));
	buf_init(&b, ctx->arena);
	n = 0;
	if (t)
		TRY(put_constraint(&p, t, &b, &n));
	if (n)
		ex_set_str(out, str_c(arena_printf(ctx->arena,
				    n > 1 ? "(%s)" : "%s", buf_cstr(&b))));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(3352, "pg_get_partkeydef", get_partkeydef, EX_TEXT, EX_OID),
    FN_STABLE(3408, "pg_get_partition_constraintdef",
	get_partition_constraintdef, EX_TEXT, EX_OID),
};
GW_FUNCTIONS(partition_text);
