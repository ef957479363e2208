/* The catalog objects of logical replication. */
#ifndef CLUSTER_CATALOG_REPLICATION_H
#define CLUSTER_CATALOG_REPLICATION_H

#include "base/buf.h"
#include "cluster/stamp.h"

struct cl_stored_sql;

/* The operations that a publication covers; the bits are on disk. */
#define CL_PUBLISH_INSERT   1u
#define CL_PUBLISH_UPDATE   2u
#define CL_PUBLISH_DELETE   4u
#define CL_PUBLISH_TRUNCATE 8u
#define CL_PUBLISH_ALL      15u

/* Names are unique within the database. */
struct cl_publication {
	uint32_t database;
	uint32_t owner;
	struct str name;
	uint32_t operations;
	bool all_tables, via_root;
	bool generated; /* publish_generated_columns = stored */
};

/* A table or a schema that a publication lists. */
struct cl_publication_entry {
	uint32_t publication;
	uint32_t target;      /* the table's OID, or the schema's id */
	struct str signature; /* not stored; cl_publication_sign sets it */
	uint32_t n_columns;   /* none: all, including later ones */
	const uint32_t *columns;
	const struct cl_stored_sql *filter; /* in a policy's form; or NULL */
	uint32_t n_inputs;                  /* the columns that it reads */
	const uint32_t *inputs;
};

#define CL_PUBLICATIONS_MAX 1000u   /* of one subscription */
#define CL_SUBSCRIBED_MAX   100000u /* tables of one subscription */

struct cl_subscribed {
	uint32_t table;  /* its OID; it may have been dropped */
	uint32_t serial; /* rises with each table that is added */
	bool copy;       /* its existing rows are wanted */
};

/* Names are unique within the database. */
struct cl_subscription {
	uint32_t database;
	uint32_t owner;
	struct str name;
	uint64_t cluster; /* cl_cluster_tag of the cluster that may run it */
	bool enabled, binary, streaming, disable_on_error;
	bool only_local; /* origin = none */
	/* Changes are applied as `owner`, and not as the owner of each table.
	 */
	bool run_as_owner;
	struct str conninfo;
	struct str slot; /* empty: NONE */
	struct str synchronous_commit;
	uint64_t skip_lsn;
	uint32_t n_publications;
	const struct str *publications;
	uint32_t last_serial;
	uint32_t n_tables;
	const struct cl_subscribed *tables; /* by serial */
	uint32_t lap; /* of its id; part of the key of its progress */
};

/* A logical replication slot. Names are unique within the cluster. */
struct cl_replication_slot {
	uint32_t database;
	struct str name;
	uint64_t cluster; /* cl_cluster_tag of the cluster with its history */
	struct str plugin;
	bool temporary;
	cl_stamp position; /* the consumer has confirmed all commits up to it */
	struct str lost;   /* why it was invalidated; empty: it is valid */
	/* From CL_FEATURE_JOURNAL on, and set in this order. */
	bool journaled;  /* writers that know this record their changes */
	bool unfinished; /* its creator is still waiting for the others */
	uint32_t fence;  /* leaders refuse writers that do not know this id */
	cl_stamp journal_from; /* the journal has every commit above it */
	/* It was created at CL_FEATURE_SLOT_OMITS_VALUES or later, with the
	 * journal. Read it through cl_slot_omits_values. */
	bool omits_values;
	/* Until journal_from is set: as `fence`, but only for the commits that
	 * row versions do not describe. From CL_FEATURE_NET_SLOT_FENCES on. */
	uint32_t net_fence;
};

#endif
