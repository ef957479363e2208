/* Partition keys. The catalog stores a key as the text of ROW(elements). */
#include "expr/by_host.h"
#include "expr/fold.h"
#include "expr/text/collation.h"
#include "sql/ast/columns.h"
#include "sql/bind/canonical.h"
#include "sql/bind/check.h"
#include "sql/bind/collate.h"
#include "sql/bind/equality.h"
#include "sql/bind/locale.h"
#include "sql/bind/stored.h"
#include "sql/bind/virtual_column.h"
#include "sql/partition/tree.h"

#include <strings.h>

#define BAD_KEY ERRCODE_INVALID_OBJECT_DEFINITION

/* ---- PARTITION BY ---- */

static struct err *
read_strategy(
    struct arena *a, const struct sql_partition_by *by, uint32_t *strategy)
{
	static const char *const names[] = {"list", "range", "hash"};

	*strategy = 0;
	for (size_t i = 0; i < sizeof names / sizeof *names; i++)
		if (strcasecmp(by->strategy, names[i]) == 0)
			*strategy = (uint32_t)names[i][0];
	if (by->n > SQL_PART_KEY_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot partition using more than %u columns",
		    SQL_PART_KEY_MAX);
	if (!*strategy)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "unrecognized partitioning strategy \"%s\"", by->strategy);
	if (*strategy == 'l' && by->n != 1)
		return ERR(a, BAD_KEY,
		    "cannot use \"list\" partition strategy with more than one "
		    "column");
	return NULL;
}

static struct err *
check_column(
    struct arena *a, const struct cl_table *t, const struct sql_index_elem *el)
{
	static const char *const system[] = {
	    "tableoid", "cmax", "xmax", "cmin", "xmin", "ctid"};

	if (cl_table_column(t, str_c(el->column)))
		return NULL;
	for (size_t i = 0; i < sizeof system / sizeof *system; i++)
		if (strcmp(el->column, system[i]) == 0)
			return ERR(a, BAD_KEY,
			    "cannot use system column \"%s\" in partition key",
			    el->column);
	return ERR(a, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" named in partition key does not exist", el->column);
}

/* The element as an expression, with its COLLATE clause. */
static struct err *
element_tree(struct arena *a, const struct cl_table *t,
    const struct sql_index_elem *el, const struct sql_expr **out)
{
	struct buf text;

	buf_init(&text, a);
	if (el->column) {
		struct err *e = check_column(a, t, el);

		if (e)
			return err_at(e, el->position);
		ex_quote_ident(&text, str_c(el->column), false);
	} else {
		TRY(sql_check_self_contained(
		    a, el->expr, "partition key expression"));
		buf_printf(&text, "(%s)", sql_deparse(a, el->expr));
	}
	if (el->collation) {
		buf_str(&text, STR(" COLLATE "));
		if (el->collation->schema) {
			ex_quote_ident(
			    &text, str_c(el->collation->schema), false);
			buf_u8(&text, '.');
		}
		ex_quote_ident(&text, str_c(el->collation->name), false);
	}
	return sql_stored_expr(a, buf_view(&text), out);
}

static struct err *
check_element(struct sql_ectx *c, const struct cl_table *t,
    const struct sql_index_elem *el, const struct sql_expr *tree)
{
	struct arena *a = c->b->arena;
	struct expr *e;

	if (el->expr)
		TRY(sql_bind_expr(c, el->expr, &e));
	TRY(sql_bind_expr(c, tree, &e));
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].generated &&
		    sql_expr_find_column(
			a, tree, arena_cstr(a, t->columns[i].name)))
			return err_at(
			    err_detail(ERR(a, BAD_KEY,
					   "cannot use generated column in "
					   "partition key"),
				"Column \"%.*s\" is a generated column.",
				STR_FMT(t->columns[i].name)),
			    el->position);
	TRY(sql_refuse_virtual_in(a, t, tree, "partition keys"));
	if (!ex_folds_to_immutable(e))
		return ERR(a, BAD_KEY,
		    "functions in partition key expression must be marked "
		    "IMMUTABLE");
	if (ex_is_by_host(e))
		return err_hint(
		    sql_unsupported_at(a, el->position,
			"partition keys whose values can differ between hosts"),
		    "Store the value in a column, and partition by that.");
	if (!sql_expr_has(e, EX_COLUMN))
		return ERR(a, BAD_KEY,
		    "cannot use constant expression as partition key");
	if (ex_type_is_record(e->type))
		return sql_unsupported_at(
		    a, el->position, "partition keys of composite types");
	TRY(sql_check_ordered(a, e->type));
	if (el->opclass)
		return sql_unsupported_at(
		    a, el->position, "operator classes in partition keys");
	return NULL;
}

struct err *
sql_part_key_define(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_partition_by *by,
    struct cl_partitioning *out)
{
	struct sql_bind b = {.arena = a, .env = sql_recording_env(a, env)};
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = &b, .scope = &scope, .clause = "partition key expressions"};
	struct cl_stored_sql *stored = NEW(a, struct cl_stored_sql);
	struct buf text;

	TRY(read_strategy(a, by, &out->strategy));
	TRY(sql_query_of_table(&b, t, NULL, &scope.query));
	buf_init(&text, a);
	for (uint32_t i = 0; i < by->n; i++) {
		struct sql_index_elem el = by->elements[i];
		const struct sql_expr *tree;

		if (el.expr)
			el.expr = sql_canonical(a, env, t, el.expr, false);
		TRY(element_tree(a, t, &el, &tree));
		TRY(check_element(&c, t, &el, tree));
		buf_printf(
		    &text, "%s%s", i ? ", " : "ROW(", sql_deparse(a, tree));
	}
	buf_u8(&text, ')');
	*stored = sql_recorded(b.env, buf_view(&text));
	out->key = stored;
	if (cl_has_level(env->catalog, CL_FEATURE_LOCALES))
		out->icu_version = (uint32_t)ex_icu_version();
	return NULL;
}

/* ---- stored keys ---- */

static struct err *
bind_element(struct sql_ectx *c, const struct cl_table *t,
    const struct cl_table *layout, struct sql_part_key *key, uint32_t i)
{
	TRY(sql_bind_expr(c, key->written[i], &key->values[i]));
	key->orders[i] = key->values[i];
	if (key->strategy == 'r' ||
	    sql_needs_equality_key(c->b, key->values[i]))
		TRY(sql_collated_key(c->b, NULL, &key->orders[i]));
	if (key->orders[i] != key->values[i] &&
	    !cl_order_is_built_in(sql_order_locale(
		c->b->arena, c->b->env, key->values[i]->collation.id))) {
		uint32_t recorded = t->partitioning.icu_version;

		key->other_icu =
		    recorded && recorded != (uint32_t)ex_icu_version();
		key->outdated |= key->other_icu ||
				 sql_order_is_outdated(c->b->arena, c->b->env,
				     key->values[i]->collation.id);
	}
	if (key->values[i]->node == EX_COLUMN)
		key->columns[i] = cl_table_column(
		    t, layout->columns[key->values[i]->u.col].name)
				      ->id;
	return NULL;
}

/* A name may have the default collation in only one table of a tree, because
 * earlier releases took it for "C". The key's own table decides. */
static const struct cl_table *
collated_like(
    struct arena *a, const struct cl_table *layout, const struct cl_table *t)
{
	struct cl_column *columns = NULL;
	struct cl_table *copy;

	for (uint32_t i = 0; layout != t && i < layout->n_columns; i++) {
		const struct cl_column *c = &layout->columns[i];
		const struct cl_column *own = sql_is_name_type(c->type)
						  ? cl_table_column(t, c->name)
						  : NULL;

		if (!own || own->default_collation == c->default_collation)
			continue;
		if (!columns)
			columns = arena_dup(a, layout->columns,
			    layout->n_columns * sizeof *columns);
		columns[i].default_collation = own->default_collation;
	}
	if (!columns)
		return layout;
	copy = arena_dup(a, layout, sizeof *copy);
	copy->columns = columns;
	return copy;
}

struct err *
sql_part_key_bind(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct cl_table *layout,
    struct sql_part_key *out)
{
	struct sql_env plain = *env;
	struct sql_bind b = {.arena = a, .places_rows = true};
	struct sql_scope scope = {0};
	struct sql_ectx c = {
	    .b = &b, .scope = &scope, .clause = "partition key expressions"};
	const struct sql_expr *row;

	plain.stored = NULL;
	b.env = sql_relation_env(a, arena_dup(a, &plain, sizeof plain),
	    t->schema, t->partitioning.key);
	TRY(sql_stored_expr(a, t->partitioning.key->text, &row));
	TRY(sql_query_of_table(
	    &b, collated_like(a, layout, t), NULL, &scope.query));
	*out = (struct sql_part_key){(char)t->partitioning.strategy,
	    row->n_args, (const struct sql_expr *const *)row->args,
	    NEW_N(a, struct expr *, row->n_args),
	    NEW_N(a, struct expr *, row->n_args),
	    NEW_N(a, uint32_t, row->n_args), false, false, b.env->locale_of};
	out->outdated = cl_table_distrusts(t, CL_RESULT_PARTITIONS);
	for (uint32_t i = 0; i < out->n; i++)
		TRY(bind_element(&c, t, layout, out, i));
	return NULL;
}

bool
sql_part_key_reads(
    struct arena *a, const struct cl_table *t, const char *column)
{
	const struct sql_expr *row;

	return t->partitioning.key &&
	       (sql_stored_expr(a, t->partitioning.key->text, &row) ||
		   sql_expr_find_column(a, row, column));
}

uint32_t
sql_part_key_written_column(const struct sql_part_key *key, uint32_t i)
{
	const struct sql_expr *e = key->written[i];

	while (e->kind == SQL_E_COLLATE || e->kind == SQL_E_CAST ||
	       e->kind == SQL_E_FIELD)
		e = e->args[0];
	return e->kind == SQL_E_COLUMN ? key->columns[i] : 0;
}

const char *
sql_part_key_name(struct arena *a, const struct sql_part_key *key, uint32_t i)
{
	const struct sql_expr *e = key->written[i];

	return sql_deparse(a, e->kind == SQL_E_COLLATE ? e->args[0] : e);
}

/* A row in the wrong partition would be missed by queries and unique keys. */
struct err *
sql_part_check_icu(struct arena *a, const struct sql_part_node *node)
{
	if (!node->key.other_icu)
		return NULL;
	return err_hint(
	    ERR(a, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE,
		"table \"%.*s\" was partitioned with ICU %u, and "
		"this server has ICU %d",
		STR_FMT(node->table->name),
		node->table->partitioning.icu_version, ex_icu_version()),
	    "Install the same version of ICU on all machines, and run REINDEX "
	    "TABLE on the topmost partitioned table.");
}
