#include "upgrade/catalog/reach.h"

#include <ctype.h>

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/needs.h"
#include "cluster/roles.h"
#include "expr/extension/extension.h"
#include "expr/new_names.h"
#include "expr/op.h"
#include "expr/user_type.h"
#include "upgrade/catalog/compat.h"

enum direction { USES, USED_BY, DIRECTIONS };

/* Which texts count as following the level. */
enum subject { VALUES, ONE_ROUTINE, FORMER_RIVALS, RIVALS, VERSION_RIVALS };

/* An object, a word, or one kind of a table's results. */
struct vertex {
	struct edge *edges[DIRECTIONS];
	/* USES: a stored result uses it. USED_BY: it follows the level. */
	bool marked[DIRECTIONS];
	struct vertex *next[DIRECTIONS]; /* in ex_reach.work */
	/* Of a word: the ordinary role whose object shares it with a built-in.
	 * 0: none; UINT32_MAX: several. */
	uint32_t rival;
};

struct edge {
	struct vertex *to;
	struct edge *next;
};

struct ex_reach {
	struct arena *arena;
	const struct cl_catalog *catalog;
	enum subject subject;
	uint32_t only;        /* for ONE_ROUTINE */
	uint32_t versions[2]; /* for VERSION_RIVALS */
	struct map *objects, *words;
	struct vertex *work[DIRECTIONS]; /* marked, but not yet followed */
	struct buf key;
};

/* ---- the graph ---- */

static struct vertex *
vertex_in(struct ex_reach *g, struct map *m, struct str key)
{
	struct vertex *v = map_get(m, key);

	if (!v) {
		v = NEW(g->arena, struct vertex);
		map_put(m, arena_str(g->arena, key), v);
	}
	return v;
}

/* `result` is 0 for the object itself. */
static struct vertex *
vertex_of(struct ex_reach *g, uint32_t id, uint32_t result)
{
	const uint32_t key[] = {id, result};

	return vertex_in(g, g->objects, str_of(key, sizeof key));
}

static bool
is_marked(
    const struct ex_reach *g, uint32_t id, uint32_t result, enum direction d)
{
	const uint32_t key[] = {id, result};
	const struct vertex *v = map_get(g->objects, str_of(key, sizeof key));

	return v && v->marked[d];
}

static void
add_edge(struct ex_reach *g, struct vertex *user, struct vertex *used)
{
	struct edge *e;

	if (used->edges[USED_BY] && used->edges[USED_BY]->to == user)
		return;
	e = NEW_N(g->arena, struct edge, DIRECTIONS);
	e[USES] = (struct edge){used, user->edges[USES]};
	e[USED_BY] = (struct edge){user, used->edges[USED_BY]};
	user->edges[USES] = &e[USES];
	used->edges[USED_BY] = &e[USED_BY];
}

static void
mark(struct ex_reach *g, struct vertex *v, enum direction d)
{
	if (v->marked[d])
		return;
	v->marked[d] = true;
	v->next[d] = g->work[d];
	g->work[d] = v;
}

static void
propagate(struct ex_reach *g, enum direction d)
{
	const struct vertex *v;

	while ((v = g->work[d])) {
		g->work[d] = v->next[d];
		for (const struct edge *e = v->edges[d]; e; e = e->next)
			mark(g, e->to, d);
	}
}

/* ---- names in bodies ---- */

/* Valid until the next call. */
static struct str
word_key(struct ex_reach *g, uint32_t database, struct str word)
{
	g->key.len = 0;
	buf_be32(&g->key, database);
	for (size_t i = 0; i < word.len; i++)
		buf_u8(&g->key, (uint8_t)tolower((unsigned char)word.p[i]));
	return buf_view(&g->key);
}

/* A duplicate of an extension's function needs no such test: where it does not
 * replace the member, the call fails. */
static bool
duplicates_operator(const struct cl_object *o)
{
	const struct ex_op *same =
	    o->kind == CL_OPERATOR
		? ex_op_exact(o->u.op.name, o->u.op.args[0], o->u.op.args[1])
		: NULL;

	return same && ex_extension_of_op(same);
}

static bool
is_rival(const struct ex_reach *g, const struct cl_object *o)
{
	const struct ex_new_name *x = ex_contested_entry(o);

	if (g->subject == VERSION_RIVALS)
		return x && (x->postgres > g->versions[0]) !=
				(x->postgres > g->versions[1]);
	return x || (g->subject == FORMER_RIVALS && duplicates_operator(o));
}

/* An operator or cast has the empty word, which every body uses. */
static void
add_name(struct ex_reach *g, const struct cl_object *o, struct str name)
{
	struct str key =
	    word_key(g, cl_object_database(g->catalog, o), ex_next_word(&name));
	struct vertex *word = vertex_in(g, g->words, key);
	uint32_t owner;

	add_edge(g, word, vertex_of(g, o->id, 0));
	if (g->subject < FORMER_RIVALS || o->kind == CL_CAST || !is_rival(g, o))
		return;
	owner = cl_object_owner(g->catalog, o);
	if (!cl_role_is_superuser(g->catalog, owner))
		word->rival =
		    !word->rival || word->rival == owner ? owner : UINT32_MAX;
}

static bool
is_contested(
    const struct ex_reach *g, const struct cl_routine *f, uint32_t rival)
{
	if (!rival || f->standard_body)
		return false;
	return g->subject == FORMER_RIVALS
		   ? rival != f->owner
		   : !ex_has_former_names(g->catalog, f);
}

static void
add_body(struct ex_reach *g, const struct cl_object *o)
{
	uint32_t database = cl_object_database(g->catalog, o);
	struct str text = o->u.routine.body.text, word;
	struct vertex *v = vertex_of(g, o->id, 0), *used;

	if (g->subject == VALUES ? ex_routine_follows_level(&o->u.routine)
				 : o->id == g->only)
		mark(g, v, USED_BY);
	do {
		word = ex_next_word(&text);
		used = map_get(g->words, word_key(g, database, word));
		if (used)
			add_edge(g, v, used);
		if (used && is_contested(g, &o->u.routine, used->rival))
			mark(g, v, USED_BY);
	} while (word.len);
}

/* ---- references ---- */

static void
add_use(
    struct ex_reach *g, struct vertex *user, enum cl_kind kind, uint32_t number)
{
	const struct cl_object *o =
	    kind != CL_TYPE ? cl_find(g->catalog, kind, number)
	    : ex_type_kind(number) == EX_KIND_TABLE_ROW
		? cl_row_type_owner(g->catalog, ex_user_type_id(number))
		: cl_find(g->catalog, kind, ex_user_type_id(number));

	if (o && kind != CL_TABLE && kind != CL_SCHEMA)
		add_edge(g, user, vertex_of(g, o->id, 0));
}

static struct vertex *
root(struct ex_reach *g, uint32_t table, uint32_t result)
{
	struct vertex *v = vertex_of(g, table, result);

	mark(g, v, USES);
	return v;
}

/* The vertex of a table itself stands for its row type. */
static void
need_ev(void *arg, const struct cl_need *need)
{
	struct ex_reach *g = arg;
	const struct cl_object *o = need->of;

	if (o->kind == CL_TABLE && need->part != CL_SUB_COLUMN)
		return;
	add_use(g, vertex_of(g, o->id, 0), need->kind, *need->number);
	if (o->kind == CL_TABLE && !o->u.table.partitioning.strategy)
		add_use(g, root(g, o->id, CL_RESULT_CHECKS), need->kind,
		    *need->number);
}

static void
add_sql(struct ex_reach *g, struct vertex *v, const struct cl_stored_sql *sql)
{
	if (g->subject == VALUES && ex_text_depends_on_level(sql->text))
		mark(g, v, USED_BY);
	for (uint32_t i = 0; i < sql->n_references; i++)
		add_use(g, v, sql->references[i].kind, sql->references[i].id);
}

/* Nodes compute the other indexes, and by the same rules at every level. */
static void
add_index(struct ex_reach *g, const struct cl_index *x)
{
	struct cl_stored_sql sql = {.text = x->where_sql,
	    .n_references = x->n_references,
	    .references = x->references};
	struct vertex *v = vertex_of(g, x->id, 0);

	add_edge(g, root(g, x->table, CL_RESULT_INDEXES), v);
	if (x->where_computed)
		add_sql(g, v, &sql);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		sql.text = x->columns[i].expr_sql;
		if (x->columns[i].computed)
			add_sql(g, v, &sql);
	}
}

static void
add_table(struct ex_reach *g, const struct cl_table *t)
{
	const struct cl_index *x;

	if (t->partitioning.key) {
		add_sql(g, root(g, t->id, CL_RESULT_PARTITIONS),
		    t->partitioning.key);
		return;
	}
	for (uint32_t i = 0; i < t->n_checks; i++)
		add_sql(g, root(g, t->id, CL_RESULT_CHECKS),
		    &t->checks[i].condition);
	for (uint32_t i = 0; i < t->n_columns; i++)
		if (t->columns[i].generated)
			add_sql(g, root(g, t->id, CL_RESULT_GENERATED),
			    t->columns[i].generated);
	for (size_t at = 0; (x = cl_index_each(g->catalog, t->id, &at));)
		add_index(g, x);
}

static void
add_object(struct ex_reach *g, const struct cl_object *o)
{
	cl_each_need(o, need_ev, g);
	add_name(g, o, o->kind == CL_CAST ? STR("") : cl_object_label(o));
	if (o->kind == CL_TABLE)
		add_table(g, &o->u.table);
	for (uint32_t i = 0; o->kind == CL_TYPE && i < o->u.type.n_checks; i++)
		add_sql(
		    g, vertex_of(g, o->id, 0), &o->u.type.checks[i].condition);
	/* Dynamic SQL may compute the name. */
	if (o->kind == CL_ROUTINE && o->u.routine.volatility == CL_IMMUTABLE)
		add_name(g, o, STR("execute"));
}

static struct ex_reach *
build(struct arena *a, const struct cl_catalog *c, struct ex_reach what)
{
	static const enum cl_kind kinds[] = {
	    CL_TABLE, CL_VIEW, CL_TYPE, CL_ROUTINE, CL_OPERATOR, CL_CAST};
	struct ex_reach *g = arena_dup(a, &what, sizeof what);
	const struct cl_object *o;

	g->arena = a;
	g->catalog = c;
	g->objects = map_new(a);
	g->words = map_new(a);
	buf_init(&g->key, a);
	for (size_t i = 0; i < sizeof kinds / sizeof *kinds; i++)
		for (size_t at = 0; (o = cl_each(c, kinds[i], &at));)
			add_object(g, o);
	for (size_t at = 0; (o = cl_each(c, CL_ROUTINE, &at));)
		add_body(g, o);
	propagate(g, USES);
	propagate(g, USED_BY);
	return g;
}

struct ex_reach *
ex_reach_new(struct arena *a, const struct cl_catalog *c)
{
	return build(a, c, (struct ex_reach){.subject = VALUES});
}

struct ex_reach *
ex_reach_of_routine(
    struct arena *a, const struct cl_catalog *c, uint32_t routine)
{
	return build(
	    a, c, (struct ex_reach){.subject = ONE_ROUTINE, .only = routine});
}

struct ex_reach *
ex_reach_of_rivals(struct arena *a, const struct cl_catalog *c, bool former)
{
	return build(a, c,
	    (struct ex_reach){.subject = former ? FORMER_RIVALS : RIVALS});
}

struct ex_reach *
ex_reach_of_version(
    struct arena *a, const struct cl_catalog *c, uint32_t from, uint32_t to)
{
	return build(a, c,
	    (struct ex_reach){
		.subject = VERSION_RIVALS, .versions = {from, to}});
}

bool
ex_reach_uses(const struct ex_reach *g, uint32_t routine)
{
	return is_marked(g, routine, 0, USES);
}

bool
ex_reach_follows_level(const struct ex_reach *g, uint32_t id)
{
	return is_marked(g, id, 0, USED_BY);
}

uint32_t
ex_reach_results(const struct ex_reach *g, uint32_t table)
{
	uint32_t results = 0;

	for (uint32_t bit = 1; bit & CL_RESULTS; bit <<= 1)
		if (is_marked(g, table, bit, USED_BY))
			results |= bit;
	return results;
}
