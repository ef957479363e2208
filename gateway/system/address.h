/* Object addresses: how pg_identify_object and event triggers name objects. One
 * object of the catalog stands for several of PostgreSQL's. For example, a
 * table has columns, defaults, constraints and a row type. No name depends on
 * the search path. */
#ifndef GATEWAY_SYSTEM_ADDRESS_H
#define GATEWAY_SYSTEM_ADDRESS_H

#include "cluster/needs.h"
#include "gateway/system/objects.h"

struct gw_address {
	uint32_t catalog, oid, attnum;
	const char *type, *identity;
	struct str schema; /* of a trigger, policy or default: the table's */
	struct str label;  /* its own name */
	bool unique;       /* the schema and the label identify it */
	struct val names, args; /* text arrays */
	/* The part of the catalog object that it stands for. */
	enum cl_subobject part;
	uint32_t index;
	bool internal; /* it cannot be dropped by name */
};

struct gw_addresses {
	struct gw_address *items;
	uint32_t n, cap;
};

/* Lists the address of `o` and then those of its parts. The list is empty if
 * `o` is NULL, or if the database does not show it. */
struct gw_addresses gw_addresses_of(
    struct arena *a, const struct sql_env *env, const struct cl_object *o);
const struct gw_address *gw_address_in(
    struct gw_addresses list, uint32_t catalog, uint32_t oid, uint32_t attnum);
/* The catalog object among whose addresses this one may be, or NULL. */
const struct cl_object *gw_address_owner(
    const struct cl_catalog *c, uint32_t catalog, uint32_t oid);
/* Also finds built-in types, functions, relations and schemas. May return NULL.
 */
const struct gw_address *gw_address_find(struct arena *a,
    const struct sql_env *env, uint32_t catalog, uint32_t oid, uint32_t attnum);
/* Returns the schema, or nothing if pg_catalog shows none for the object. */
struct str gw_address_schema(const struct gw_address *x);
/* As cl_find, by the result of cl_object_oid. */
const struct cl_object *gw_object_by_oid(
    const struct cl_catalog *c, enum cl_kind kind, uint32_t oid);

static inline struct val
gw_text_or_null(struct str s)
{
	return s.len ? val_str(EX_TEXT, s) : val_null(EX_TEXT);
}

#endif
