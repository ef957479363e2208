#include "cluster/roles.h"

#include "base/map.h"
#include "base/order.h"
#include "cluster/role_set.h"

/* From 1970 to 2000, where SQL timestamps start. */
#define TIMESTAMP_EPOCH_US INT64_C(946684800000000)

/* ---- predefined roles ---- */

static const struct cl_membership of_monitor[] = {
    {.role = CL_ROLE_READ_ALL_SETTINGS, .grantor = CL_ROLE_POSTGRES},
    {.role = CL_ROLE_READ_ALL_STATS, .grantor = CL_ROLE_POSTGRES},
    {.role = CL_ROLE_STAT_SCAN_TABLES, .grantor = CL_ROLE_POSTGRES},
};

#define PREDEFINED(oid, text, n, list)                                         \
	{                                                                      \
		.kind = CL_ROLE, .id = (oid), .u.role = {                      \
			.id = (oid),                                           \
			.name = {(text), sizeof(text) - 1},                    \
			.n_member_of = (n),                                    \
			.member_of = (list)                                    \
		}                                                              \
	}

static const struct cl_object predefined[] = {
    PREDEFINED(CL_ROLE_DATABASE_OWNER, "pg_database_owner", 0, NULL),
    PREDEFINED(CL_ROLE_READ_ALL_DATA, "pg_read_all_data", 0, NULL),
    PREDEFINED(CL_ROLE_WRITE_ALL_DATA, "pg_write_all_data", 0, NULL),
    PREDEFINED(CL_ROLE_MONITOR, "pg_monitor", 3, of_monitor),
    PREDEFINED(CL_ROLE_READ_ALL_SETTINGS, "pg_read_all_settings", 0, NULL),
    PREDEFINED(CL_ROLE_READ_ALL_STATS, "pg_read_all_stats", 0, NULL),
    PREDEFINED(CL_ROLE_STAT_SCAN_TABLES, "pg_stat_scan_tables", 0, NULL),
    PREDEFINED(CL_ROLE_READ_SERVER_FILES, "pg_read_server_files", 0, NULL),
    PREDEFINED(CL_ROLE_WRITE_SERVER_FILES, "pg_write_server_files", 0, NULL),
    PREDEFINED(
	CL_ROLE_EXECUTE_SERVER_PROGRAM, "pg_execute_server_program", 0, NULL),
    PREDEFINED(CL_ROLE_SIGNAL_BACKEND, "pg_signal_backend", 0, NULL),
    PREDEFINED(CL_ROLE_CHECKPOINT, "pg_checkpoint", 0, NULL),
    PREDEFINED(CL_ROLE_MAINTAIN, "pg_maintain", 0, NULL),
    PREDEFINED(CL_ROLE_USE_RESERVED, "pg_use_reserved_connections", 0, NULL),
};

#define N_PREDEFINED (sizeof predefined / sizeof *predefined)

const struct cl_object *
cl_predefined_role(uint32_t id)
{
	for (size_t i = 0; id < CL_ID_FIRST && i < N_PREDEFINED; i++)
		if (predefined[i].id == id)
			return &predefined[i];
	return NULL;
}

const struct cl_object *
cl_predefined_role_named(struct str name)
{
	for (size_t i = 0; i < N_PREDEFINED; i++)
		if (str_eq(predefined[i].u.role.name, name))
			return &predefined[i];
	return NULL;
}

const struct cl_object *
cl_role_each(const struct cl_catalog *c, size_t *at)
{
	const struct cl_object *o;
	size_t stored;

	if (*at < N_PREDEFINED)
		return &predefined[(*at)++];
	stored = *at - N_PREDEFINED;
	o = cl_each(c, CL_ROLE, &stored);
	*at = stored + N_PREDEFINED;
	return o;
}

const struct cl_role *
cl_catalog_role(const struct cl_catalog *c, uint32_t id)
{
	const struct cl_object *o = cl_find(c, CL_ROLE, id);

	return o ? &o->u.role : NULL;
}

bool
cl_role_expired(const struct cl_role *r, int64_t unix_us)
{
	return r->expires && r->valid_until < unix_us - TIMESTAMP_EPOCH_US;
}

/* ---- membership ---- */

uint32_t
cl_memberships_max(const struct cl_catalog *c)
{
	return cl_has_level(c, CL_FEATURE_MANY_GRANTS) ? CL_MEMBERSHIPS_MAX
						       : CL_MEMBERSHIPS_OLD_MAX;
}

const struct cl_membership *
cl_role_membership(const struct cl_role *member, uint32_t role)
{
	const struct cl_membership *all = member->member_of;
	uint32_t n = member->n_member_of;
	uint32_t at = order_rank(&role, all, n, sizeof *all, order_u32);

	return at < n && all[at].role == role ? &all[at] : NULL;
}

bool
cl_role_holds_admin(const struct cl_role *member, uint32_t role)
{
	const struct cl_membership *m = cl_role_membership(member, role);

	for (; m && m < member->member_of + member->n_member_of &&
	       m->role == role;
	     m++)
		if (m->admin)
			return true;
	return false;
}

uint32_t
cl_membership_grantor(const struct cl_catalog *c, const struct cl_role *member,
    const struct cl_membership *m)
{
	const struct cl_role *grantor = cl_catalog_role(c, m->grantor);

	return grantor && cl_role_holds_admin(grantor, m->role) &&
		       !(m->admin && grantor->id == member->id)
		   ? m->grantor
		   : CL_ROLE_POSTGRES;
}

/* A breadth-first search. */
const uint32_t *
cl_role_closure(struct arena *a, const struct cl_catalog *c, uint32_t member,
    enum cl_role_links by, uint32_t *n)
{
	struct map *seen = map_new(a);
	uint32_t cap = 0, *found = arena_more(a, NULL, 0, &cap, sizeof *found);

	*n = 0;
	if (!cl_catalog_role(c, member))
		return found;
	found[(*n)++] = member;
	map_put(seen, MAP_KEY(&member), seen);
	for (uint32_t next = 0; next < *n; next++) {
		const struct cl_role *r = cl_catalog_role(c, found[next]);

		for (uint32_t i = 0; r && i < r->n_member_of; i++) {
			uint32_t id = r->member_of[i].role;

			if (!cl_membership_links(r, &r->member_of[i], by) ||
			    map_get(seen, MAP_KEY(&id)) ||
			    !cl_catalog_role(c, id))
				continue;
			map_put(seen, MAP_KEY(&id), seen);
			found = arena_more(a, found, *n, &cap, sizeof *found);
			found[(*n)++] = id;
		}
	}
	return found;
}

static bool
reaches(const struct cl_catalog *c, uint32_t member, uint32_t role,
    enum cl_role_links by)
{
	struct cl_role_set all;

	cl_role_set_of(c, member, by, &all);
	return cl_role_set_has(&all, role);
}

bool
cl_role_is_superuser(const struct cl_catalog *c, uint32_t member)
{
	const struct cl_role *r = member ? cl_catalog_role(c, member) : NULL;

	return !member || (r && r->superuser);
}

bool
cl_role_has_privileges_of(
    const struct cl_catalog *c, uint32_t member, uint32_t role)
{
	return cl_role_is_superuser(c, member) ||
	       reaches(c, member, role, CL_INHERITED_ROLES);
}

bool
cl_role_reaches(const struct cl_catalog *c, uint32_t member, uint32_t role)
{
	return reaches(c, member, role, CL_ALL_ROLES);
}

bool
cl_role_is_member(const struct cl_catalog *c, uint32_t member, uint32_t role)
{
	return cl_role_is_superuser(c, member) ||
	       reaches(c, member, role, CL_ALL_ROLES);
}

/* Returns the owner of the database if `role` is pg_database_owner, else NULL.
 */
static const struct cl_role *
implicit_member(const struct cl_catalog *c, uint32_t database, uint32_t role)
{
	const struct cl_object *db = role == CL_ROLE_DATABASE_OWNER
					 ? cl_find(c, CL_DATABASE, database)
					 : NULL;

	return db ? cl_catalog_role(c, db->u.database.owner) : NULL;
}

bool
cl_role_has_privileges_in(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role)
{
	const struct cl_role *owner = implicit_member(c, database, role);

	return cl_role_has_privileges_of(c, member, role) ||
	       (owner && !owner->noinherit &&
		   reaches(c, member, owner->id, CL_INHERITED_ROLES));
}

bool
cl_role_is_member_in(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role)
{
	const struct cl_role *owner = implicit_member(c, database, role);

	return cl_role_is_member(c, member, role) ||
	       (owner && reaches(c, member, owner->id, CL_ALL_ROLES));
}

bool
cl_role_may_become(const struct cl_catalog *c, uint32_t database,
    uint32_t member, uint32_t role)
{
	const struct cl_role *owner = implicit_member(c, database, role);

	return cl_role_is_superuser(c, member) ||
	       reaches(c, member, role, CL_SETTABLE_ROLES) ||
	       (owner && reaches(c, member, owner->id, CL_SETTABLE_ROLES));
}

bool
cl_role_is_admin(const struct cl_catalog *c, uint32_t member, uint32_t role)
{
	struct cl_role_set all;

	if (cl_role_is_superuser(c, member))
		return true;
	cl_role_set_administered(c, member, &all);
	return cl_role_set_has(&all, role);
}

bool
cl_role_may_monitor(const struct cl_catalog *c, uint32_t member)
{
	return cl_role_has_privileges_of(c, member, CL_ROLE_MONITOR);
}
