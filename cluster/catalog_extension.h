/* The catalog object of an installed extension (cluster/catalog.h). */
#ifndef CLUSTER_CATALOG_EXTENSION_H
#define CLUSTER_CATALOG_EXTENSION_H

#include "base/str.h"

/* Names are unique within a database. */
struct cl_extension {
	uint32_t id;
	uint32_t database;
	uint32_t schema;
	struct str name;
	uint32_t owner;        /* 0: the owner of the database */
	uint32_t prerequisite; /* that a built-in extension needs, or 0 */
	struct str acls;       /* cluster/extension_acl.h */
	/* The next fields are from the control file, so that only CREATE and
	 * UPDATE need the files. A built-in extension stores no version. */
	struct str version;
	bool relocatable;
	uint32_t n_required, n_unmovable;
	const uint32_t *required;
	const uint32_t *unmovable; /* the required ones in no_relocate */
	/* These describe its members (cluster/extension_member.h). */
	struct str config, initial_acls;
};

static inline bool
cl_extension_is_built_in(const struct cl_extension *x)
{
	return !x->version.len;
}

#endif
