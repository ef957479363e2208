/* A body is bound only when it runs, so its effects are estimated from its
 * tokens: each name stands for every routine and relation that it could mean.
 * The estimate may be too large, which costs only speed. */
#include "sql/routine/effects.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/hierarchy.h"
#include "cluster/oid.h"
#include "sql/access/need.h"
#include "sql/parse/lex.h"
#include "sql/partition/tree.h"

#define ANYTHING                                                               \
	(SQL_SETS_CONFIG | SQL_USES_SEQUENCE_STATE | SQL_TOUCHES_TARGET)

struct search {
	struct arena *arena;
	const struct sql_env *env;
	const struct sql_need *needs;
	const struct cl_object **found;
	uint32_t n, cap;
	struct map *seen;
	bool any_schema; /* a SET clause may have changed the search path */
	bool any_volatile;
	bool callees_reached;
	bool cascades; /* follow foreign key actions, defaults and checks */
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
sql_builtin_effects(const char *name)
{
	static const char *const state[] = {
	    "currval", "lastval", "setval", NULL};
	static const char *const setters[] = {
	    "set_config", "set_limit", "pg_trgm.set_limit", NULL};

	if (is_one_of(name, setters))
		return SQL_SETS_CONFIG;
	return is_one_of(name, state) ? SQL_USES_SEQUENCE_STATE : 0;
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

/* The routines that run for each row that is written to the table. */
static void
reach_row_routines(struct search *s, const struct cl_table *t)
{
	const struct cl_catalog *c = s->env->catalog;
	const struct cl_object *o;
	bool domains = false;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		reach_references(s, t->columns[i].default_types,
		    t->columns[i].n_default_types, false);
		domains |= t->columns[i].domain != 0;
	}
	for (uint32_t i = 0; i < t->n_checks; i++)
		reach_stored(s, &t->checks[i].condition, false);
	for (size_t at = 0;
	     domains && (o = cl_linked(c, CL_LINK_DOMAINS, 0, &at));) {
		if (!cl_id_is_temp(o->id) &&
		    cl_object_database(c, o) != t->database)
			continue;
		reach_references(s, o->u.type.base.default_types,
		    o->u.type.base.n_default_types, false);
		for (uint32_t i = 0; i < o->u.type.n_checks; i++)
			reach_stored(s, &o->u.type.checks[i].condition, false);
	}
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
	const struct cl_table **tables;
	uint32_t n;

	reach_own_triggers(s, cl_object_oid(o), before_only);
	if (o->kind != CL_TABLE)
		return;
	tables = cl_descendants(s->arena, s->env->catalog, &o->u.table, &n);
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

static void
reach_in_schema(struct search *s, uint32_t schema, struct str name)
{
	const struct cl_routine *r;

	reach(s, cl_find_relation(s->env->catalog, schema, name));
	for (size_t at = 0;
	     (r = cl_routine_each(s->env->catalog, schema, name, &at));)
		reach_routine(s, r->id);
}

static void
reach_name(struct search *s, const char *qualifier, struct str name)
{
	const struct sql_env *env = s->env;
	const struct cl_object *o;

	if (qualifier) {
		o = cl_find_name(
		    env->catalog, CL_SCHEMA, env->database, str_c(qualifier));
		if (o)
			reach_in_schema(s, o->id, name);
	} else if (s->any_schema) {
		for (size_t at = 0;
		     (o = cl_linked(
			  env->catalog, CL_LINK_CHILDREN, env->database, &at));)
			if (o->kind == CL_SCHEMA)
				reach_in_schema(s, o->id, name);
	} else {
		reach_in_schema(s, CL_SCHEMA_TEMP, name);
		for (uint32_t i = 0; i < env->n_path; i++)
			reach_in_schema(s, env->path[i], name);
	}
}

/* A body can use an operator or a cast without naming it. */
static void
reach_callees(struct search *s)
{
	const struct cl_catalog *c = s->env->catalog;
	const struct cl_object *o;

	if (s->callees_reached)
		return;
	s->callees_reached = true;
	for (size_t at = 0; (o = cl_each(c, CL_OPERATOR, &at));)
		if (cl_object_shown_in(c, o, s->env->database))
			reach_routine(s, o->u.op.function.routine);
	for (size_t at = 0; (o = cl_each(c, CL_CAST, &at));)
		if (o->u.cast.database == s->env->database)
			reach_routine(s, o->u.cast.function.routine);
}

/* ---- their effects ---- */

/* `first`: a statement may start with this word. */
static unsigned
keyword_effects(const char *word, bool first)
{
	static const char *const writes[] = {
	    "insert", "update", "delete", "merge", NULL};
	static const char *const opaque[] = {"do", "fetch", "move", NULL};
	static const char *const sets[] = {"set", "reset", NULL};

	if (strcmp(word, "execute") == 0 || strstr(word, "_to_xml") ||
	    (first && is_one_of(word, opaque)))
		return ANYTHING;
	if (first && is_one_of(word, sets))
		return SQL_SETS_CONFIG;
	if (strcmp(word, "nextval") == 0)
		return SQL_ROUTINE_DRAWS;
	return is_one_of(word, writes) ? SQL_TOUCHES_TARGET
				       : sql_builtin_effects(word);
}

static void
visit_text(struct search *s, struct str text)
{
	static const char *const openers[] = {
	    "begin", "then", "else", "loop", NULL};
	struct sql_lexer lexer = {.text = text};
	const char *name = NULL, *qualifier = NULL;
	struct sql_token t;
	bool first = true;

	reach_callees(s);
	while ((t = sql_lex_next(&lexer)).kind != SQL_TOK_END) {
		if (t.kind == SQL_TOK_QUOTED && text.p[t.start] != '"') {
			s->effects |= ANYTHING;
		} else if (t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED) {
			name = sql_token_name(s->arena, text, t);
			s->effects |= keyword_effects(name, first);
			reach_name(s, qualifier, str_c(name));
			first = is_one_of(name, openers);
		} else {
			first = sql_token_is_char(text, t, ';');
		}
		qualifier = sql_token_is_char(text, t, '.') ? name : NULL;
	}
}

static const struct cl_table *
written_table(const struct search *s, const struct sql_need *n)
{
	return n->kind == CL_TABLE && n->privileges & ~CL_SELECT
		   ? cl_catalog_table(s->env->catalog, n->id)
		   : NULL;
}

static void
visit_table(struct search *s, const struct cl_table *t)
{
	const struct cl_policy *p;

	/* A partitioned table may share its rows with the other table. */
	for (const struct sql_need *n = s->needs; n; n = n->next) {
		const struct cl_table *target = written_table(s, n);

		if (target &&
		    (target->id == t->id || t->n_parents || target->n_parents ||
			t->partitioning.strategy ||
			target->partitioning.strategy))
			s->effects |= SQL_TOUCHES_TARGET;
	}
	for (size_t at = 0;
	     (p = cl_policy_each(s->env->catalog, cl_table_oid(t), &at));)
		reach_stored(s, p->visible, true);
}

static void
visit(struct search *s, const struct cl_object *o)
{
	if (o->kind == CL_ROUTINE) {
		s->any_schema |= o->u.routine.settings.len > 0;
		s->any_volatile |= o->u.routine.volatility == CL_VOLATILE;
		reach_stored(s, &o->u.routine.body, true);
		visit_text(s, o->u.routine.body.text);
		return;
	}
	if (o->kind == CL_VIEW) {
		reach_stored(s, &o->u.view.definition, true);
		visit_text(s, o->u.view.definition.text);
	} else if (o->kind == CL_TABLE) {
		visit_table(s, &o->u.table);
	}
	/* Without this effect, no routine so far writes. */
	if (!(s->effects & SQL_TOUCHES_TARGET))
		return;
	reach_triggers(s, o, false);
	if (o->kind == CL_TABLE && s->cascades)
		reach_cascades(s, &o->u.table);
}

unsigned
sql_routine_effects(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct search s = {
	    .arena = arena_new(a, "effects"), .env = env, .needs = needs};

	s.seen = map_new(s.arena);
	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_table *t = written_table(&s, n);

		if (t)
			reach_row_routines(&s, t);
		else if (n->kind == CL_ROUTINE)
			reach_routine(&s, n->id);
	}
	for (uint32_t i = 0; i < s.n; i++)
		visit(&s, s.found[i]);
	arena_free(s.arena);
	/* The others read the rows as they were at the statement's start. */
	return s.any_volatile ? s.effects
			      : s.effects & ~(unsigned)SQL_TOUCHES_TARGET;
}

bool
sql_triggers_set_config(
    struct arena *a, const struct sql_env *env, const struct sql_need *needs)
{
	struct search s = {.arena = arena_new(a, "effects"), .env = env};

	s.seen = map_new(s.arena);
	for (const struct sql_need *n = needs; n; n = n->next) {
		const struct cl_object *o =
		    cl_find(env->catalog, n->kind, n->id);

		if (!o || n->kind == CL_ROUTINE ||
		    !(n->privileges & ~CL_SELECT))
			continue;
		reach_triggers(&s, o, o->kind != CL_VIEW);
	}
	for (uint32_t i = 0; i < s.n; i++)
		visit(&s, s.found[i]);
	arena_free(s.arena);
	return s.effects & SQL_SETS_CONFIG;
}

bool
sql_body_sets_config(
    struct arena *a, const struct sql_env *env, struct str text)
{
	struct search s = {
	    .arena = arena_new(a, "effects"), .env = env, .cascades = true};

	s.seen = map_new(s.arena);
	visit_text(&s, text);
	for (uint32_t i = 0; i < s.n; i++)
		visit(&s, s.found[i]);
	arena_free(s.arena);
	return s.effects & SQL_SETS_CONFIG;
}

bool
sql_routine_uses(struct arena *a, const struct sql_env *env, uint32_t routine,
    struct map *tables)
{
	struct search s = {.arena = arena_new(a, "effects"), .env = env};
	bool uses = false;

	s.seen = map_new(s.arena);
	reach_routine(&s, routine);
	for (uint32_t i = 0; i < s.n && !uses; i++) {
		visit(&s, s.found[i]);
		uses = (s.effects & ANYTHING) == ANYTHING ||
		       map_get(tables, MAP_KEY(&s.found[i]->id));
	}
	arena_free(s.arena);
	return uses;
}
