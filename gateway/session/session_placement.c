/* skaidb.placement_of(): where a row lies, or would. */
#include "cluster/oid.h"
#include "cluster/shape.h"
#include "expr/table.h"
#include "gateway/schema/bound_access.h"
#include "gateway/session/session_int.h"
#include "gateway/worker/route.h"

static struct err *
find_table(struct gw_session *s, struct arena *a, struct str name,
    const struct cl_table **out)
{
	const struct cl_object *o;
	uint32_t id;

	TRY(gw_session_relation_id(s, a, name, &id));
	o = cl_relation_by_oid(gw_txn_catalog(s), id);
	*out = o && o->kind == CL_TABLE ? &o->u.table : NULL;
	if (!*out)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "\"%.*s\" is not a table", STR_FMT(name));
	if (!cl_table_placing(*out))
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "table \"%.*s\" has no primary key", STR_FMT(name));
	return NULL;
}

/* A text may stand for a value of the column's type, as a literal does. */
static struct val
given(const struct cl_table *t, struct val v)
{
	if (v.type == EX_TEXT && !t->open)
		v.type = EX_UNKNOWN;
	return v;
}

static struct err *
placing_key(struct arena *a, const struct sql_env *env,
    const struct cl_table *t, const struct ex_placement *p, struct buf *out)
{
	uint32_t n = cl_table_placing(t);
	struct val pk[CL_KEY_COLUMNS_MAX];

	if (p->n < n || p->n > t->n_pkey)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "table \"%.*s\" is distributed by the first %u of its %u "
		    "primary key columns, but %u values were given",
		    STR_FMT(t->name), n, t->n_pkey, p->n);
	for (uint32_t i = 0; i < n; i++) {
		const struct cl_column *c = cl_table_column_id(t, t->pkey[i]);
		struct sql_key_value kv = {
		    .column = c, .given = given(t, p->key[i])};

		TRY(sql_key_values(a, env, t, &kv));
		if (!kv.n)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "the given value is not a possible value of column "
			    "\"%.*s\"",
			    STR_FMT(c->name));
		pk[i] = kv.vals[0];
	}
	ex_table_key_prefix(out, t, pk, n);
	return NULL;
}

static struct str
route_json(struct arena *a, const struct gw_route *to, uint32_t slots)
{
	struct buf b;

	buf_init(&b, a);
	buf_printf(&b, "{\"placement\": %u, \"slot\": %u, \"epoch\": %u, ",
	    to->placement, to->slot, to->epoch);
	buf_printf(&b, "\"members\": [");
	for (uint32_t i = 0; i < to->n; i++)
		buf_printf(&b, "%s%u", i ? ", " : "", to->members[i]);
	if (to->key_slot == CL_SLOT_ORDERED)
		buf_printf(&b, "], \"hash_slot\": null}");
	else
		buf_printf(&b, "], \"hash_slot\": %u}",
		    cl_slot_number(to->key_slot, slots));
	return buf_view(&b);
}

struct err *
gw_session_placement(void *arg, struct arena *a, struct ex_placement *p)
{
	struct gw_session *s = gw_session_of(arg);
	const struct cl_catalog *now;
	const struct cl_table *t;
	struct gw_route to;
	struct sql_env env;
	struct ex_env ex;
	uint32_t path[16];
	struct buf key;

	TRY(find_table(s, a, p->table, &t));
	now = gw_catalog_now(s->w->catalog);
	gw_session_env(s, now, &ex, path, &env);
	buf_init(&key, a);
	TRY(placing_key(a, &env, t, p, &key));
	if (!gw_route_row(now, t, buf_view(&key), &to))
		return ERR(a, ERRCODE_CANNOT_CONNECT_NOW,
		    "the catalog assigns no shard to the row");
	/* A binary search over the keys would find the bounds. */
	if (gw_hides_bounds(
		&(struct gw_bound_access){a, now, env.role, NULL}, t))
		p->json = str_c(arena_printf(a,
		    "{\"placement\": %u, \"slot\": null, \"epoch\": null, "
		    "\"members\": null, \"hash_slot\": null}",
		    to.placement));
	else
		p->json = route_json(a, &to, cl_catalog_cluster(now)->slots);
	return NULL;
}
