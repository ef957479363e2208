/* Binds JSON_EXISTS, JSON_QUERY, JSON_VALUE and JSON_TABLE. */
#include "expr/json/jsonpath.h"
#include "sql/bind/bind_json.h"
#include "sql/bind/breathe.h"
#include "sql/bind/locale.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/value.h"

#define BIT(how) (1u << EX_JSON_GIVE_##how)

static const struct task {
	const char *function, *columns;
	unsigned allowed;
	const char *choices;
} tasks[] = {
    [EX_JSON_EXISTS] = {"JSON_EXISTS()", "EXISTS columns",
	BIT(ERROR) | BIT(TRUE) | BIT(FALSE) | BIT(UNKNOWN),
	"ERROR, TRUE, FALSE, or UNKNOWN"},
    [EX_JSON_QUERY] = {"JSON_QUERY()", "formatted columns",
	BIT(ERROR) | BIT(NULL) | BIT(ARRAY) | BIT(OBJECT) | BIT(DEFAULT),
	"ERROR, NULL, EMPTY ARRAY, EMPTY OBJECT, or DEFAULT expression"},
    [EX_JSON_VALUE] = {"JSON_VALUE()", "scalar columns",
	BIT(ERROR) | BIT(NULL) | BIT(DEFAULT),
	"ERROR, NULL, or DEFAULT expression"},
};

static struct err *
syntax_error(struct arena *a, const char *message, int position)
{
	return err_at(ERR(a, ERRCODE_SYNTAX_ERROR, "%s", message), position);
}

/* ---- the clauses of a function or column ---- */

static struct err *
check_clauses(
    struct arena *a, const struct sql_json *j, const struct ex_json_output *o)
{
	const struct task *t = &tasks[o->task];
	const char *column = o->field.name;

	if (j->returning.given && o->task != EX_JSON_QUERY)
		return syntax_error(a,
		    arena_printf(a,
			"cannot specify FORMAT JSON in RETURNING clause of %s",
			t->function),
		    j->returning.position);
	if (j->omit_quotes && j->wrapper != EX_JSON_UNWRAPPED)
		return syntax_error(a,
		    "SQL/JSON QUOTES behavior must not be specified when WITH "
		    "WRAPPER is used",
		    j->position);
	for (int i = 0; i < 2; i++) {
		const char *on =
		    i == EX_JSON_ON_EMPTY ? "ON EMPTY" : "ON ERROR";

		if (!j->on[i].given || t->allowed >> j->on[i].how & 1)
			continue;
		return err_detail(
		    syntax_error(a,
			column ? arena_printf(a,
				     "invalid %s behavior for column \"%s\"",
				     on, column)
			       : arena_printf(a, "invalid %s behavior", on),
			j->on[i].position),
		    "Only %s is allowed in %s for %s.", t->choices, on,
		    column ? t->columns : t->function);
	}
	return NULL;
}

static struct err *
check_default(
    struct arena *a, const struct sql_expr *written, const struct expr *e)
{
	const char *refusal = NULL;

	while (written->kind == SQL_E_CAST || written->kind == SQL_E_COLLATE)
		written = written->args[0];
	if (e->node == EX_COLUMN ||
	    (written->kind > SQL_E_BITS && written->kind != SQL_E_OP &&
		written->kind != SQL_E_CALL))
		refusal =
		    "can only specify a constant, non-aggregate function, "
		    "or operator expression for DEFAULT";
	else if (sql_expr_has(e, EX_COLUMN))
		refusal =
		    "DEFAULT expression must not contain column references";
	else if (sql_expr_any(e, sql_is_set_call, NULL))
		refusal = "DEFAULT expression must not return a set";
	return refusal
		   ? err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH, "%s", refusal),
			 sql_leftmost(e))
		   : NULL;
}

/* A jsonb is converted when it is needed, as the items of the document are. */
static struct err *
bind_default(struct sql_json_call *x, uint32_t arg, struct sql_declared to,
    struct expr **out)
{
	char category = ex_type(to.type)->category;
	enum ex_coercion how =
	    category == 'S' || category == 'V' ? EX_ASSIGNMENT : EX_EXPLICIT;
	struct arena *a = x->b->arena;
	const char *type;

	*out = x->args[arg];
	TRY(check_default(a, x->e->args[arg], *out));
	if ((*out)->type == EX_JSONB)
		return NULL;
	if ((*out)->node == EX_CONST && (*out)->u.con.null) {
		*out = ex_const(a, val_null(to.type));
		return NULL;
	}
	if ((*out)->type == EX_UNKNOWN ||
	    sql_can_cast(x->b->env, (*out)->type, to.type, how))
		return sql_coerce(x->b, *out, to.type, to.typmod, how, out);
	type = ex_type_format(a, to.domain ? to.domain : to.type, -1);
	return err_at(
	    err_hint(ERR(a, ERRCODE_CANNOT_COERCE,
			 "cannot cast behavior expression of type %s to %s",
			 ex_type_format(a, (*out)->type, -1), type),
		"You will need to explicitly cast the expression to type %s.",
		type),
	    sql_leftmost(*out));
}

enum sql_json_kind
sql_json_column_kind(const struct sql_json *c, uint32_t type)
{
	return c->kind == SQL_JSON_VALUE &&
		       (c->has_wrapper || c->has_quotes || type == EX_JSON ||
			   type == EX_JSONB || ex_type_elem(type) ||
			   ex_type_is_record(type))
		   ? SQL_JSON_QUERY
		   : c->kind;
}

/* j is the call itself or one of its columns. */
static struct err *
bind_output(struct sql_json_call *x, const struct sql_json *j,
    struct ex_json_output *o, struct expr *defaults[2])
{
	enum sql_json_kind kind = j->kind;
	struct sql_declared to;

	TRY(sql_json_returning(x, j,
	    kind == SQL_JSON_EXISTS  ? EX_BOOL
	    : kind == SQL_JSON_QUERY ? EX_JSONB
				     : EX_TEXT,
	    &to));
	if (j != x->j)
		kind = sql_json_column_kind(j, to.type);
	*o = (struct ex_json_output){
	    .task = kind == SQL_JSON_EXISTS  ? EX_JSON_EXISTS
		    : kind == SQL_JSON_QUERY ? EX_JSON_QUERY
					     : EX_JSON_VALUE,
	    .wrapper = j->wrapper,
	    .omit_quotes = j->omit_quotes || kind == SQL_JSON_VALUE,
	    .on = {j->on[0].how, j->on[1].how},
	    .field = {j->name, to.type, to.typmod},
	    .domain = to.domain};
	if (kind == SQL_JSON_EXISTS && !j->on[EX_JSON_ON_ERROR].given)
		o->on[EX_JSON_ON_ERROR] = EX_JSON_GIVE_FALSE;
	TRY(check_clauses(x->b->arena, j, o));
	for (int i = 0; i < 2; i++) {
		defaults[i] = ex_const(x->b->arena, val_null(to.type));
		if (o->on[i] == EX_JSON_GIVE_DEFAULT)
			TRY(bind_default(x, j->on[i].arg, to, &defaults[i]));
	}
	return NULL;
}

/* ---- paths and variables ---- */

/* *parsed is NULL unless the path is a constant. */
static struct err *
bind_path(struct sql_json_call *x, uint32_t arg, const struct jp_path **parsed)
{
	struct arena *a = x->b->arena;
	struct expr **e = &x->args[arg];
	struct jp_path *path;

	*parsed = NULL;
	if ((*e)->type != EX_UNKNOWN &&
	    !sql_can_cast(x->b->env, (*e)->type, EX_JSONPATH, EX_EXPLICIT))
		return err_at(ERR(a, ERRCODE_DATATYPE_MISMATCH,
				  "JSON path expression must be of type "
				  "jsonpath, not of type %s",
				  ex_type_format(a, (*e)->type, -1)),
		    sql_leftmost(*e));
	TRY(sql_coerce(x->b, *e, EX_JSONPATH, -1, EX_EXPLICIT, e));
	if ((*e)->node != EX_CONST || (*e)->u.con.null)
		return NULL;
	*parsed = path = NEW(a, struct jp_path);
	return ex_jsonpath_parse(a, (*e)->u.con.u.s, path);
}

/* Writes the name and the value of each variable. */
static struct err *
bind_variables(struct sql_json_call *x, struct expr **pairs)
{
	for (uint32_t i = 0; i < x->j->n_variables; i++) {
		TRY(sql_json_value(x, SQL_JSON_VARIABLES + i, 0));
		*pairs++ = ex_const(
		    x->b->arena, val_str(EX_TEXT, str_c(x->j->variables[i])));
		*pairs++ = x->args[SQL_JSON_VARIABLES + i];
	}
	return NULL;
}

static struct err *
bind_function(struct sql_json_call *x, struct expr **out)
{
	struct arena *a = x->b->arena;
	uint32_t n_pairs = 2 * x->j->n_variables;
	uint32_t n_args = EX_JSON_PATH_ARGS + n_pairs + 2;
	struct expr **args = NEW_N(a, struct expr *, n_args);
	struct expr **pairs = args + EX_JSON_PATH_ARGS;
	const struct jp_path *path;
	struct ex_json_output o;
	bool stable;

	TRY(bind_path(x, x->j->path, &path));
	TRY(bind_variables(x, pairs));
	TRY(bind_output(x, x->j, &o, pairs + n_pairs));
	args[0] = x->args[0];
	args[1] = x->args[x->j->path];
	args[2] = ex_const(a, val_int(EX_INT4, ex_json_options(&o)));
	args[3] = ex_const(a, val_int(EX_INT4, o.field.typmod));
	args[4] = ex_const(a, val_int(EX_OID, o.domain));
	stable = !path || o.domain ||
		 sql_json_reads_settings(EX_TEXT, o.field.type) ||
		 ex_json_path_is_mutable(
		     path, pairs, n_pairs, o.task == EX_JSON_VALUE);
	for (uint32_t i = 1; i < n_pairs; i += 2)
		stable |= sql_json_reads_settings(pairs[i]->type, EX_TEXT);
	*out = sql_call_of(x->b, EX_FN_JSON_PATH + (uint32_t)stable,
	    o.field.type, args, n_args, x->e->position);
	if (sql_ctype(x->b->env, 0) != CL_CTYPE_ASCII)
		(*out)->u.func = ex_utf8_variant((*out)->u.func);
	(*out)->typmod = o.field.typmod;
	(*out)->domain = o.domain;
	return NULL;
}

/* ---- JSON_TABLE; SQL_JSON_NESTING_MAX bounds the recursion ---- */

struct tabling {
	struct sql_json_call *x;
	struct ex_json_table *table;
	struct expr **defaults;
	struct map *names;
	uint32_t n; /* of the columns so far */
};

/* Checks the names, and counts the columns. */
static struct err *
survey(struct tabling *t, const struct sql_json *j)
{
	struct arena *a = t->x->b->arena;
	bool numbered = false;

	if (j->name && map_get(t->names, str_c(j->name)))
		return err_at(
		    ERR(a, ERRCODE_DUPLICATE_ALIAS,
			"duplicate JSON_TABLE column or path name: %s",
			j->name),
		    j->position);
	if (j->name)
		map_put(t->names, str_c(j->name), t);
	for (uint32_t i = 0; i < j->n_columns; i++) {
		const struct sql_json *c = &j->columns[i];

		if (c->kind == SQL_JSON_ORDINALITY && numbered)
			return syntax_error(a,
			    "only one FOR ORDINALITY column is allowed",
			    c->position);
		numbered |= c->kind == SQL_JSON_ORDINALITY;
		t->n += c->kind != SQL_JSON_NESTED;
		TRY(sql_check_targets(t->x->b, t->n));
		TRY(survey(t, c));
	}
	return NULL;
}

static struct err *
bind_column(struct tabling *t, const struct sql_json *c)
{
	struct ex_json_column *to = &t->table->columns[t->n];
	struct expr **defaults = t->defaults + 2 * (size_t)t->n++;

	TRY(sql_bind_breathe(t->x->b, t->n));
	if (c->kind != SQL_JSON_ORDINALITY) {
		TRY(bind_output(t->x, c, &to->output, defaults));
		return bind_path(t->x, c->path, &to->path);
	}
	to->output.field = (struct ex_field){c->name, EX_INT4, -1};
	defaults[0] = defaults[1] = ex_const(t->x->b->arena, val_null(EX_INT4));
	return NULL;
}

static struct err *
bind_rows(struct tabling *t, const struct sql_json *j, struct ex_json_rows *out)
{
	struct ex_json_rows **last = &out->nested;

	TRY(bind_path(t->x, j->path, &out->path));
	out->first = t->n;
	for (uint32_t i = 0; i < j->n_columns; i++)
		if (j->columns[i].kind != SQL_JSON_NESTED)
			TRY(bind_column(t, &j->columns[i]));
	out->n_columns = t->n - out->first;
	for (uint32_t i = 0; i < j->n_columns; i++) {
		if (j->columns[i].kind != SQL_JSON_NESTED)
			continue;
		*last = NEW(t->x->b->arena, struct ex_json_rows);
		TRY(bind_rows(t, &j->columns[i], *last));
		last = &(*last)->next;
	}
	return NULL;
}

static struct err *
bind_table(struct sql_json_call *x, struct expr **out)
{
	const struct sql_json_behavior *on_error = &x->j->on[EX_JSON_ON_ERROR];
	struct arena *a = x->b->arena;
	struct tabling t = {
	    x, NEW(a, struct ex_json_table), .names = map_new(a)};
	struct ex_field *fields;
	struct expr **args;
	uint32_t n_args;

	t.table->fails = on_error->how == EX_JSON_GIVE_ERROR;
	if (on_error->given && !t.table->fails &&
	    on_error->how != EX_JSON_GIVE_ARRAY)
		return err_detail(syntax_error(a, "invalid ON ERROR behavior",
				      on_error->position),
		    "Only EMPTY [ ARRAY ] or ERROR is allowed in the top-level "
		    "ON ERROR clause.");
	TRY(survey(&t, x->j));
	n_args = 1 + 2 * (t.n + x->j->n_variables);
	args = NEW_N(a, struct expr *, n_args);
	args[0] = x->args[0];
	t.defaults = args + 1;
	TRY(bind_variables(x, t.defaults + 2 * (size_t)t.n));
	t.table->func = ex_json_table_func;
	/* It is not registered, so this copy is its own variant. */
	if (sql_ctype(x->b->env, 0) != CL_CTYPE_ASCII)
		t.table->func.id += EX_UTF8_VARIANTS;
	t.table->columns = NEW_N(a, struct ex_json_column, t.n);
	t.n = 0;
	TRY(bind_rows(&t, x->j, &t.table->rows));
	fields = NEW_N(a, struct ex_field, t.n);
	for (uint32_t i = 0; i < t.n; i++)
		fields[i] = t.table->columns[i].output.field;
	*out = ex_call(a, &t.table->func, args, n_args);
	(*out)->shape = arena_dup(
	    a, &(struct ex_shape){t.n, fields, NULL}, sizeof(struct ex_shape));
	(*out)->position = x->e->position;
	return NULL;
}

uint32_t
sql_json_column_domain(const struct expr *call, uint32_t i)
{
	const struct ex_json_table *t = (const void *)call->u.func;

	return call->node == EX_CALL &&
		       call->u.func->set == ex_json_table_func.set
		   ? t->columns[i].output.domain
		   : 0;
}

struct err *
sql_bind_json_path(struct sql_json_call *x, struct expr **out)
{
	TRY(sql_json_value(x, 0, EX_JSONB));
	return x->j->kind == SQL_JSON_TABLE ? bind_table(x, out)
					    : bind_function(x, out);
}
