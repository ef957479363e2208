/* CREATE INDEX: columns, expressions and predicate against a table. */
#include "cluster/catalog_kind.h"
#include "expr/by_host.h"
#include "expr/domain.h"
#include "expr/extension/extension.h"
#include "expr/fold.h"
#include "expr/index.h"
#include "expr/index_cover.h"
#include "expr/inverted/opclass.h"
#include "expr/pushdown/encodable.h"
#include "expr/search/search.h"
#include "expr/text/collation.h"
#include "sql/bind/bind_int.h"
#include "sql/bind/canonical.h"
#include "sql/bind/equality.h"
#include "sql/bind/literal.h"
#include "sql/bind/locale.h"
#include "sql/bind/new_refusal.h"
#include "sql/bind/stored.h"
#include "sql/bind/text_object.h"
#include "sql/bind/virtual_column.h"
#include "sql/define/bind_opclass.h"
#include "sql/define/column_expr.h"
#include "sql/define/computed.h"

struct indexing {
	struct sql_bind b;
	struct sql_scope scope;
	const struct cl_table *t;
	const struct sql_index_method *method;
	enum sql_computing computing;
	struct cl_index *out;
	struct cl_index_column *columns;
	uint32_t *inputs;
	struct str *names; /* what each column lends to the index's name */
};

/* ---- expressions ---- */

/* Counts the columns an expression looks at: as the index has them. */
static struct err *
input_of(struct expr *e, void *arg, struct expr **out)
{
	struct indexing *x = arg;
	uint32_t id, i = 0;

	*out = NULL;
	if (e->node != EX_COLUMN)
		return NULL;
	id = x->t->columns[e->u.col].id;
	while (i < x->out->n_inputs && x->inputs[i] != id)
		i++;
	if (i == x->out->n_inputs)
		x->inputs[x->out->n_inputs++] = id;
	*out = arena_dup(x->b.arena, e, sizeof *e);
	(*out)->u.col = i;
	return NULL;
}

/* Nodes know neither a domain's constraints nor a user range's subtype. */
static bool
needs_catalog(const struct expr *e, void *arg)
{
	(void)arg;
	return ex_is_domain_cast(e) ||
	       (e->node == EX_CALL && !ex_polymorphic_check(e));
}

static bool
replicas_could_differ(const struct indexing *x, const struct expr *e)
{
	return (x->computing != SQL_COMPUTE_NONE && ex_is_by_host(e)) ||
	       (x->computing == SQL_COMPUTE_ZONES && ex_reads_zone_rules(e));
}

/* e as bytes; `what` is "index expression" or "index predicate". If it is
 * computed (computed.h), it reads an input that has no column yet. */
static struct err *
encode(struct indexing *x, struct expr *e, const char *what, struct str *out,
    bool *computed)
{
	struct sql_rewrite how = {.before = input_of, .arg = x};
	struct ex_ctx ctx = {.arena = x->b.arena, .env = x->b.env->ex};
	struct buf bytes;

	if (!sql_may_be_stored(x->b.env, e))
		return ERR(x->b.arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "functions in %s must be marked IMMUTABLE", what);
	*computed = sql_expr_any(e, sql_is_stored_call, NULL) ||
		    !ex_folds_to_immutable(e);
	/* Folded as those of queries are, which are compared with it. */
	if (!*computed) {
		struct expr *folded = ex_fold(&ctx, e);

		*computed = sql_expr_any(folded, needs_catalog, NULL) ||
			    replicas_could_differ(x, folded);
		e = *computed ? e : folded;
	}
	TRY(sql_expr_rewrite(x->b.arena, e, &how, &e));
	if (*computed)
		e = ex_column(x->b.arena, x->out->n_inputs++, e->type, -1);
	if (!ex_is_encodable(e))
		return err_hint(ERR(x->b.arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "%s is too complex", what),
		    "It may nest %d deep.", EX_DEPTH_MAX);
	buf_init(&bytes, x->b.arena);
	ex_encode(&bytes, e);
	*out = buf_view(&bytes);
	return NULL;
}

static struct err *
bind(struct indexing *x, const struct sql_expr *tree, const char *what,
    struct expr **out)
{
	struct sql_ectx c = {.b = &x->b,
	    .scope = &x->scope,
	    .clause = arena_printf(x->b.arena, "%ss", what)};

	if (x->t->open)
		return sql_unsupported_at(x->b.arena, tree->position,
		    arena_printf(x->b.arena, "%s of open tables", c.clause));
	TRY(sql_bind_expr(&c, tree, out));
	if (x->b.n_subs)
		return err_at(ERR(x->b.arena, ERRCODE_FEATURE_NOT_SUPPORTED,
				  "cannot use subquery in %s", what),
		    tree->position);
	return NULL;
}

/* ---- columns ---- */

static struct err *
no_column(struct indexing *x, const struct sql_index_elem *el)
{
	return ERR(x->b.arena, ERRCODE_UNDEFINED_COLUMN,
	    "column \"%s\" does not exist", el->column);
}

struct err *
sql_plain_elem(struct arena *a, const struct sql_index_elem *el, uint32_t type)
{
	struct str stored;

	if (el->opclass)
		TRY(sql_check_opclass(
		    a, sql_index_method(STR_NONE), el->opclass, type, &stored));
	return NULL;
}

static struct err *
method_lacks(const struct indexing *x, const char *feature)
{
	return ERR(x->b.arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "access method \"%s\" does not support %s", x->method->name,
	    feature);
}

static bool
is_search(const struct indexing *x)
{
	return str_eq(x->out->method, STR("search"));
}

/* A search index takes plain columns of text, each once. */
static struct err *
check_searchable(struct indexing *x, const struct sql_index_elem *el,
    const struct cl_index_column *out)
{
	const struct cl_column *col = cl_table_column_id(x->t, out->column);
	struct arena *a = x->b.arena;

	if (!out->column)
		return method_lacks(x, "expressions");
	if (el->opclass || out->collation)
		return method_lacks(x, "operator classes or collations");
	for (const struct cl_index_column *c = x->columns; c < out; c++)
		if (c->column == out->column)
			return ERR(a, ERRCODE_DUPLICATE_COLUMN,
			    "column \"%.*s\" appears twice in search index",
			    STR_FMT(col->name));
	if (ex_search_is_text(col->type) || col->flags & CL_COL_MIXED ||
	    (x->t->open && col->type == EX_UNKNOWN))
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_DATATYPE_MISMATCH,
		"column \"%.*s\" of type %s cannot be in a search "
		"index",
		STR_FMT(col->name), ex_type_format(a, col->type, -1)),
	    "A search index accepts text, character varying, character and "
	    "name.");
}

static bool
records_written_keys(const struct indexing *x)
{
	return cl_has_level(x->b.env->catalog, CL_FEATURE_WRITTEN_KEYS) &&
	       !is_search(x);
}

/* Decides whether the index holds equality keys. For an expression, out->locale
 * is that of its own collation so far. */
static struct err *
bind_equality(struct indexing *x, bool written, struct cl_index_column *out)
{
	const struct cl_column *col = cl_table_column_id(x->t, out->column);
	const struct cl_catalog *c = x->b.env->catalog;
	struct arena *a = x->b.arena;

	if (col)
		out->locale = sql_equality_locale(a, c, col->collation);
	/* Where the default collation cannot be recorded, C has its equality.
	 */
	if (written && !cl_index_column_collates(out) && out->locale.len)
		(void)ex_collation_find(STR("C"), &out->collation);
	if (written)
		out->locale = sql_equality_locale(a, c, out->collation);
	if (out->locale.len && x->t->open)
		return sql_unsupported_at(
		    a, 0, "nondeterministic collations in open tables");
	return sql_check_key_fields(a, c, out->type);
}

/* COLLATE, the operator class and the order. `own` is the collation of the
 * column or expression, and out->default_collation tells so far whether that
 * is another than the default. */
static struct err *
bind_options(struct indexing *x, const struct sql_index_elem *el, uint32_t own,
    struct cl_index_column *out)
{
	struct arena *a = x->b.arena;
	const struct sql_name *collation = el->collation;

	if (!collation && el->expr && el->expr->kind == SQL_E_COLLATE)
		collation = el->expr->u.collation;
	TRY(sql_check_collation(
	    a, x->b.env, collation, out->type, &out->collation));
	out->default_collation &=
	    collation && !out->collation && records_written_keys(x);
	TRY(bind_equality(x, collation != NULL, out));
	/* The values of an open table's column may be of any type. */
	if (is_search(x))
		TRY(check_searchable(x, el, out));
	else if (!x->t->open || el->opclass || !ex_index_is_stored(x->out))
		TRY(sql_bind_opclass(a, x->b.env, x->method, el, out));
	/* The keys are those of the type, whatever the class is. */
	if (x->out->unique && ex_is_citext(out->type) && out->opclass.len &&
	    !sql_opclass_named(x->method, out->opclass, out->type)->extension)
		return err_hint(sql_unsupported_at(a, 0,
				    "unique indexes on citext with an operator "
				    "class of text"),
		    "Index the column's cast to text.");
	if (!x->t->open && ex_index_is_stored(x->out))
		TRY(sql_check_ordered(a, out->type));
	/* A gist index keeps it only for an exclusion constraint's entries. */
	if (is_search(x) || str_eq(x->out->method, STR("gin")))
		out->locale = STR_NONE;
	if (out->locale.len && el->opclass &&
	    strstr(el->opclass->name, "_pattern_ops"))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "nondeterministic collations are not supported for "
		    "operator class \"%s\"",
		    el->opclass->name);
	if (!x->method->ordered && el->directed)
		return method_lacks(x, "ASC/DESC options");
	if (!x->method->ordered && el->nulls != SQL_NULLS_DEFAULT)
		return method_lacks(x, "NULLS FIRST/LAST options");
	out->order_locale = sql_index_order_locale(a, x->b.env->catalog, x->t,
	    x->out, out, collation ? out->collation : own);
	out->desc = el->desc;
	out->nulls_first = el->nulls == SQL_NULLS_DEFAULT
			       ? el->desc
			       : el->nulls == SQL_NULLS_FIRST;
	return NULL;
}

/* These are pgvector's limits, so that a dump loads there too. */
static struct err *
check_dimensions(const struct indexing *x, uint32_t type, int32_t typmod)
{
	int32_t most = type == EX_VECTOR ? 2000 : type == EX_BIT ? 64000 : 4000;
	struct arena *a = x->b.arena;

	if (x->method->oid != EX_HNSW && x->method->oid != EX_IVFFLAT)
		return NULL;
	if (type == EX_VARBIT)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "type not supported for %s index", x->method->name);
	if (typmod < 0)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "column does not have dimensions");
	if (typmod > most && type != EX_SPARSEVEC)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "column cannot have more than %d dimensions for %s index",
		    most, x->method->name);
	return NULL;
}

/* A call stays an expression even if it is inlined to a column, so that REINDEX
 * can take a new body of the function. */
static bool
is_call(const struct sql_expr *e)
{
	while (e->kind == SQL_E_COLLATE || e->kind == SQL_E_CAST)
		e = e->args[0];
	return e->kind == SQL_E_CALL;
}

static bool
is_name(const struct expr *e, void *arg)
{
	(void)arg;
	return e->type == EX_NAME;
}

/* The key records its collation apart from its text. */
static struct sql_expr *
without_collate(struct sql_expr *e)
{
	while (e->kind == SQL_E_COLLATE)
		e = e->args[0];
	return e;
}

/* Whether e casts the column to another type than its declared one. */
static bool
casts_column(struct indexing *x, struct sql_expr *e, const struct cl_column *c)
{
	bool differs = false;
	struct sql_declared to;

	for (; (e = without_collate(e))->kind == SQL_E_CAST; e = e->args[0])
		differs |=
		    !sql_type_find(x->b.arena, x->b.env, e->u.type, &to) &&
		    (to.type != c->type || to.domain != c->domain ||
			to.typmod != c->typmod);
	return differs && e->kind == SQL_E_COLUMN;
}

static struct err *
bind_column(struct indexing *x, const struct sql_index_elem *el,
    struct cl_index_column *out)
{
	const struct cl_column *col = NULL;
	struct expr *e = NULL;
	uint32_t collation;

	if (el->column) {
		col = cl_table_column(x->t, str_c(el->column));
		if (!col)
			return no_column(x, el);
	} else {
		TRY(bind(x, el->expr, "index expression", &e));
		TRY(sql_settle_text(&x->b, e, &e));
		/* In parentheses a column still is one. */
		if (e->node == EX_COLUMN &&
		    (is_search(x) || !is_call(el->expr)))
			col = &x->t->columns[e->u.col];
	}
	if (col) {
		out->column = col->id;
		out->type = col->type;
		collation = col->collation;
		if (e && casts_column(x, el->expr, col) &&
		    records_written_keys(x))
			out->expr_sql = str_c(
			    sql_deparse(x->b.arena, without_collate(el->expr)));
	} else {
		out->type = e->type;
		collation = e->collation.id;
		out->locale = sql_equality_locale(
		    x->b.arena, x->b.env->catalog, e->collation.id);
		if (e->type == EX_RECORD)
			return ERR(x->b.arena, ERRCODE_INVALID_TABLE_DEFINITION,
			    "column \"%s\" has pseudo-type record",
			    sql_figure_colname(el->expr));
		TRY(encode(
		    x, e, "index expression", &out->expr, &out->computed));
		sql_literals_normalize(&x->b, el->expr);
		out->expr_sql =
		    str_c(sql_deparse(x->b.arena, without_collate(el->expr)));
	}
	/* In a database with the locale C, the binder does not track that a
	 * name has the collation "C". */
	out->default_collation =
	    collation || (e ? sql_expr_any(e, is_name, NULL)
			    : out->type == EX_NAME && !col->default_collation);
	TRY(bind_options(x, el, collation, out));
	return check_dimensions(x, out->type, col ? col->typmod : e->typmod);
}

static struct err *
bind_included(struct indexing *x, const struct sql_index_elem *el, uint32_t *id)
{
	const struct cl_column *col =
	    el->column ? cl_table_column(x->t, str_c(el->column)) : NULL;
	const char *refused = el->collation  ? "a collation"
			      : el->opclass  ? "an operator class"
			      : el->directed ? "ASC/DESC options"
			      : el->nulls != SQL_NULLS_DEFAULT
				  ? "NULLS FIRST/LAST options"
				  : NULL;

	if (!el->column)
		return ERR(x->b.arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "expressions are not supported in included columns");
	if (!col)
		return no_column(x, el);
	if (refused)
		return ERR(x->b.arena, ERRCODE_INVALID_OBJECT_DEFINITION,
		    "including column does not support %s", refused);
	*id = col->id;
	return NULL;
}

/* The column's name, or what a query would call the expression; with a number
 * when another has it. */
static struct str
name_of(struct indexing *x, const struct sql_index_elem *el, uint32_t i)
{
	const char *name =
	    el->column ? el->column : sql_figure_colname(el->expr);
	struct str stem = str_c(strcmp(name, "?column?") == 0 ? "expr" : name);
	struct str out = stem;

	for (uint32_t k = 0, n = 1; k < i; k++) {
		if (!str_eq(x->names[k], out))
			continue;
		out = str_c(
		    arena_printf(x->b.arena, "%.*s%u", STR_FMT(stem), n++));
		k = UINT32_MAX; /* from the first */
	}
	return out;
}

static struct err *
bind_where(struct indexing *x, struct sql_expr *where)
{
	struct expr *e;

	if (!where)
		return NULL;
	TRY(bind(x, where, "index predicate", &e));
	TRY(sql_coerce_bool(&x->b, e, "WHERE", &e));
	TRY(encode(
	    x, e, "index predicate", &x->out->where, &x->out->where_computed));
	sql_literals_normalize(&x->b, where);
	x->out->where_sql = str_c(sql_deparse(x->b.arena, where));
	return NULL;
}

static struct sql_expr *
canonical(const struct indexing *x, struct sql_expr *e)
{
	return e && x->b.env->stored->recording
		   ? sql_canonical(x->b.arena, x->b.env, x->t, e, false)
		   : e;
}

static struct err *
bind_method(struct indexing *x, const struct sql_create_index *ci)
{
	x->method = sql_index_method(str_c(ci->method));
	if (!sql_has_index_method(x->b.env, x->method))
		return ERR(x->b.arena, ERRCODE_UNDEFINED_OBJECT,
		    "access method \"%s\" does not exist", ci->method);
	x->out->method = x->method == sql_index_method(STR_NONE)
			     ? STR_NONE
			     : str_c(x->method->name);
	if (ci->unique && !x->method->ordered)
		return method_lacks(x, "unique indexes");
	if (ci->global && !ex_index_is_stored(x->out))
		return method_lacks(x, "global indexes");
	if (ci->where && is_search(x))
		return method_lacks(x, "partial indexes");
	if (ci->n_including && !x->method->include)
		return method_lacks(x, "included columns");
	if (ci->n_columns > 1 && !x->method->multicolumn)
		return method_lacks(x, "multicolumn indexes");
	return NULL;
}

/* The keys follow the order of the table's database. */
static const struct sql_env *
index_env(struct arena *a, const struct sql_env *env, const struct cl_table *t)
{
	struct sql_env *own = env->stored ? arena_dup(a, env, sizeof *env)
					  : sql_recording_env(a, env);

	own->locale_of = t->database;
	return own;
}

/* A citext column has the keys of its type, so a unique index with an operator
 * class of text takes the column's cast instead. */
static const struct sql_create_index *
with_text_casts(struct arena *a, const struct cl_table *t,
    const struct sql_create_index *ci)
{
	static const struct sql_typename text = {
	    .name = {.schema = "pg_catalog", .name = "text"}};
	struct sql_create_index *copy = arena_dup(a, ci, sizeof *ci);

	copy->columns =
	    arena_dup(a, ci->columns, ci->n_columns * sizeof *ci->columns);
	for (struct sql_index_elem *el = copy->columns;
	     el < copy->columns + ci->n_columns; el++) {
		const struct cl_column *c =
		    el->column ? cl_table_column(t, str_c(el->column)) : NULL;
		struct sql_expr *e;

		if (!c || !ex_is_citext(c->type) || !el->opclass ||
		    !sql_name_listed(el->opclass->name,
			"text_ops, text_pattern_ops, "
			"varchar_ops, varchar_pattern_ops"))
			continue;
		e = NEW_N(a, struct sql_expr, 2);
		e[1] = (struct sql_expr){.kind = SQL_E_COLUMN,
		    .u.column = {
			.parts = arena_dup(a, &el->column, sizeof el->column),
			.n = 1}};
		e[0] = (struct sql_expr){.kind = SQL_E_CAST,
		    .args = NEW(a, struct sql_expr *),
		    .n_args = 1,
		    .u.type = arena_dup(a, &text, sizeof text)};
		e->args[0] = &e[1];
		el->column = NULL;
		el->expr = e;
	}
	return copy;
}

static struct err *
refuse_virtual(struct arena *a, const struct cl_table *t,
    const struct sql_index_elem *el, uint32_t n)
{
	for (; n; el++, n--)
		TRY(el->column
			? sql_refuse_virtual(a,
			      cl_table_column(t, str_c(el->column)), "indexes")
			: sql_refuse_virtual_in(a, t, el->expr, "indexes"));
	return NULL;
}

struct err *
sql_bind_keys(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_create_index *ci,
    enum sql_computing computing, struct cl_index *out, struct str **names)
{
	struct indexing x = {.b = {.arena = a,
				 .inline_all = true,
				 .literals = map_new(a),
				 .env = index_env(a, env, t)},
	    .t = t,
	    .computing = computing,
	    .out = out};
	uint32_t *include = NEW_N(a, uint32_t, ci->n_including + 1);

	if (ci->n_columns + ci->n_including > CL_INDEX_COLUMNS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_COLUMNS,
		    "cannot use more than %d columns in an index",
		    CL_INDEX_COLUMNS_MAX);
	x.b.env->stored->bare = true;
	TRY(bind_method(&x, ci));
	if (ci->unique)
		ci = with_text_casts(a, t, ci);
	TRY(refuse_virtual(a, t, ci->columns, ci->n_columns));
	TRY(refuse_virtual(a, t, ci->including, ci->n_including));
	TRY(sql_refuse_virtual_in(a, t, ci->where, "partial indexes"));
	x.columns = NEW_N(a, struct cl_index_column, ci->n_columns);
	x.inputs = NEW_N(a, uint32_t, t->n_columns + ci->n_columns + 1);
	*names = x.names =
	    NEW_N(a, struct str, ci->n_columns + ci->n_including);
	TRY(sql_query_of_table(&x.b, t, NULL, &x.scope.query));
	out->table = t->id;
	out->schema = t->schema;
	out->columns = x.columns;
	out->inputs = x.inputs;
	out->n_inputs = 0;
	out->unique = ci->unique;
	out->global = ci->global && !ci->unique; /* those are it anyway */
	out->nulls_not_distinct = ci->unique && ci->nulls_not_distinct;
	TRY(bind_where(&x, canonical(&x, ci->where)));
	for (uint32_t i = 0; i < ci->n_columns; i++) {
		struct sql_index_elem el = ci->columns[i];

		el.expr = canonical(&x, el.expr);
		TRY(bind_column(&x, &el, &x.columns[i]));
		x.names[i] = name_of(&x, &ci->columns[i], i);
	}
	for (uint32_t i = 0; i < ci->n_including; i++) {
		uint32_t at = ci->n_columns + i;

		TRY(bind_included(&x, &ci->including[i], &include[i]));
		x.names[at] = name_of(&x, &ci->including[i], at);
	}
	out->n_columns = ci->n_columns;
	out->references = x.b.env->stored->references;
	out->n_references = x.b.env->stored->n;
	out->include = include;
	out->n_include = ci->n_including;
	out->covering = ex_index_may_cover(env->catalog, t, out);
	return NULL;
}

/* A computed index needs a rewrite of the table, with waits that a program of
 * 0.5.0 did not meet. */
struct err *
sql_bind_index(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct sql_create_index *ci,
    struct cl_index *out, struct str **names)
{
	return sql_bind_keys(a, env, t, ci,
	    sql_session_is_for_11(a, env) ? SQL_COMPUTE_BY_HOST
					  : SQL_COMPUTE_ZONES,
	    out, names);
}

/* ---- as text ---- */

static void
put_column(
    struct buf *b, const struct cl_table *t, const struct cl_index_column *c)
{
	const struct cl_column *col = cl_table_column_id(t, c->column);

	if (c->column)
		buf_str(b, col ? col->name : STR("?"));
	else
		buf_str(b, c->expr_sql);
	if (c->desc)
		buf_str(b, STR(" DESC"));
	if (c->nulls_first != c->desc)
		buf_str(b,
		    c->nulls_first ? STR(" NULLS FIRST") : STR(" NULLS LAST"));
}

struct str
sql_index_columns(
    struct arena *a, const struct cl_table *t, const struct cl_index *index)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < index->n_columns; i++) {
		buf_str(&b, i ? STR(", ") : STR(""));
		put_column(&b, t, &index->columns[i]);
	}
	if (str_eq(index->method, STR("search")))
		return str_c(arena_printf(a, "search (%s)", buf_cstr(&b)));
	return buf_view(&b);
}
