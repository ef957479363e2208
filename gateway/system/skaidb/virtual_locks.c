/* __fkref__CHILD__CONSTRAINT: who has locks on the keys that a foreign key
 * refers to, and who waits for them. */
#include <stdlib.h>
#include <string.h>

#include "base/order.h"
#include "cluster/privilege.h"
#include "cluster/report_limits.h"
#include "gateway/kv/source_int.h"
#include "gateway/system/skaidb/facts.h"
#include "gateway/system/skaidb/pages.h"
#include "gateway/system/skaidb/virtual_int.h"
#include "gateway/worker/access.h"
#include "gateway/worker/shortened.h"
#include "sql/access/need.h"
#include "sql/constraint/foreign.h"
#include "sql/parse/lex.h"

#define PREFIX "__fkref__"

enum { REFERENCED, SHARED, EXCLUSIVE, WAITING, AGE_MS };

static const struct sql_virtual_column columns[] = {
    [REFERENCED] = {"referenced", EX_TEXT},
    [SHARED] = {"shared", EX_INT8},
    [EXCLUSIVE] = {"exclusive", EX_INT8},
    [WAITING] = {"waiting", EX_INT8},
    [AGE_MS] = {"age_ms", EX_INT8},
};

struct fkref {
	struct sql_virtual base; /* first */
	uint32_t foreign;
};

struct locks {
	struct arena *arena;
	struct cl_key_lock *items;
	uint32_t n, cap;
	bool shortened;
};

static bool
take(void *arg, uint32_t member, const void *answer, void *next)
{
	const struct cl_locks *page = answer;
	struct cl_locks_get *from = next;
	struct locks *l = arg;
	size_t bytes = 0;

	(void)member;
	for (uint32_t i = 0; i < page->n_locks; i++) {
		l->items = arena_more(
		    l->arena, l->items, l->n, &l->cap, sizeof *l->items);
		l->items[l->n++] = page->locks[i];
		bytes += page->locks[i].key.len;
	}
	/* A page does not say which of its groups has a key. */
	l->shortened |=
	    page->n_locks >= CL_REPORT_ENTRIES || bytes >= CL_REPORT_KEY_BYTES;
	from->slot = page->next_slot;
	return page->more;
}

/* A key may be locked by a block, and by a transaction: both come apart. */
static void
merge(struct locks *l)
{
	uint32_t n = 0;

	if (l->n)
		qsort(l->items, l->n, sizeof *l->items, order_str);
	for (uint32_t i = 0; i < l->n; i++) {
		const struct cl_key_lock *k = &l->items[i];
		struct cl_key_lock *to = n ? &l->items[n - 1] : NULL;

		if (!to || !str_eq(to->key, k->key)) {
			l->items[n++] = *k;
			continue;
		}
		to->shared += k->shared;
		to->exclusive += k->exclusive;
		to->waiting += k->waiting;
		if (k->age && (!to->age || k->age < to->age))
			to->age = k->age;
	}
	l->n = n;
}

static struct err *
fill(const struct sql_virtual *t, const struct sql_env *env,
    struct sql_source *s, struct arena *a, struct sql_virtual_rows *out)
{
	const struct fkref *r = (const void *)t;
	struct gw_stmt *stmt = gw_source_of(s)->stmt;
	const struct cl_object *o =
	    cl_find(stmt->catalog, CL_FOREIGN, r->foreign);
	struct cl_locks_get first = {.slot = 0};
	struct locks locks = {.arena = a};
	struct gw_pages what = {.ask = CL_MSG_LOCKS_GET,
	    .answer = CL_MSG_LOCKS,
	    .first = &first,
	    .size = sizeof first,
	    .take = take,
	    .arg = &locks};
	struct sql_foreign *k;
	bool readable;

	TRY(gw_may_look(stmt, a, t->name));
	if (!o)
		return ERR(a, ERRCODE_UNDEFINED_TABLE,
		    "relation \"%s\" does not exist", t->name);
	TRY(sql_foreign_open(a, env->ex, stmt->catalog, &o->u.foreign, &k));
	/* Keys are table data, which pg_monitor alone does not show. */
	readable = sql_may_see(env, o->u.foreign.parent, NULL, 0) &&
		   cl_may(stmt->catalog, stmt->as_role, CL_SCHEMA,
		       k->parent->schema, CL_USAGE);
	first.table = k->key->id;
	gw_pages_ask(stmt->worker, a, gw_facts_deadline(stmt), &what);
	TRY(gw_stmt_check(stmt, a));
	if (locks.shortened)
		gw_warn_shortened(stmt, a, "locked keys", "Raft group or node",
		    CL_REPORT_ENTRIES);
	merge(&locks);
	for (uint32_t i = 0; i < locks.n; i++) {
		const struct cl_key_lock *l = &locks.items[i];
		struct val *v = sql_virtual_add(out);
		const char *key;

		TRY(sql_foreign_key_text(a, env->ex, k, l->key, &key));
		v[REFERENCED] =
		    readable ? val_str(EX_TEXT, str_c(key)) : val_null(EX_TEXT);
		v[SHARED] = val_count(l->shared);
		v[EXCLUSIVE] = val_count(l->exclusive);
		v[WAITING] = val_count(l->waiting);
		v[AGE_MS] = gw_virtual_age(stmt, l->age);
	}
	return NULL;
}

/* ---- its name ---- */

/* As the parser would have cut it. */
static const char *
name_of(
    struct arena *a, const struct cl_table *child, const struct cl_foreign *f)
{
	char *name = arena_printf(
	    a, PREFIX "%.*s__%.*s", STR_FMT(child->name), STR_FMT(f->name));

	sql_name_cut(name);
	return name;
}

static const struct cl_foreign *
find_in(struct arena *a, const struct cl_catalog *c, uint32_t schema,
    const char *name)
{
	const struct cl_object *o;
	size_t at = 0;

	while ((o = cl_each(c, CL_FOREIGN, &at))) {
		const struct cl_foreign *f = &o->u.foreign;
		const struct cl_table *child = cl_catalog_table(c, f->table);

		if (child && child->schema == schema &&
		    strcmp(name_of(a, child, f), name) == 0)
			return f;
	}
	return NULL;
}

const struct sql_virtual *
gw_virtual_fkref(
    struct arena *a, const struct sql_env *env, const struct sql_name *name)
{
	const struct cl_object *schema = NULL;
	const struct cl_foreign *f = NULL;
	struct fkref *r;

	if (strncmp(name->name, PREFIX, strlen(PREFIX)) != 0)
		return NULL;
	if (name->schema)
		schema = cl_find_name(env->catalog, CL_SCHEMA, env->database,
		    str_c(name->schema));
	if (schema)
		f = find_in(a, env->catalog, schema->id, name->name);
	for (uint32_t i = 0; !name->schema && i < env->n_path && !f; i++)
		f = find_in(a, env->catalog, env->path[i], name->name);
	if (!f)
		return NULL;
	r = NEW(a, struct fkref);
	r->base = (struct sql_virtual){
	    NULL, arena_strdup(a, name->name), GW_COLUMNS(columns), fill};
	r->foreign = f->id;
	return &r->base;
}
