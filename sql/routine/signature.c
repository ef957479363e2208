#include "sql/routine/signature.h"

#include "expr/agg/agg.h"
#include "expr/func.h"
#include "expr/register.h"
#include "sql/access/need.h"
#include "sql/bind/extension.h"
#include "sql/bind/new_names.h"
#include "sql/bind/system.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"
#include "sql/bind/value.h"
#include "sql/routine/aggregate.h"
#include "sql/routine/callee.h"

struct types {
	uint32_t items[CL_ROUTINE_ARGS_MAX];
	uint32_t n;
};

static struct types
types_of(const struct cl_routine *f, bool outputs_too)
{
	struct types t = {.n = 0};

	for (uint32_t i = 0; i < f->n_args; i++)
		if (cl_arg_is_input(&f->args[i]) ||
		    (outputs_too && f->args[i].mode == CL_ARG_OUT))
			t.items[t.n++] = f->args[i].type;
	return t;
}

static bool
same_types(const struct types *t, const uint32_t *items, uint32_t n)
{
	return t->n == n && memcmp(t->items, items, n * sizeof *items) == 0;
}

/* A built-in function or member of an extension in the schema, with this name
 * and, unless t is NULL, these types. */
static const struct ex_func *
find_built_in(const struct sql_env *env, uint32_t schema, struct str name,
    const struct types *t, size_t *at)
{
	const struct ex_func *f;

	if (!ex_func_count(name) && !ex_extension_next_with(name, &(size_t){0}))
		return NULL;
	while ((f = ex_func_at((*at)++)))
		if (str_eq(str_c(ex_member_name(f->name)), name) &&
		    sql_member_schema(env, sql_extension_of(f)) == schema &&
		    (!t || same_types(t, f->args, f->n_args)))
			return f;
	return NULL;
}

static bool
yields(const struct sql_env *env, struct str name, uint32_t id,
    const struct types *t)
{
	return sql_function_yields(
	    env, name, id, t ? t->items : NULL, t ? t->n : 0);
}

/* Whether an aggregate of PostgreSQL that does not yield has this name. Those
 * of skaidb, such as first, have higher ids, and do not affect printed names.
 */
static bool
has_aggregate(const struct sql_env *env, struct str name)
{
	const struct ex_agg *g;

	if (!ex_agg_exists(name))
		return false;
	for (size_t at = 0; (g = ex_agg_at(at)); at++)
		if (str_eq(str_c(g->name), name) && g->id < CL_ID_FIRST &&
		    !yields(env, name, g->id, NULL))
			return true;
	return false;
}

bool
sql_built_in_holds_name(const struct sql_env *env, struct str name)
{
	const struct ex_func *f;

	for (size_t at = 0;
	     (f = find_built_in(env, SQL_SCHEMA_CATALOG, name, NULL, &at));)
		if (!yields(env, name, f->id, NULL))
			return true;
	return has_aggregate(env, name);
}

/* ---- names ---- */

const struct cl_routine *
sql_routine_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t at[2])
{
	const struct cl_routine *f =
	    at[1] ? NULL : cl_routine_each(c, schema, name, &at[0]);

	if (f || !schema)
		return f;
	while ((f = cl_routine_each(c, CL_SCHEMA_TEMP, name, &at[1])))
		if (sql_aggregate_number(f, SQL_ROUTINE_HOME) == schema)
			return f;
	return NULL;
}

/* The id of the schema's built-in function or aggregate with this name and
 * these types, or 0. */
static uint32_t
built_in_id(const struct sql_env *env, uint32_t schema, struct str name,
    const struct types *t)
{
	const struct ex_func *f =
	    find_built_in(env, schema, name, t, &(size_t){0});
	const struct ex_agg *g;

	if (f || schema != SQL_SCHEMA_CATALOG || !ex_agg_exists(name))
		return f ? f->id : 0;
	for (size_t at = 0; (g = ex_agg_at(at)); at++)
		if (str_eq(str_c(g->name), name) &&
		    same_types(t, g->args, g->n_args))
			return g->id;
	return 0;
}

/* Whether one of the first n schemas of the path has the same signature. After
 * a built-in, only the routines that precede it count. */
static bool
is_hidden(const struct sql_env *env, const struct sql_schemas *path, uint32_t n,
    const struct cl_routine *f, bool by_aggregates)
{
	struct types t = types_of(f, false);
	uint32_t passed = 0;

	for (uint32_t i = 0; i < n; i++) {
		const uint32_t schema = sql_schema_at(path, i);
		const uint32_t id = built_in_id(env, schema, f->name, &t);
		const struct cl_object *same =
		    schema == CL_SCHEMA_TEMP
			? NULL
			: cl_find_name(
			      env->catalog, CL_ROUTINE, schema, f->signature);

		if (id && (by_aggregates || ex_func(id))) {
			if (!sql_routine_precedes(env, f, id, t.items, t.n))
				return true;
			passed = id;
		}
		if (same &&
		    (!passed || sql_routine_precedes(env, &same->u.routine,
				    passed, t.items, t.n)))
			return true;
	}
	return false;
}

bool
sql_routine_is_visible(const struct sql_env *env, const struct cl_routine *f)
{
	const struct sql_schemas path = sql_schemas_for(env, NULL);
	uint32_t schema = f->schema == CL_SCHEMA_TEMP
			      ? sql_aggregate_number(f, SQL_ROUTINE_HOME)
			      : f->schema;
	struct types t = types_of(f, false);

	for (uint32_t i = 0; i < path.n; i++)
		if (sql_schema_at(&path, i) == schema)
			return !is_hidden(env, &path, i, f, true) &&
			       !sql_loses_to_implied(
				   env, &(struct sql_rival){f->name, schema,
					    f->owner, t.n, t.items, t.items});
	return false;
}

bool
sql_built_in_is_overridden(const struct sql_env *env, uint32_t id, bool by_name)
{
	const struct ex_func *f = ex_func(id);
	const struct ex_agg *g = f ? NULL : ex_agg(id);
	struct sql_name name = {0};
	uint32_t found;

	if (!f && !g)
		return false;
	name.name = ex_member_name(f ? f->name : g->name);
	if (!sql_routine_count(env, &name, NULL, 0, &found))
		return false;
	return (by_name && yields(env, str_c(name.name), id, NULL)) ||
	       sql_routine_count(env, &name, f ? f->args : g->args,
		   f ? f->n_args : g->n_args, &found);
}

static void
put_types(struct buf *b, const struct cl_catalog *c, const struct sql_env *env,
    const struct types *t, const char *comma)
{
	buf_u8(b, '(');
	for (uint32_t i = 0; i < t->n; i++) {
		const char *name =
		    sql_user_type_name(b->arena, c, env, t->items[i]);

		buf_printf(b, "%s%s", i ? comma : "",
		    name ? name : ex_type_format(b->arena, t->items[i], -1));
	}
	buf_u8(b, ')');
}

const char *
sql_routine_name(struct arena *a, const struct cl_catalog *c,
    const struct sql_env *env, const struct cl_routine *f)
{
	struct types t = types_of(f, false);
	struct buf b;

	buf_init(&b, a);
	if (env && !sql_routine_is_visible(env, f)) {
		ex_put_ident(&b, sql_schema_name(c, f->schema));
		buf_u8(&b, '.');
	}
	ex_put_ident(&b, f->name);
	put_types(&b, c, env, &t, ",");
	return buf_cstr(&b);
}

const char *
sql_routine_word(enum sql_routine_word word)
{
	static const char *const words[] = {[SQL_WORD_FUNCTION] = "function",
	    [SQL_WORD_PROCEDURE] = "procedure",
	    [SQL_WORD_ROUTINE] = "routine",
	    [SQL_WORD_AGGREGATE] = "aggregate"};

	return words[word];
}

/* ---- types ---- */

static struct err *
column_type(struct arena *a, const struct sql_env *env,
    const struct sql_name *n, uint32_t *oid)
{
	const struct sql_name table = {
	    NULL, n->catalog, n->schema, n->position};
	const struct sql_typename row = {.name = table};
	const struct cl_column *column = NULL;
	struct cl_table shape = {0};
	const struct cl_object *o;
	struct sql_declared found;
	struct err *e = sql_find_relation(a, env, &table, &o);

	if (e && (sql_type_find(a, env, &row, &found) ||
		     !(o = sql_type_object(env->catalog, found.type)))) {
		const struct sql_virtual *system =
		    sql_find_virtual(a, env, &table);

		return system ? sql_system_column_type(a, system, n->name, oid)
			      : e;
	}
	if (o->kind == CL_TABLE)
		shape = o->u.table;
	if (o->kind == CL_VIEW || o->kind == CL_TYPE) {
		bool view = o->kind == CL_VIEW;

		shape.columns = view ? o->u.view.columns : o->u.type.fields;
		shape.n_columns =
		    view ? o->u.view.n_columns : o->u.type.n_fields;
	}
	column = cl_table_column(&shape, str_c(n->name));
	if (!column)
		return ERR(a, ERRCODE_UNDEFINED_COLUMN,
		    "column \"%s\" of relation \"%s\" does not exist", n->name,
		    table.name);
	*oid = column->domain ? column->domain : column->type;
	return NULL;
}

struct err *
sql_routine_type(struct arena *a, const struct sql_env *env,
    const struct sql_typename *t, uint32_t *oid)
{
	struct sql_typename name = *t;
	struct sql_declared found;
	struct err *e;

	name.setof = false;
	e = t->of_column ? column_type(a, env, &t->name, oid)
			 : sql_type_find(a, env, &name, &found);
	if (e)
		e->position = 0;
	else if (!t->of_column)
		*oid = found.domain ? found.domain : found.type;
	return e;
}

/* ---- finding ---- */

struct search {
	struct arena *arena;
	const struct sql_env *env;
	const struct sql_signature *sig;
	enum sql_routine_word word;
	struct types inputs;
	bool outputs_too; /* the list may include a procedure's outputs */
	struct sql_schemas path;
	const struct cl_routine *found;
	const struct ex_func *built_in;
	uint32_t n_found;
};

static struct err *
read_types(struct search *s)
{
	const struct sql_signature *sig = s->sig;

	if (sig->n_args > CL_ROUTINE_ARGS_MAX)
		return ERR(s->arena, ERRCODE_TOO_MANY_ARGUMENTS,
		    "functions cannot have more than %u arguments",
		    CL_ROUTINE_ARGS_MAX);
	s->outputs_too =
	    s->word == SQL_WORD_PROCEDURE || s->word == SQL_WORD_ROUTINE;
	for (uint32_t i = 0; i < sig->n_args; i++) {
		s->outputs_too &= !sig->args[i].explicit_mode;
		if (sig->args[i].in)
			TRY(sql_routine_type(s->arena, s->env,
			    sig->args[i].type,
			    &s->inputs.items[s->inputs.n++]));
	}
	return NULL;
}

static struct err *
read_path(struct search *s)
{
	const char *schema = s->sig->name.schema;
	const struct sql_env *env = s->env;

	s->path = sql_schemas_for(env, schema);
	if (!schema)
		return NULL;
	TRY(sql_check_database(s->arena, env, &s->sig->name));
	if (s->path.n)
		return sql_require_schema(
		    s->arena, env, sql_schema_at(&s->path, 0));
	return strcmp(schema, "pg_temp") == 0
		   ? NULL
		   : ERR(s->arena, ERRCODE_INVALID_SCHEMA_NAME,
			 "schema \"%s\" does not exist", schema);
}

static bool
word_fits(enum sql_routine_word word, enum cl_routine_form form)
{
	return word == SQL_WORD_ROUTINE ||
	       (word == SQL_WORD_PROCEDURE) == (form == CL_PROCEDURE);
}

static bool
matches(const struct search *s, const struct cl_routine *f)
{
	struct types inputs = types_of(f, false), all = types_of(f, true);

	if (s->sig->any_args)
		return word_fits(s->word, f->form);
	return same_types(&s->inputs, inputs.items, inputs.n) ||
	       (s->outputs_too && word_fits(s->word, f->form) &&
		   same_types(&s->inputs, all.items, all.n));
}

/* Counts the built-in functions of the schema that yield, or the others. */
static void
search_built_ins(struct search *s, uint32_t schema, bool yielding)
{
	const struct types *t = s->sig->any_args ? NULL : &s->inputs;
	const struct str name = str_c(s->sig->name.name);
	const struct ex_func *g;

	if (t ? s->n_found : s->word == SQL_WORD_PROCEDURE)
		return;
	for (size_t at = 0;
	     (g = find_built_in(s->env, schema, name, t, &at));) {
		if (yields(s->env, name, g->id, t) != yielding)
			continue;
		s->built_in = g;
		s->n_found++;
		if (t)
			break;
	}
}

static void
search_schema(struct search *s, uint32_t position)
{
	const struct cl_catalog *c = s->env->catalog;
	struct str name = str_c(s->sig->name.name);
	uint32_t schema = sql_schema_at(&s->path, position);
	const struct cl_routine *f;
	size_t each[2] = {0};

	if (schema == CL_SCHEMA_TEMP && !s->sig->name.schema)
		return;
	while ((f = sql_routine_each(c, schema, name, each)))
		if (matches(s, f) &&
		    !is_hidden(s->env, &s->path, position, f, false)) {
			s->found = f;
			s->n_found++;
		}
	if (!s->found || s->found->schema != schema)
		search_built_ins(s, schema, false);
}

/* The name as the statement wrote it, with the types if it gave any. */
static const char *
written(const struct search *s, bool with_types)
{
	const struct sql_name *n = &s->sig->name;
	struct buf b;

	buf_init(&b, s->arena);
	buf_printf(&b, "%s%s%s", n->schema ? n->schema : "",
	    n->schema ? "." : "", n->name);
	if (with_types && s->word == SQL_WORD_AGGREGATE && !s->inputs.n)
		buf_str(&b, STR("(*)"));
	else if (with_types)
		put_types(&b, s->env->catalog, s->env, &s->inputs, ", ");
	return buf_cstr(&b);
}

static struct err *
not_unique(const struct search *s)
{
	const char *word = sql_routine_word(s->word);
	const char *missing = s->word == SQL_WORD_ROUTINE ? "function" : word;
	struct err *e;

	if (!s->n_found && !s->sig->any_args)
		return ERR(s->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "%s %s does not exist", missing, written(s, true));
	if (!s->n_found)
		return ERR(s->arena, ERRCODE_UNDEFINED_FUNCTION,
		    "could not find a%s %s named \"%s\"",
		    s->word == SQL_WORD_AGGREGATE ? "n" : "", missing,
		    written(s, false));
	e = ERR(s->arena, ERRCODE_AMBIGUOUS_FUNCTION,
	    "%s name \"%s\" is not unique", word, written(s, false));
	return s->sig->any_args
		   ? err_hint(e,
			 "Specify the argument list to select the %s "
			 "unambiguously.",
			 word)
		   : e;
}

static struct err *
find_one(struct search *s)
{
	TRY(read_types(s));
	TRY(read_path(s));
	for (uint32_t i = 0; i < s->path.n; i++)
		search_schema(s, i);
	for (uint32_t i = 0; i < s->path.n && !s->n_found; i++)
		search_built_ins(s, sql_schema_at(&s->path, i), true);
	return s->n_found == 1 ? NULL : not_unique(s);
}

struct err *
sql_function_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, const struct cl_routine **stored,
    const struct ex_func **built_in)
{
	struct search s = {.arena = a, .env = env, .sig = sig};
	struct err *e = find_one(&s);

	*stored = s.found;
	*built_in = s.built_in;
	return e;
}

struct err *
sql_routine_find(struct arena *a, const struct sql_env *env,
    const struct sql_signature *sig, enum sql_routine_word word,
    const struct cl_routine **out, const char **built_in)
{
	struct search s = {.arena = a, .env = env, .sig = sig, .word = word};
	enum cl_routine_form form;

	*out = NULL;
	*built_in = NULL;
	TRY(find_one(&s));
	form = s.found ? s.found->form : CL_FUNCTION;
	if (!word_fits(word, form))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE, "%s is not a %s",
		    written(&s, true),
		    word == SQL_WORD_PROCEDURE ? "procedure" : "function");
	if (word == SQL_WORD_AGGREGATE && s.found && form != CL_AGGREGATE)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "function %s is not an aggregate", written(&s, true));
	*out = s.found;
	if (!s.found)
		*built_in = written(&s, !sig->any_args);
	return NULL;
}

unsigned
sql_routine_count(const struct sql_env *env, const struct sql_name *n,
    const uint32_t *types, uint32_t n_types, uint32_t *id)
{
	struct sql_schemas path;
	const struct cl_routine *f;
	unsigned count = 0;

	path = sql_schemas_for(env, n->schema);
	for (uint32_t i = 0; i < path.n; i++)
		for (size_t at = 0;
		     (f = cl_routine_each(env->catalog, sql_schema_at(&path, i),
			  str_c(n->name), &at));) {
			struct types t = types_of(f, false);

			if ((types && !same_types(&t, types, n_types)) ||
			    (!n->schema && !sql_routine_is_visible(env, f)))
				continue;
			*id = f->id;
			count++;
		}
	return count;
}
