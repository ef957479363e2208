/* Routed keys (route.h), and reading rows by them. */
#include "sql/exec/partition/route.h"
#include "sql/exec/partition/route_int.h"
#include "sql/partition/tree.h"

struct str
sql_routed_key(
    struct arena *a, const struct cl_table *partition, struct str key)
{
	struct buf b;

	buf_init(&b, a);
	buf_be32(&b, partition->id);
	buf_str(&b, key);
	return buf_view(&b);
}

uint32_t
sql_routed_table(struct str routed)
{
	struct cur in = cur_of(routed);

	return cur_be32(&in);
}

struct str
sql_routed_rest(struct str routed)
{
	return str_skip(routed, sizeof(uint32_t));
}

/* Gets the rows of all keys that are in the partition of keys[0]. */
static struct err *
get_of_partition(struct sql_exec *x, struct arena *a, struct sql_get_req req,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	const struct cl_catalog *c = x->env->catalog;
	const struct cl_table *parent = cl_catalog_table(c, req.table->id);
	bool whole = req.rewrites && cl_is_hierarchy(req.table);
	uint32_t *ids;
	uint32_t id = sql_routed_table(keys[0]);
	struct sql_row *got;
	struct str *own;
	size_t k = 0;
	bool *there;

	req.table = cl_catalog_table(c, id);
	if (!req.table)
		return NULL;
	ids = NEW_N(a, uint32_t, req.n_columns + req.table->n_columns);
	for (uint32_t i = 0; i < req.n_columns; i++)
		ids[i] = sql_part_column(parent, req.columns[i], req.table)->id;
	for (uint32_t i = 0; whole && i < req.table->n_columns; i++)
		if (sql_is_extra_column(parent, &req.table->columns[i]))
			ids[req.n_columns++] = req.table->columns[i].id;
	req.columns = ids;
	for (size_t i = 0; i < n; i++)
		k += sql_routed_table(keys[i]) == id;
	own = NEW_N(a, struct str, k);
	got = NEW_N(a, struct sql_row, k);
	there = NEW_N(a, bool, k);
	for (size_t i = k = 0; i < n; i++)
		if (sql_routed_table(keys[i]) == id)
			own[k++] = sql_routed_rest(keys[i]);
	TRY(x->src->ops->get(x->src, a, &req, own, k, got, there));
	for (size_t i = k = 0; i < n; i++)
		if (sql_routed_table(keys[i]) == id) {
			found[i] = there[k];
			rows[i] = got[k++];
			rows[i].key = keys[i];
		}
	return NULL;
}

struct err *
sql_get_rows(struct sql_exec *x, struct arena *a, const struct sql_get_req *req,
    const struct str *keys, size_t n, struct sql_row *rows, bool *found)
{
	struct map *done;

	if (!req->table->partitioning.strategy)
		return x->src->ops->get(x->src, a, req, keys, n, rows, found);
	done = map_new(a);
	memset(found, false, n);
	for (size_t i = 0; i < n; i++) {
		uint32_t id = sql_routed_table(keys[i]);

		if (map_get(done, MAP_KEY(&id)))
			continue;
		map_put(done, MAP_KEY(&id), done);
		TRY(get_of_partition(
		    x, a, *req, keys + i, n - i, rows + i, found + i));
	}
	return NULL;
}
