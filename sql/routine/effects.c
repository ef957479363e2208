/* A body is bound only when it runs, so its effects are estimated from its
 * tokens: each name stands for every routine and relation that it could mean.
 * An estimate that is too large costs speed, and one that is too small a
 * restart of the statement. */
#include "sql/routine/effects.h"

#include "base/map.h"
#include "base/mutate.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "expr/property.h"
#include "sql/access/need.h"
#include "sql/parse/lex.h"
#include "sql/partition/cache.h"
#include "sql/partition/tree.h"
#include "sql/routine/call.h"

struct search {
	struct arena *arena;
	const struct sql_env *env;
	const struct sql_need *needs;
	const struct cl_object **found;
	uint32_t n, cap;
	struct map *seen;
	bool any_schema; /* a routine may have a search path of its own */
	bool any_volatile;
	bool in_stable; /* the text is that of a routine that is not volatile */
	bool callees_reached, domains_reached;
	/* The text is expected only to compute. If it `acts` instead, the
	 * search ends. */
	bool only_computes, acts;
	bool notifies; /* a routine raises a notice */
	bool skips_cascades;
	unsigned effects;
};

static bool
is_one_of(const char *name, const char *const *words)
{
	while (*words && strcmp(name, *words) != 0)
		words++;
	return *words != NULL;
}

unsigned
sql_builtin_effects(unsigned properties)
{
	return (properties & EX_SETS_CONFIG ? SQL_SETS_CONFIG : 0) |
	       (properties & EX_SEES_WRITES ? SQL_TOUCHES_TARGET : 0) |
	       (properties & EX_DRAWS ? SQL_ROUTINE_DRAWS : 0) |
	       (properties & EX_USES_SEQUENCE_STATE ? SQL_USES_SEQUENCE_STATE
						    : 0);
}

/* ---- finding objects ---- */

static void
reach(struct search *s, const struct cl_object *o)
{
	if (!o || map_get(s->seen, MAP_KEY(&o->id)))
		return;
	map_put(s->seen, MAP_KEY(&o->id), s);
	s->found = arena_more(s->arena, s->found, s->n, &s->cap,
	    sizeof(const struct cl_object *));
	s->found[s->n++] = o;
}

static void
reach_routine(struct search *s, uint32_t id)
{
	reach(s, cl_find(s->env->catalog, CL_ROUTINE, id));
}

static void
reach_references(
    struct search *s, const struct cl_reference *r, uint32_t n, bool relations)
{
	for (uint32_t i = 0; i < n; i++)
		if (r[i].kind == CL_ROUTINE ||
		    (relations && r[i].kind != CL_TYPE))
			reach(s, cl_find(s->env->catalog, r[i].kind, r[i].id));
}

static void
reach_stored(struct search *s, const struct cl_stored_sql *sql, bool relations)
{
	if (sql)
		reach_references(
		    s, sql->references, sql->n_references, relations);
}

static void
reach_domains(struct search *s)
{
	const struct cl_catalog *c = s->env->catalog;
	const struct cl_object *o;

	if (s->domains_reached)
		return;
	s->domains_reached = true;
	for (size_t at = 0; (o = cl_linked(c, CL_LINK_DOMAINS, 0, &at));) {
		if (!cl_id_is_temp(o->id) &&
		    cl_object_database(c, o) != s->env->database)
			continue;
		reach_references(s, o->u.type.base.default_types,
		    o->u.type.base.n_default_types, false);
		for (uint32_t i = 0; i < o->u.type.n_checks; i++)
			reach_stored(s, &o->u.type.checks[i].condition, false);
	}
}

/* The routines that run for each row that is written to the table. */
static void
reach_row_routines(struct search *s, const struct cl_table *t)
{
	const struct cl_trigger *trigger;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_column *c = &t->columns[i];

		reach_references(
		    s, c->default_types, c->n_default_types, false);
		if (c->domain || ex_type_kind(c->type) > EX_KIND_ENUM)
			reach_domains(s);
	}
	for (uint32_t i = 0; i < t->n_checks; i++)
		reach_stored(s, &t->checks[i].condition, false);
	for (size_t at = 0; (trigger = cl_trigger_each(
				 s->env->catalog, cl_table_oid(t), &at));)
		reach_stored(s, trigger->when, false);
}

static void
reach_own_triggers(struct search *s, uint32_t oid, bool before_only)
{
	const struct cl_trigger *t;

	for (size_t at = 0; (t = cl_trigger_each(s->env->catalog, oid, &at));)
		if (!before_only || t->type & CL_TRIGGER_BEFORE)
			reach_routine(s, t->routine);
}

/* A write to a partitioned table also fires the triggers of its partitions. */
static void
reach_triggers(struct search *s, const struct cl_object *o, bool before_only)
{
	const struct cl_table *const *tables;
	uint32_t n;

	reach_own_triggers(s, cl_object_oid(o), before_only);
	if (o->kind != CL_TABLE)
		return;
	tables = sql_part_representatives(s->arena, s->env, &o->u.table, &n);
	for (uint32_t i = 1; i < n; i++)
		reach_own_triggers(s, cl_table_oid(tables[i]), before_only);
}

static void
reach_cascades(struct search *s, const struct cl_table *t)
{
	const struct cl_table *child;
	const struct cl_catalog *c = s->env->catalog;
	const struct cl_foreign *f;

	reach_row_routines(s, t);
	for (size_t at = 0;
	     !t->partitioning.key && (child = cl_child_each(c, t, &at));)
		reach(s, cl_find(c, CL_TABLE, child->id));
	for (size_t at = 0; (f = cl_foreign_to_rows(c, t->id, &at));)
		reach(s, cl_find(c, CL_TABLE, f->table));
}

/* `as_field`: the name follows a row, so it can only be a function of that row.
 */
static void
reach_in_schema(
    struct search *s, uint32_t schema, struct str name, bool as_field)
{
	const struct cl_routine *r;

	if (!as_field && !s->only_computes)
		reach(s, cl_find_relation(s->env->catalog, schema, name));
	for (size_t at = 0;
	     (r = cl_routine_each(s->env->catalog, schema, name, &at));)
		if (!as_field || r->n_args)
			reach_routine(s, r->id);
}

static void
reach_name(struct search *s, const char *qualifier, struct str name)
{
	const struct sql_env *env = s->env;
	const bool as_field = qualifier != NULL;
	const struct cl_object *o = qualifier
					? cl_find_name(env->catalog, CL_SCHEMA,
					      env->database, str_c(qualifier))
					: NULL;

	if (o)
		reach_in_schema(s, o->id, name, false);
	if (!qualifier || strcmp(qualifier, "pg_temp") == 0)
		reach_in_schema(s, CL_SCHEMA_TEMP, name, false);
	for (uint32_t i = 0; i < env->n_path; i++)
		reach_in_schema(s, env->path[i], name, as_field);
	for (size_t at = 0; s->any_schema && !qualifier &&
			    (o = cl_linked(env->catalog, CL_LINK_CHILDREN,
				 env->database, &at));)
		if (o->kind == CL_SCHEMA)
			reach_in_schema(s, o->id, name, false);
}

/* A body can use an operator, a cast or a domain without naming it. */
static void
reach_callees(struct search *s)
{
	const struct cl_catalog *c = s->env->catalog;
	const struct cl_object *o;

	if (s->callees_reached)
		return;
	s->callees_reached = true;
	reach_domains(s);
	for (size_t at = 0; (o = cl_each(c, CL_OPERATOR, &at));)
		if (cl_object_shown_in(c, o, s->env->database))
			reach_routine(s, o->u.op.function.routine);
	for (size_t at = 0; (o = cl_each(c, CL_CAST, &at));)
		if (o->u.cast.database == s->env->database)
			reach_routine(s, o->u.cast.function.routine);
}

/* ---- their effects ---- */

/* A name or keyword of a body, with its surroundings. */
struct word {
	struct str text; /* of the body */
	struct sql_token before, token, after;
	const char *name;
	bool first; /* a statement may start with it */
};

/* Whether SET, RESET or a call that sets a parameter may change what names
 * mean.
 */
static bool
may_set_path(struct arena *a, const struct word *w)
{
	static const char *const path[] = {"search_path", "schema", "role",
	    "authorization", "session_authorization", "all", NULL};
	struct sql_lexer lexer = {w->text, w->after.end};
	struct sql_token t = w->after;
	const bool is_call = sql_token_is_char(w->text, t, '(');

	while (sql_token_is_char(w->text, t, '(') ||
	       sql_token_is_word(w->text, t, "local") ||
	       sql_token_is_word(w->text, t, "session"))
		t = sql_lex_next(&lexer);
	if (t.kind != (is_call ? SQL_TOK_STRING : SQL_TOK_WORD))
		return true;
	if (is_call)
		t = (struct sql_token){SQL_TOK_WORD, t.start + 1, t.end - 1};
	return is_one_of(sql_token_name(a, w->text, t), path);
}

/* Whether the word starts a statement that runs code which the text does not
 * show. DDL fires event triggers, and changes what later names mean. */
static bool
is_opaque(const struct word *w)
{
	static const char *const verbs[] = {"do", "fetch", "move", "create",
	    "alter", "drop", "grant", "revoke", "refresh", NULL};

	if (strcmp(w->name, "comment") == 0)
		return w->first && sql_token_is_word(w->text, w->after, "on");
	return strcmp(w->name, "execute") == 0 ||
	       (w->first && is_one_of(w->name, verbs));
}

/* A stable routine rarely sets a parameter in code that its text does not show,
 * and that prediction would cost the caller's conditions their indexes. */
static unsigned
word_effects(const struct search *s, const struct word *w)
{
	struct arena *a = s->arena;
	static const char *const writes[] = {
	    "insert", "update", "delete", "merge", "truncate", NULL};
	static const char *const sets[] = {"set", "reset", NULL};
	const unsigned properties = ex_properties_named(str_c(w->name));

	if (is_opaque(w) || (properties & EX_RUNS_QUERY) == EX_RUNS_QUERY)
		return SQL_ANY_EFFECT & ~(s->in_stable ? SQL_SETS_CONFIG : 0);
	if (properties & EX_SETS_CONFIG ||
	    (w->first && is_one_of(w->name, sets)))
		return may_set_path(a, w) ? SQL_ANY_EFFECT : SQL_SETS_CONFIG;
	/* pg_trgm's function is registered under a qualified name. */
	if (strcmp(w->name, "set_limit") == 0)
		return SQL_SETS_CONFIG;
	return is_one_of(w->name, writes) ? SQL_TOUCHES_TARGET
					  : sql_builtin_effects(properties);
}

/* Whether the word suggests that a PL/pgSQL body does more than to compute.
 * `begun`: the declarations have ended. */
static bool
word_acts(const struct search *s, const struct word *w, bool begun)
{
	static const char *const queries[] = {
	    "select", "values", "table", "from", NULL};
	static const char *const control[] = {"if", "elsif", "elseif", "else",
	    "end", "case", "when", "return", "null", "begin", "raise", NULL};
	const bool calls = sql_token_is_char(w->text, w->after, '(');

	if (calls && (sql_token_is_char(w->text, w->before, '.') ||
			 strncmp(w->name, "pg_", 3) == 0))
		return true;
	for (uint32_t i = 0; calls && i < s->env->n_path; i++)
		if (cl_routine_each(s->env->catalog, s->env->path[i],
			str_c(w->name), &(size_t){0}))
			return true;
	if (w->token.kind != SQL_TOK_WORD)
		return false;
	if (is_one_of(w->name, queries))
		return !sql_token_is_word(w->text, w->before, "distinct");
	return begun && w->first && !is_one_of(w->name, control) &&
	       !(w->after.kind == SQL_TOK_CHAR &&
		   strchr(":=.[", w->text.p[w->after.start]));
}

static void
visit_text(struct search *s, struct str text)
{
	static const char *const openers[] = {
	    "begin", "then", "else", "loop", NULL};
	static const char *const levels[] = {
	    "debug", "log", "info", "notice", "warning", NULL};
	struct sql_lexer lexer = {.text = text};
	struct word w = {
	    .text = text, .before.kind = SQL_TOK_END, .first = true};
	bool begun = false;

	for (w.token = sql_lex_next(&lexer);
	     w.token.kind != SQL_TOK_END && !s->acts;
	     w.before = w.token, w.token = w.after) {
		const char *qualifier =
		    sql_token_is_char(text, w.before, '.') ? w.name : NULL;

		w.after = sql_lex_next(&lexer);
		if (w.token.kind != SQL_TOK_WORD &&
		    w.token.kind != SQL_TOK_QUOTED) {
			w.first = sql_token_is_char(text, w.token, ';');
			continue;
		}
		if (w.token.kind == SQL_TOK_QUOTED &&
		    text.p[w.token.start] != '"') {
			s->effects |= SQL_ANY_EFFECT;
			continue;
		}
		w.name = sql_token_name(s->arena, text, w.token);
		s->effects |= word_effects(s, &w);
		s->notifies |= sql_token_is_word(text, w.before, "raise") &&
			       is_one_of(w.name, levels);
		s->acts = s->only_computes && word_acts(s, &w, begun);
		reach_name(s, qualifier, str_c(w.name));
		w.first = is_one_of(w.name, openers);
		begun |= strcmp(w.name, "begin") == 0;
	}
	if (!s->acts)
		reach_callees(s);
}

static const struct cl_table *
written_table(const struct cl_catalog *c, const struct sql_need *n)
{
	return n->kind == CL_TABLE && n->privileges & ~CL_SELECT
		   ? cl_catalog_table(c, n->id)
		   : NULL;
}

static bool
has_relatives(const struct cl_catalog *c, const struct cl_table *t)
{
	return t->n_parents || t->partitioning.parent ||
	       t->partitioning.strategy || cl_has_inheritors(c, t);
}

bool
sql_is_written(const struct cl_catalog *c, const struct sql_need *needs,
    const struct cl_table *t)
{
	for (const struct sql_need *n = needs; n && t; n = n->next) {
		const struct cl_table *target = written_table(c, n);

		if (target &&
		    (target->id == t->id ||
			(has_relatives(c, t) && has_relatives(c, target))))
			return true;
	}
	return false;
}

static void
visit_table(struct search *s, const struct cl_table *t)
{
	const struct cl_policy *p;

	if (sql_is_written(s->env->catalog, s->needs, t))
		s->effects |= SQL_TOUCHES_TARGET;
	for (size_t at = 0;
	     (p = cl_policy_each(s->env->catalog, cl_table_oid(t), &at));)
		reach_stored(s, p->visible, true);
}

static void
visit(struct search *s, const struct cl_object *o)
{
	if (o->kind == CL_ROUTINE) {
		s->any_volatile |= o->u.routine.volatility == CL_VOLATILE;
		reach_stored(s, &o->u.routine.body, true);
		s->in_stable = o->u.routine.volatility != CL_VOLATILE;
		visit_text(s, o->u.routine.body.text);
		s->in_stable = false;
		return;
	}
	if (o->kind == CL_VIEW) {
		reach_stored(s, &o->u.view.definition, true);
		visit_text(s, o->u.view.definition.text);
	} else if (o->kind == CL_TABLE) {
		visit_table(s, &o->u.table);
	}
}

static void
visit_written(struct search *s, const struct cl_object *o)
{
	if (o->kind != CL_ROUTINE)
		reach_triggers(s, o, false);
	if (o->kind == CL_TABLE && !s->skips_cascades)
		reach_cascades(s, &o->u.table);
}

static struct search
begin(struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct arena *own = arena_new(a, "effects");

	return (struct search){
	    .arena = own, .env = env, .needs = needs, .seen = map_new(own)};
}

/* Visits all that can be reached. Once a routine may write, it is taken to
 * write every relation that was found. */
static void
complete(struct search *s)
{
	uint32_t written = 0;

	if (mutate("effects_unpredicted") && !s->env->no_predictions)
		s->effects = s->n = 0;
	for (uint32_t i = 0; i < s->n; i++) {
		const struct cl_object *o = s->found[i];

		/* Its path also applies to callees that were visited before. */
		if (!s->any_schema && o->kind == CL_ROUTINE &&
		    o->u.routine.settings.len) {
			s->any_schema = true;
			i = 0;
		}
		visit(s, s->found[i]);
		while (s->effects & SQL_TOUCHES_TARGET && written <= i)
			visit_written(s, s->found[written++]);
	}
}

/* ---- predictions ---- */

/* The tables that a statement may write because of one of its needs. */
static const struct cl_table **
tables_written(
    const struct search *s, const struct sql_need *n, uint32_t *count)
{
	const struct cl_table *t = written_table(s->env->catalog, n);

	*count = 0;
	return t ? sql_tables_affected(s->arena, s->env, t, count) : NULL;
}

unsigned
sql_routine_effects(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct search s = begin(a, env, needs);

	for (const struct sql_need *n = needs; n; n = n->next) {
		uint32_t count;
		const struct cl_table **all = tables_written(&s, n, &count);

		for (uint32_t i = 0; i < count; i++)
			reach_row_routines(&s, all[i]);
		if (n->kind == CL_ROUTINE)
			reach_routine(&s, n->id);
	}
	complete(&s);
	arena_free(s.arena);
	if (env->no_predictions && s.n)
		return SQL_ANY_EFFECT;
	/* The others read the rows as they were at the statement's start. */
	return s.any_volatile ? s.effects
			      : s.effects & ~(unsigned)SQL_TOUCHES_TARGET;
}

bool
sql_triggers_set_config(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct search s = begin(a, env, NULL);

	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_object *o =
		    cl_find(env->catalog, n->kind, n->id);

		if (!o || n->kind == CL_ROUTINE ||
		    !(n->privileges & ~CL_SELECT))
			continue;
		reach_triggers(&s, o, o->kind != CL_VIEW);
	}
	complete(&s);
	arena_free(s.arena);
	return s.effects & SQL_SETS_CONFIG;
}

static bool
visit_after_conditions(struct search *s, const struct cl_table *table)
{
	const struct cl_trigger *t;
	bool found = false;

	for (size_t at = 0; (t = cl_trigger_each(
				 s->env->catalog, cl_table_oid(table), &at));) {
		if (!t->when || !(t->type & CL_TRIGGER_ROW) ||
		    t->type & CL_TRIGGER_BEFORE)
			continue;
		visit_text(s, t->when->text);
		found = true;
	}
	return found;
}

unsigned
sql_when_effects(struct arena *a, const struct sql_env *env,
    const struct sql_need *needs, unsigned effects)
{
	const unsigned state = SQL_SETS_CONFIG | SQL_USES_SEQUENCE_STATE;
	struct search s = begin(a, env, NULL);
	bool found = false;

	for (const struct sql_need *n = needs; n; n = n->next) {
		uint32_t count;
		const struct cl_table **all = tables_written(&s, n, &count);

		for (uint32_t i = 0; i < count; i++)
			found |= visit_after_conditions(&s, all[i]);
	}
	arena_free(s.arena);
	effects |= s.effects & state;
	return found && effects & state ? effects | SQL_WHEN_OBSERVES : effects;
}

bool
sql_body_sets_config(
    struct arena *a, const struct sql_env *env, struct str text)
{
	struct search s = begin(a, env, NULL);

	visit_text(&s, text);
	complete(&s);
	arena_free(s.arena);
	return s.effects & SQL_SETS_CONFIG;
}

bool
sql_routine_uses(struct arena *a, const struct sql_env *env, uint32_t routine,
    struct map *tables)
{
	struct search s = begin(a, env, NULL);
	bool uses;

	s.skips_cascades = true;
	reach_routine(&s, routine);
	complete(&s);
	uses = env->no_predictions ||
	       (s.effects & SQL_ANY_EFFECT) == SQL_ANY_EFFECT;
	for (uint32_t i = 0; i < s.n && !uses; i++)
		uses = map_get(tables, MAP_KEY(&s.found[i]->id));
	arena_free(s.arena);
	return uses;
}

bool
sql_trigger_is_simple(struct arena *a, const struct sql_env *env,
    const struct cl_trigger *t, uint32_t event)
{
	const uint32_t before_row = CL_TRIGGER_BEFORE | CL_TRIGGER_ROW;
	const struct cl_object *o =
	    cl_find(env->catalog, CL_ROUTINE, t->routine);
	const struct cl_table *table =
	    cl_table_by_oid(env->catalog, t->relation);
	const struct sql_need target = {.kind = CL_TABLE,
	    .id = table ? table->id : 0,
	    .privileges = CL_INSERT};
	struct search s;

	if ((t->type & before_row) != before_row || sql_when_calls_routines(t))
		return false;
	if (!o)
		return t->routine < CL_ID_FIRST;
	if (env->no_predictions || o->u.routine.settings.len ||
	    o->u.routine.security_definer)
		return false;
	s = begin(a, env, &target);
	s.only_computes = !mutate("effects_unpredicted");
	visit_text(&s, o->u.routine.body.text);
	s.only_computes = false;
	if (!s.acts)
		complete(&s);
	arena_free(s.arena);
	if (s.acts || s.effects & SQL_ANY_EFFECT)
		return false;
	/* Only an existing row can be lost to another transaction. */
	return event == CL_TRIGGER_INSERT ||
	       !(s.notifies || s.effects & SQL_ROUTINE_DRAWS);
}
