/* pg_get_expr, pg_get_indexdef, pg_get_constraintdef and pg_get_viewdef. Each
 * returns NULL for an OID that is not of its kind. */
#include <stdlib.h>

#include "cluster/options.h"
#include "expr/search/analyzer.h"
#include "expr/search/search.h"
#include "gateway/schema/checks.h"
#include "gateway/schema/not_null.h"
#include "gateway/system/describing.h"
#include "gateway/system/dump.h"
#include "gateway/system/functions/definitions.h"
#include "gateway/system/objects.h"
#include "gateway/system/pg_catalog/partitions.h"
#include "gateway/system/pg_catalog/pg_stats.h"
#include "gateway/system/pg_catalog/stored_routines.h"
#include "gateway/system/pg_catalog/triggers.h"
#include "sql/bind/check.h"
#include "sql/bind/extension.h"
#include "sql/bind/text_object.h"
#include "sql/bind/user_type.h"
#include "sql/bind/view.h"
#include "sql/constraint/opclass.h"
#include "sql/define/bind_exclusion.h"
#include "sql/parse/annotation.h"

static void
put_column(struct buf *b, const struct cl_table *t, uint32_t id)
{
	const struct cl_column *c = cl_table_column_id(t, id);

	ex_put_ident(b, c ? c->name : STR("?column?"));
}

static void
put_columns(
    struct buf *b, const struct cl_table *t, const uint32_t *ids, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		buf_str(b, i ? STR(", ") : STR("("));
		put_column(b, t, ids[i]);
	}
	buf_u8(b, ')');
}

static const char *
relation_name(const struct sql_print *p, const struct cl_table *t)
{
	const struct cl_object *o = cl_find(p->env->catalog, CL_TABLE, t->id);

	return sql_object_name(p->arena, p->env->catalog, p->env, o);
}

/* ---- indexes ---- */

static struct err *
put_key(const struct sql_print *p, struct buf *b, const struct cl_table *t,
    const struct cl_index *x, uint32_t i)
{
	struct str text;

	if (!x->columns[i].expr_sql.len ||
	    (x->columns[i].column && x->constraint && !x->exclusion)) {
		put_column(b, t, x->columns[i].column);
		return NULL;
	}
	TRY(sql_print_index_key(p, t, x, i, true, &text));
	buf_str(b, text);
	return NULL;
}

static void
put_options(struct buf *b, const char *separator, struct str options)
{
	struct str name, value;

	if (!options.len)
		return;
	for (; cl_options_next(&options, &name, &value); separator = ", ") {
		const char *word = sql_print_ident(b->arena, value);

		buf_printf(b, "%s%s=%s", separator,
		    sql_print_ident(b->arena, name),
		    word[0] == '"' ? sql_print_literal(b->arena, value) : word);
	}
	buf_u8(b, ')');
}

static void
put_opclass(const struct sql_print *p, struct buf *b, const struct cl_index *x,
    const struct cl_index_column *k)
{
	const struct sql_opclass *c =
	    sql_opclass_named(sql_index_method(x->method), k->opclass, k->type);
	const char *schema = c && c->extension ? sql_member_qualifier(b->arena,
						     p->env, c->extension)
					       : NULL;

	buf_u8(b, ' ');
	if (schema)
		buf_printf(b, "%s.", sql_print_ident(b->arena, str_c(schema)));
	buf_str(b, str_c(sql_print_ident(b->arena, k->opclass)));
	put_options(b, " (", k->opclass_options);
}

static void
put_key_options(const struct sql_print *p, struct buf *b,
    const struct cl_table *t, const struct cl_index *x, uint32_t i)
{
	const struct cl_index_column *k = &x->columns[i];
	const struct cl_column *c = cl_table_column_id(t, k->column);

	if (cl_index_column_collates(k) &&
	    (!c || c->collation != k->collation || c->type == EX_NAME))
		buf_printf(b, " COLLATE %s",
		    sql_collation_name(b->arena, p->env, k->collation));
	if (k->opclass.len)
		put_opclass(p, b, x, k);
	if (k->desc)
		buf_str(b, STR(" DESC"));
	if (k->nulls_first != k->desc)
		buf_str(b,
		    k->nulls_first ? STR(" NULLS FIRST") : STR(" NULLS LAST"));
}

static void
put_include(struct buf *b, const struct cl_table *t, const struct cl_index *x)
{
	if (!x->n_include)
		return;
	buf_str(b, STR(" INCLUDE "));
	put_columns(b, t, x->include, x->n_include);
}

static const char *
boost_text(struct arena *a, const struct cl_index_column *k)
{
	return arena_printf(
	    a, "%.10g", (double)k->boost / EX_SEARCH_BOOST_UNIT);
}

/* The index's own options, and then what its columns have of their own. */
static void
put_search_options(
    struct buf *b, const struct cl_table *t, const struct cl_index *x)
{
	struct str options = x->options, name, value, usual = STR("standard");
	size_t start = b->len;

	while (cl_options_next(&options, &name, &value))
		if (str_eq(name, STR("analyzer")))
			usual = value;
	put_options(b, " WITH (", x->options);
	b->len -= b->len > start; /* the closing parenthesis */
	for (uint32_t i = 0; i < 2 * x->n_columns; i++) {
		const struct cl_index_column *k = &x->columns[i / 2];
		bool boost = i % 2;

		if (boost ? k->boost == EX_SEARCH_BOOST_UNIT
			  : str_eq(ex_analyzer_family(k->analyzer), usual))
			continue;
		buf_str(b, b->len > start ? STR(", ") : STR(" WITH ("));
		put_column(b, t, k->column);
		if (boost)
			buf_printf(b, ".boost='%s'", boost_text(b->arena, k));
		else
			buf_printf(b, ".analyzer=%s",
			    sql_print_ident(
				b->arena, ex_analyzer_family(k->analyzer)));
	}
	if (b->len > start)
		buf_u8(b, ')');
}

/* For pg_dump: a gin index that PostgreSQL accepts, with an annotation from
 * which skaidb makes the search index again. */
static struct str
dumped_search_index(const struct sql_print *p, const struct cl_table *t,
    const struct cl_index *x)
{
	struct str options = x->options, name, value;
	struct arena *a = p->arena;
	struct buf b, entries;

	buf_init(&b, a);
	buf_init(&entries, a);
	buf_printf(&b, "CREATE INDEX %s ON %s USING gin (",
	    sql_print_ident(a, x->name),
	    gw_qualified_name(a, p->env->catalog, t->schema, t->name));
	for (uint32_t i = 0; i < x->n_columns; i++) {
		const struct cl_index_column *k = &x->columns[i];
		const struct cl_column *c = cl_table_column_id(t, k->column);

		buf_printf(
		    &b, "%sto_tsvector('simple'::regconfig, ", i ? ", " : "");
		put_column(&b, t, k->column);
		buf_u8(&b, ')');
		sql_annotation_put(
		    &entries, i ? NULL : "search", c ? c->name : STR("?"));
		sql_annotation_put(
		    &entries, NULL, ex_analyzer_family(k->analyzer));
		sql_annotation_put(&entries, NULL, str_c(boost_text(a, k)));
	}
	while (cl_options_next(&options, &name, &value))
		sql_annotation_put(&entries, arena_cstr(a, name), value);
	buf_printf(&b, ")%s", sql_annotation_text(&entries));
	return buf_view(&b);
}

/* In a comment, so that PostgreSQL accepts the statement. */
static void
put_global(struct buf *b)
{
	struct buf entries;

	buf_init(&entries, b->arena);
	sql_annotation_put(&entries, "global", STR("true"));
	buf_str(b, str_c(sql_annotation_text(&entries)));
}

static struct err *
put_index(const struct sql_print *p, struct buf *b, const struct cl_table *t,
    const struct cl_index *x)
{
	struct str predicate;

	buf_printf(b, "CREATE %sINDEX %s ON %s%s USING %s (",
	    x->unique || x->temporal ? "UNIQUE " : "",
	    sql_print_ident(p->arena, x->name),
	    t->partitioning.strategy ? "ONLY " : "",
	    p->pretty ? relation_name(p, t)
		      : gw_qualified_name(
			    p->arena, p->env->catalog, t->schema, t->name),
	    sql_print_ident(
		p->arena, x->method.len ? x->method : STR("btree")));
	for (uint32_t i = 0; i < x->n_columns; i++) {
		buf_str(b, i ? STR(", ") : STR(""));
		TRY(put_key(p, b, t, x, i));
		put_key_options(p, b, t, x, i);
	}
	buf_u8(b, ')');
	put_include(b, t, x);
	if (x->nulls_not_distinct)
		buf_str(b, STR(" NULLS NOT DISTINCT"));
	if (str_eq(x->method, STR("search")))
		put_search_options(b, t, x);
	else
		put_options(b, " WITH (", x->options);
	if (x->global)
		put_global(b);
	if (!x->where_sql.len)
		return NULL;
	TRY(sql_print_index_predicate(p, t, x, &predicate));
	buf_printf(b, " WHERE %.*s", STR_FMT(predicate));
	return NULL;
}

struct err *
gw_index_definition(const struct sql_print *p, const struct cl_table *t,
    const struct cl_index *x, int64_t column, struct str *out)
{
	struct buf b;

	buf_init(&b, p->arena);
	if (!column)
		TRY(put_index(p, &b, t, x));
	else if (column > 0 && column <= x->n_columns)
		TRY(put_key(p, &b, t, x, (uint32_t)column - 1));
	else if (column > 0 && column <= x->n_columns + x->n_include)
		put_column(&b, t, x->include[column - x->n_columns - 1]);
	*out = str_c(buf_cstr(&b));
	return NULL;
}

DEFINITION_BODY(get_indexdef)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, n == 3 && args[2].u.b};
	struct gw_class c;

	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, (uint32_t)args[0].u.i);
	if (c.kind != 'i')
		return NULL;
	out->null = false;
	if (n == 1 && str_eq(c.index->method, STR("search")) &&
	    gw_session_dumps(call.session)) {
		out->u.s = dumped_search_index(&p, c.table, c.index);
		return NULL;
	}
	return gw_index_definition(
	    &p, c.table, c.index, n == 3 ? args[1].u.i : 0, &out->u.s);
}

/* ---- constraints ---- */

static void
put_deferral(struct buf *b, bool deferrable, bool initially_deferred)
{
	if (deferrable)
		buf_str(b, STR(" DEFERRABLE"));
	if (initially_deferred)
		buf_str(b, STR(" INITIALLY DEFERRED"));
}

static void
put_key_constraint(
    struct buf *b, const struct cl_table *t, const struct cl_index *x)
{
	uint32_t ids[CL_INDEX_COLUMNS_MAX];

	for (uint32_t i = 0; i < x->n_columns; i++)
		ids[i] = x->columns[i].column;
	buf_str(b, x->primary || x->temporal == 'p' ? STR("PRIMARY KEY ")
		   : x->nulls_not_distinct ? STR("UNIQUE NULLS NOT DISTINCT ")
					   : STR("UNIQUE "));
	put_columns(b, t, ids, x->n_columns);
	if (x->temporal) {
		b->len--;
		buf_str(b, STR(" WITHOUT OVERLAPS)"));
	}
	put_include(b, t, x);
	put_deferral(b, x->deferrable, x->initially_deferred);
}

static void
put_operator(
    const struct sql_print *p, struct buf *b, const struct cl_index_column *c)
{
	const struct ex_func *op = sql_exclusion_operator(p->arena, c);
	const char *schema =
	    op ? sql_member_qualifier(p->arena, p->env, sql_extension_of(op))
	       : NULL;

	if (schema)
		buf_printf(b, " WITH OPERATOR(%s.%.*s)",
		    sql_print_ident(p->arena, str_c(schema)),
		    STR_FMT(c->excludes));
	else
		buf_printf(b, " WITH %.*s", STR_FMT(c->excludes));
}

static struct err *
put_exclusion(const struct sql_print *p, struct buf *b,
    const struct cl_table *t, const struct cl_index *x)
{
	struct str method = x->method.len ? x->method : STR("btree"), predicate;

	buf_printf(b, "EXCLUDE USING %.*s (", STR_FMT(method));
	for (uint32_t i = 0; i < x->n_columns; i++) {
		buf_str(b, i ? STR(", ") : STR(""));
		TRY(put_key(p, b, t, x, i));
		put_key_options(p, b, t, x, i);
		put_operator(p, b, &x->columns[i]);
	}
	buf_u8(b, ')');
	put_include(b, t, x);
	put_options(b, " WITH (", x->options);
	if (x->where_sql.len) {
		TRY(sql_print_index_predicate(p, t, x, &predicate));
		buf_printf(b, " WHERE (%.*s)", STR_FMT(predicate));
	}
	put_deferral(b, x->deferrable, x->initially_deferred);
	return NULL;
}

static struct str
validity(bool validated, bool unenforced)
{
	return unenforced  ? STR(" NOT ENFORCED")
	       : validated ? STR("")
			   : STR(" NOT VALID");
}

static void
put_foreign_columns(struct buf *b, const struct cl_foreign *k,
    const struct cl_table *t, const uint32_t *ids)
{
	put_columns(b, t, ids, k->n_columns - k->period);
	if (!k->period)
		return;
	b->len--;
	buf_str(b, STR(", PERIOD "));
	ex_put_ident(b, cl_table_column_id(t, ids[k->n_columns - 1])->name);
	buf_u8(b, ')');
}

void
gw_put_foreign_key(
    const struct sql_print *p, struct buf *b, const struct cl_foreign *k)
{
	const struct cl_table *child =
	    cl_catalog_table(p->env->catalog, k->table);
	const struct cl_table *parent =
	    cl_catalog_table(p->env->catalog, k->parent);

	if (!child || !parent)
		return;
	buf_str(b, STR("FOREIGN KEY "));
	put_foreign_columns(b, k, child, k->columns);
	buf_printf(b, " REFERENCES %s", relation_name(p, parent));
	put_foreign_columns(b, k, parent, k->refs);
	if (k->full)
		buf_str(b, STR(" MATCH FULL"));
	if (k->on_update)
		buf_printf(b, " ON UPDATE %s", gw_action_name(k->on_update));
	if (k->on_delete)
		buf_printf(b, " ON DELETE %s", gw_action_name(k->on_delete));
	if (k->n_set) {
		buf_u8(b, ' ');
		put_columns(b, child, k->set, k->n_set);
	}
	put_deferral(b, k->deferrable, k->initially_deferred);
	buf_str(b, validity(k->validated, k->unenforced));
}

const char *
gw_action_name(enum cl_action action)
{
	static const char *const names[] = {[CL_NO_ACTION] = "NO ACTION",
	    [CL_RESTRICT] = "RESTRICT",
	    [CL_CASCADE] = "CASCADE",
	    [CL_SET_NULL] = "SET NULL",
	    [CL_SET_DEFAULT] = "SET DEFAULT"};

	return names[action];
}

struct err *
gw_check_condition(const struct sql_print *p, const struct cl_object *owner,
    const struct cl_check *check, struct str *out)
{
	return sql_print_check(p,
	    owner->kind == CL_TABLE
		? &owner->u.table
		: sql_domain_table(p->arena, &owner->u.type.base),
	    check, out);
}

static struct err *
put_check(const struct sql_print *p, struct buf *b, const struct cl_object *o,
    const struct cl_check *check)
{
	struct str text;

	if (check->not_null && p->env->postgres >= 18) {
		buf_str(b, STR("NOT NULL "));
		ex_put_ident(b, sql_not_null_column(p->arena, check));
	} else {
		TRY(gw_check_condition(p, o, check, &text));
		buf_printf(b, "CHECK (%.*s)", STR_FMT(text));
	}
	buf_str(b, check->no_inherit ? STR(" NO INHERIT") : STR(""));
	buf_str(b, validity(check->validated, check->unenforced));
	return NULL;
}

DEFINITION_BODY(get_constraintdef)
{
	uint32_t oid = (uint32_t)args[0].u.i;
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, n == 2 && args[1].u.b};
	const struct gw_not_null *not_null;
	const struct cl_check *check;
	const struct cl_object *o;
	struct gw_class c;
	struct buf b;

	TRY(gw_caller_of(ctx, &call));
	buf_init(&b, ctx->arena);
	if ((check = sql_check_by_oid(call.catalog, oid, &o))) {
		TRY(put_check(&p, &b, o, check));
	} else if ((not_null = gw_table_not_null_by_oid(
			ctx->arena, &call.env, oid, &c.table))) {
		buf_str(&b, STR("NOT NULL "));
		ex_put_ident(&b, not_null->column->name);
	} else if (gw_not_null_by_oid(ctx->arena, &call.env, oid).len) {
		buf_str(&b, STR("NOT NULL"));
	} else if ((o = gw_foreign_by_oid(call.catalog, oid))) {
		gw_put_foreign_key(&p, &b, &o->u.foreign);
	} else if (gw_trigger_constraint_text(call.catalog, oid)) {
		buf_str(
		    &b, str_c(gw_trigger_constraint_text(call.catalog, oid)));
	} else {
		c = gw_class_of(
		    ctx->arena, &call.env, sql_key_index(call.catalog, oid));
		if (c.kind == 'i' && c.index->exclusion && !c.index->temporal)
			TRY(put_exclusion(&p, &b, c.table, c.index));
		else if (c.kind == 'i' && c.index->constraint)
			put_key_constraint(&b, c.table, c.index);
	}
	if (b.len)
		ex_set_str(out, buf_view(&b));
	return NULL;
}

/* ---- expressions ---- */

static struct err *
print_default(
    const struct sql_print *p, uint32_t id, uint32_t column, struct str *out)
{
	const struct cl_table *t = cl_catalog_table(p->env->catalog, id);
	const struct cl_object *type =
	    sql_type_object(p->env->catalog, EX_USER_TYPE(EX_KIND_DOMAIN, id));
	const struct cl_object *view = cl_find(p->env->catalog, CL_VIEW, id);
	const struct cl_column *c = t ? cl_table_column_id(t, column) : NULL;

	if (type)
		c = &type->u.type.base;
	if (view && column && column <= view->u.view.n_columns)
		c = &view->u.view.columns[column - 1];
	return c ? sql_print_default(p, t, c, out) : NULL;
}

static struct err *
print_check(const struct sql_print *p, uint32_t id, uint32_t i, struct str *out)
{
	const struct cl_object *o = cl_find(p->env->catalog, CL_TABLE, id);

	if (o && i < o->u.table.n_checks)
		return gw_check_condition(p, o, &o->u.table.checks[i], out);
	o = cl_find(p->env->catalog, CL_TYPE, id);
	if (o && i < o->u.type.n_checks)
		return gw_check_condition(p, o, &o->u.type.checks[i], out);
	return NULL;
}

static struct err *
print_of_index(
    const struct sql_print *p, uint32_t id, bool predicate, struct str *out)
{
	const struct cl_index *x = cl_catalog_index(p->env->catalog, id);
	const struct cl_table *t =
	    x ? cl_catalog_table(p->env->catalog, x->table) : NULL;
	struct buf b;

	if (!t || (predicate && !x->where_sql.len))
		return NULL;
	if (predicate)
		return sql_print_index_predicate(p, t, x, out);
	buf_init(&b, p->arena);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		if (x->columns[i].column)
			continue;
		TRY(sql_print_index_key(p, t, x, i, false, out));
		buf_printf(&b, "%s%.*s", b.len ? ", " : "", STR_FMT(*out));
	}
	*out = buf_view(&b);
	return NULL;
}

/* A pg_node_tree is a handle, "{KIND id number}", for a stored expression. */
DEFINITION_BODY(get_expr)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, n == 3 && args[2].u.b};
	char *handle = arena_cstr(ctx->arena, args[0].u.s);
	char *end = handle + strcspn(handle, " ");
	uint32_t id = (uint32_t)strtoul(end, &end, 10);
	uint32_t number = (uint32_t)strtoul(end, NULL, 10);
	struct str kind = str_of(handle, strcspn(handle, " ")), text = STR_NONE;

	TRY(gw_caller_of(ctx, &call));
	if (str_eq(kind, STR("{ARGUMENTS")))
		return gw_routine_text(ctx, id, GW_ROUTINE_DEFAULTS, out);
	if (str_eq(kind, STR("{DEFAULT")))
		TRY(print_default(&p, id, number, &text));
	else if (str_eq(kind, STR("{POLICY")))
		TRY(gw_policy_expr(&p, id, number, &text));
	else if (str_eq(kind, STR("{RULE")))
		TRY(gw_rule_text(&p, id, true, &text));
	else if (str_eq(kind, STR("{PUBLICATION")))
		TRY(gw_publication_expr(&p, id, &text));
	else if (str_eq(kind, STR("{STATISTICS")))
		TRY(gw_statistics_exprs(&p, id, &text));
	else if (str_eq(kind, STR("{CHECK")))
		TRY(print_check(&p, id, number, &text));
	else if (str_eq(kind, STR("{BOUND")) || str_eq(kind, STR("{PARTITION")))
		TRY(gw_partition_expr(&p, id, kind.p[1] == 'P', &text));
	else if (str_eq(kind, STR("{KEYS")) || str_eq(kind, STR("{PREDICATE")))
		TRY(print_of_index(&p, id, kind.p[1] == 'P', &text));
	if (text.len)
		ex_set_str(out, text);
	return NULL;
}

/* ---- views ---- */

/* A second argument that is a number is a line width, and asks for the pretty
 * style. */
DEFINITION_BODY(get_viewdef)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env,
	    n == 2 && (args[1].type != EX_BOOL || args[1].u.b)};
	int32_t width =
	    n == 2 && args[1].type == EX_INT4 ? (int32_t)args[1].u.i : 0;
	uint32_t oid = (uint32_t)args[0].u.i;
	struct gw_class c;

	if (args[0].type == EX_TEXT)
		TRY(gw_class_named(ctx, args[0].u.s, &oid));
	TRY(gw_caller_of(ctx, &call));
	c = gw_class_of(ctx->arena, &call.env, oid);
	if (c.kind == 'r' && c.table && c.table->query) {
		struct cl_view v = sql_matview_as_view(ctx->arena, c.table);

		out->null = false;
		TRY(sql_print_view_wrapped(&p, &v, width, &out->u.s));
		if (gw_session_dumps(call.session))
			out->u.s = gw_dump_query(
			    ctx->arena, call.env.catalog, c.table, out->u.s);
		return NULL;
	}
	if (c.kind != 'v' || (c.system && !c.system->def->query))
		return NULL;
	out->null = false;
	if (!c.system)
		return sql_print_view_wrapped(
		    &p, &c.object->u.view, width, &out->u.s);
	out->u.s =
	    str_c(arena_printf(ctx->arena, " %s;", c.system->def->query));
	return NULL;
}

/* The OID of a view's own rule is derived from that of the view. */
DEFINITION_BODY(get_ruledef)
{
	struct gw_caller call;
	struct sql_print p = {ctx->arena, &call.env, n == 2 && args[1].u.b};
	struct gw_class c;
	struct str query = STR_NONE;

	TRY(gw_caller_of(ctx, &call));
	TRY(gw_rule_text(&p, (uint32_t)args[0].u.i, false, &query));
	if (query.len) {
		ex_set_str(out, query);
		return NULL;
	}
	c = gw_class_of(
	    ctx->arena, &call.env, sql_implied_by((uint32_t)args[0].u.i));
	if (c.kind != 'v' || c.system)
		return NULL;
	TRY(sql_print_view(&p, &c.object->u.view, &query));
	ex_set_str(out,
	    str_c(arena_printf(ctx->arena,
		"CREATE RULE \"_RETURN\" AS\n    ON SELECT TO %s DO INSTEAD "
		"%.*s",
		p.pretty ? sql_object_name(
			       ctx->arena, call.catalog, &call.env, c.object)
			 : gw_qualified_name(
			       ctx->arena, call.catalog, c.schema, c.name),
		STR_FMT(query))));
	return NULL;
}

#define TREE EX_PG_NODE_TREE
static const struct ex_func funcs[] = {
    FN_STABLE(1716, "pg_get_expr", get_expr, EX_TEXT, TREE, EX_OID),
    FN_STABLE(2509, "pg_get_expr", get_expr, EX_TEXT, TREE, EX_OID, EX_BOOL),
    FN_STABLE(1643, "pg_get_indexdef", get_indexdef, EX_TEXT, EX_OID),
    FN_STABLE(2507, "pg_get_indexdef", get_indexdef, EX_TEXT, EX_OID, EX_INT4,
	EX_BOOL),
    FN_STABLE(1387, "pg_get_constraintdef", get_constraintdef, EX_TEXT, EX_OID),
    FN_STABLE(2508, "pg_get_constraintdef", get_constraintdef, EX_TEXT, EX_OID,
	EX_BOOL),
    FN_STABLE(1640, "pg_get_viewdef", get_viewdef, EX_TEXT, EX_TEXT),
    FN_STABLE(1641, "pg_get_viewdef", get_viewdef, EX_TEXT, EX_OID),
    FN_STABLE(2505, "pg_get_viewdef", get_viewdef, EX_TEXT, EX_TEXT, EX_BOOL),
    FN_STABLE(2506, "pg_get_viewdef", get_viewdef, EX_TEXT, EX_OID, EX_BOOL),
    FN_STABLE(3159, "pg_get_viewdef", get_viewdef, EX_TEXT, EX_OID, EX_INT4),
    FN_STABLE(1573, "pg_get_ruledef", get_ruledef, EX_TEXT, EX_OID),
    FN_STABLE(2504, "pg_get_ruledef", get_ruledef, EX_TEXT, EX_OID, EX_BOOL),
};
GW_FUNCTIONS(definitions);
