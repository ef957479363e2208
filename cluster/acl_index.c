#include "cluster/acl_index.h"

#include "base/order.h"

#include <stdlib.h>

#include "cluster/catalog_int.h"
#include "cluster/catalog_kind.h"
#include "cluster/role_set.h"

#define INDEXED_MIN 16u /* entries */

/* The entries are sorted by their rights and then by their grantee. Even a long
 * ACL has few different sets of rights, and each needs only one grantee. */
struct cl_acl_index {
	const struct cl_acl_index *next; /* of the same object */
	struct str stored;
	uint64_t *keys;
	uint32_t n;
};

static const struct cl_acl_index *
prepend(struct arena *a, struct str stored, const struct cl_acl_index *list)
{
	uint32_t n = cl_acl_length(stored);
	struct cl_acl_index *index;
	struct cl_grant g;

	if (n < INDEXED_MIN)
		return list;
	index = NEW(a, struct cl_acl_index);
	*index = (struct cl_acl_index){list, stored, NEW_N(a, uint64_t, n), n};
	for (uint32_t i = 0; cl_acl_entry(stored, i, &g); i++)
		index->keys[i] = cl_pair_key(g.rights, g.grantee);
	qsort(index->keys, n, sizeof *index->keys, order_u64);
	return index;
}

const struct cl_acl_index *
cl_acl_indexes_new(struct arena *a, const struct cl_object *o)
{
	const struct cl_acl_index *list = prepend(a, cl_object_acl(o), NULL);
	uint32_t n;
	const struct cl_column *columns = cl_object_columns(o, &n);

	for (uint32_t i = 0; i < n; i++)
		list = prepend(a, columns[i].acl, list);
	return list;
}

const struct cl_acl_index *
cl_acl_index_of(const struct cl_securable *s, struct str stored)
{
	const struct cl_catalog_entry *e;
	const struct cl_acl_index *index;

	if (cl_acl_length(stored) < INDEXED_MIN)
		return NULL;
	e = (const struct cl_catalog_entry *)tree_get(
	    s->context.catalog->live[s->object_kind], s->object_id);
	for (index = e ? e->acls : NULL; index; index = index->next)
		if (index->stored.p == stored.p &&
		    index->stored.len == stored.len)
			break;
	return index;
}

/* Returns the position of the first key that is not below `key`. */
static uint32_t
seek(const struct cl_acl_index *index, uint64_t key)
{
	return order_rank(
	    &key, index->keys, index->n, sizeof *index->keys, order_u64);
}

static bool
has_entry(const struct cl_acl_index *index, uint32_t rights, uint32_t grantee)
{
	uint32_t at = seek(index, cl_pair_key(rights, grantee));

	return at < index->n && index->keys[at] == cl_pair_key(rights, grantee);
}

/* Whether one of the roles has an entry with these rights. Each of the two
 * lists skips to the next id of the other. */
static bool
has_any(const struct cl_acl_index *index, uint32_t rights,
    const struct cl_role_set *roles)
{
	for (uint32_t i = 0; i < roles->n;) {
		uint32_t at = seek(index, cl_pair_key(rights, roles->ids[i]));

		if (at == index->n || index->keys[at] >> 32 != rights)
			return false;
		if ((uint32_t)index->keys[at] == roles->ids[i])
			return true;
		i = cl_role_set_seek(roles, (uint32_t)index->keys[at]);
	}
	return false;
}

uint32_t
cl_acl_index_rights(const struct cl_acl_index *index,
    const struct cl_acl_context *x, uint32_t role)
{
	bool superuser =
	    role != CL_PUBLIC && cl_role_is_superuser(x->catalog, role);
	bool owns_database = cl_acl_applies(x, role, CL_ROLE_DATABASE_OWNER);
	struct cl_role_set roles;
	uint32_t all = 0;

	cl_role_set_of(x->catalog, role, CL_INHERITED_ROLES, &roles);
	for (uint32_t at = 0; at < index->n;) {
		uint32_t rights = (uint32_t)(index->keys[at] >> 32);

		if (rights & ~all &&
		    (superuser || has_entry(index, rights, CL_PUBLIC) ||
			(owns_database &&
			    has_entry(index, rights, CL_ROLE_DATABASE_OWNER)) ||
			has_any(index, rights, &roles)))
			all |= rights;
		if (rights == UINT32_MAX)
			break;
		at = seek(index, cl_pair_key(rights + 1, 0));
	}
	return all;
}
