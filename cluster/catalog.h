/* The catalog: what gateways and nodes must agree on, as versioned objects.
 *
 * The catalog group stores it as ordinary rows of two system tables, in slot 0
 * of placement CL_PLACEMENT_CATALOG, changed by ordinary proposals:
 *
 *   CL_TABLE_OBJECTS  key (kind, id)            -> the object's encoding
 *   CL_TABLE_NAMES    key (kind, parent, name)  -> id
 *
 * so a DDL is one entry of puts, deletes and conditions, and of two concurrent
 * ones on a name or an object one wins (DESIGN 7).  The catalog's version is
 * the index of the entry that last changed it.  The object {CL_COUNTER, 0}
 * holds the next id (object_ids.h) and is written, with a stamp condition, by
 * every DDL that takes ids.
 *
 * A struct cl_catalog is an immutable, reference-counted snapshot.
 * Each process has every object in memory, so tables and columns have their
 * fields in an order that leaves no padding. */
#ifndef CLUSTER_CATALOG_H
#define CLUSTER_CATALOG_H

#include "base/buf.h"
#include "base/err.h"
#include "cluster/catalog_extension.h"
#include "cluster/catalog_ids.h"
#include "cluster/catalog_placement.h"
#include "cluster/catalog_replication.h"
#include "cluster/catalog_shards.h"
#include "cluster/catalog_site.h"
#include "cluster/catalog_text_search.h"
#include "cluster/feature.h"
#include "cluster/locale.h"
#include "cluster/stamp.h"
#include "cluster/token.h"

/* Fixed ids; PostgreSQL's own where it has one. Objects made later count from
 * CL_ID_FIRST. marks.h reserves further table ids. */
#define CL_TABLE_OBJECTS     1u
#define CL_TABLE_NAMES       2u
#define CL_TABLE_OUTCOMES    3u /* of transactions: gateway/txn_status.c */
#define CL_DB_TEMPLATE1      1u
#define CL_DB_TEMPLATE0      4u
#define CL_DB_POSTGRES       5u
#define CL_ROLE_POSTGRES     10u
#define CL_SCHEMA_PUBLIC     2200u /* of the first database */
#define CL_ID_FIRST          16384u
#define CL_PLACEMENT_CATALOG 0u
#define CL_PLACEMENT_DEFAULT 1u
/* At a witness: of tables that it does not mirror. */
#define CL_PLACEMENT_NOWHERE UINT32_MAX

/* Ids from here on belong to the temporary objects of one session. These exist
 * only in that session's snapshots, and no node hears of them. */
#define CL_ID_TEMP     0x07000000u
#define CL_ID_TEMP_END 0x08000000u
#define CL_SCHEMA_TEMP CL_ID_TEMP /* pg_temp */
/* Of temporary tables; no placement has this id. */
#define CL_PLACEMENT_SESSION (UINT32_MAX - 1)

static inline bool
cl_id_is_temp(uint32_t id)
{
	return id >= CL_ID_TEMP;
}

enum cl_kind { /* numbers are on disk */
	CL_COUNTER = 1,
	CL_CLUSTER = 2, /* id 0 */
	CL_MEMBER = 3,
	CL_PLACEMENT = 4,
	CL_ROLE = 5,
	CL_DATABASE = 6,
	CL_SCHEMA = 7,
	CL_TABLE = 8,
	CL_INDEX = 9,
	CL_SEQUENCE = 10,
	CL_FOREIGN = 11,
	CL_VIEW = 12,
	CL_TYPE = 13,
	CL_PENDING = 14, /* a transaction's uncommitted schema changes */
	CL_HOLD = 15,    /* a transaction's claim on an object or a name */
	CL_EXTENSION = 16,
	CL_ROUTINE = 17, /* a function, procedure or aggregate */
	CL_TRIGGER = 18,
	CL_POLICY = 19, /* of row-level security */
	CL_STATISTICS = 20,
	CL_OPERATOR = 21,
	CL_CAST = 22,
	CL_EVENT_TRIGGER = 23,
	CL_COLLATION = 24,
	CL_TS_CONFIG = 25, /* a text search configuration */
	CL_TS_DICTIONARY = 26,
	CL_PUBLICATION = 27,
	CL_PUBLICATION_TABLE = 28,
	CL_PUBLICATION_SCHEMA = 29,
	CL_SUBSCRIPTION = 30,
	CL_REPLICATION_SLOT = 31,
	CL_SHARDS = 32, /* of an ordered table */
	CL_ENTRY_TABLE = 33,
	CL_TASK = 34, /* cluster/stored_task.h */
	CL_RULE = 35, /* on INSERT, UPDATE or DELETE */
	CL_KIND_MAX = 35
};

struct cl_counter {
	uint32_t next_id; /* of lap 0, and the next fence */
	uint32_t next_member;
	uint32_t next_placement;
	int64_t last_event;     /* cluster/event_log.h; 0: there was none */
	uint64_t notified;      /* a completed serial (storage/relay.c), or 0 */
	uint32_t lap, lap_next; /* a later lap, and its lowest unassigned id */
};

struct cl_cluster {
	uint8_t id[16];
	uint32_t slots;
	uint32_t replication;
	uint32_t level;      /* feature level */
	bool closed;         /* nodes join only when they are invited */
	uint32_t min_groups; /* of a ranged placement; 0: one */
	/* A node that has been down this long is declared dead. 0: never. */
	uint32_t repair_after_s;
	/* The version that clients see by default: see postgres_version.h. */
	bool shows_17, shows_18;
	bool maintenance; /* no node is declared dead */
	bool ordered;     /* new tables are ordered unless they need hashing */
	uint32_t local_index_nodes; /* plus 1; 0: the default (entry_table.h) */
	struct str settings; /* ALTER SYSTEM; a list (cluster/options.h) */
	/* The earlier level whose objects are not all converted yet, or 0
	 * (doc/internals/level-raise.md). */
	uint32_t converting_from;
	int64_t last_loss; /* the timestamp of a declared loss (loss.h), or 0 */
	struct str clock_steps; /* see storage/placement/clock_history.h */
	int64_t lead_until_us;
	struct cl_id_reuse reuse;
	/* The secret for the SCRAM salts of roles that do not exist, from
	 * CL_FEATURE_MOCK_SECRET on. Like real salts, it outlasts the cluster
	 * key. It starts as that key's `salt_secret`, so no salt changes. */
	struct str mock_secret;
	struct cl_site site;
};

#define CL_ALIAS_MAX     63u
#define CL_WITNESSES_MAX 4u /* of a cluster */

struct cl_member {
	uint32_t id;
	uint32_t incarnation;
	struct str alias;
	struct str addr; /* what gateways and nodes connect to */
	struct str zone;
	uint32_t level;
	/* It is being removed: it gets no copies any more, and the object goes
	 * once it has none. */
	bool leaves;
	/* It mirrors the cluster: it has a copy of everything that is in no
	 * slot map, and no majority counts it. */
	bool witness;
	/* It has been down for repair_after_s, so other nodes take its replicas
	 * where they can (storage/placement/self_repair.h). */
	bool dead;
	/* It keeps its replicas, but cannot take those of dead nodes. */
	bool no_room;
};

/* Whether it may have voting replicas from now on. */
static inline bool
cl_member_stays(const struct cl_member *m)
{
	return !m->leaves && !m->witness;
}

/* The `options` and `settings` below are lists of "name=value" entries, each
 * followed by a zero byte (cluster/options.h). */

/* The numbers are on disk. */
enum cl_inherit { CL_INHERIT_AS_MEMBER, CL_INHERIT_ALWAYS, CL_INHERIT_NEVER };

/* A role's direct membership in another role. */
struct cl_membership {
	/* order_u32 compares the first field. */
	uint32_t role;
	uint32_t grantor; /* may have been dropped */
	bool admin;       /* WITH ADMIN OPTION */
	bool no_set;      /* WITH SET FALSE */
	enum cl_inherit inherit;
};

#define CL_MEMBERSHIPS_MAX 32768u /* direct ones of one role */

struct cl_role {
	uint32_t id;
	struct str name;
	bool superuser, login, createdb, createrole;
	struct str verifier; /* SCRAM-SHA-256$... ; empty: no password */
	struct str settings; /* ALTER ROLE ... SET */
	bool noinherit;
	/* Both are stored inverted for CL_ROLE_POSTGRES, which starts with
	 * them.
	 */
	bool replication, bypassrls;
	uint32_t connection_limit; /* CONNECTION LIMIT plus 1; 0: none */
	bool expires;              /* it has a VALID UNTIL */
	int64_t valid_until;       /* a timestamptz value */
	uint32_t n_member_of;
	const struct cl_membership *member_of; /* by role, then grantor */
	struct str default_acl; /* ALTER DEFAULT PRIVILEGES; cluster/acl.h */
	struct str kept_names;  /* of levels 10 and 11, for their routines */
};

struct cl_database {
	uint32_t id;
	uint32_t owner;
	struct str name;
	struct str settings;       /* ALTER DATABASE ... SET */
	uint32_t connection_limit; /* CONNECTION LIMIT plus 1; 0: none */
	bool no_connections;       /* ALLOW_CONNECTIONS false */
	bool is_template;
	struct str acl; /* cluster/acl.h; empty: the default privileges */
	struct cl_locale locale;
	uint32_t kept_level; /* upgrade/catalog/kept_level.h; 0: none */
};

struct cl_schema {
	uint32_t id;
	uint32_t database;
	struct str name;
	uint32_t owner; /* 0: the owner of the database */
	bool unbound;   /* its definitions await conversion (definition.h) */
	struct str acl; /* cluster/acl.h; empty: the default privileges */
};

/* An object of kind CL_PENDING or CL_HOLD. Only gateways interpret the body. */
struct cl_record {
	uint32_t id;
	struct str body;
};

/* A column of a relation as it was when stored SQL first referred to it. */
struct cl_seen_column {
	uint32_t id;
	struct str name;
};

/* A name in stored SQL, and what it meant when the SQL was stored. It keeps
 * that meaning whatever the reader's search path is. */
struct cl_reference {
	enum cl_kind kind;          /* of a relation, CL_TYPE or CL_ROUTINE */
	uint32_t id;                /* CL_TYPE: the type's OID */
	uint32_t schema;            /* where the name was found */
	struct str qualifier, name; /* as written; the first may be empty */
	uint32_t n_columns;
	const struct cl_seen_column *columns;
};

/* A CL_TYPE reference without a schema is to a label of that enum: `name` is
 * the label as written and `qualifier` its rank, which a rename preserves. */
static inline bool
cl_reference_is_label(const struct cl_reference *r)
{
	return r->kind == CL_TYPE && !r->schema;
}

/* SQL text in the catalog, with all that its meaning depends on. */
struct cl_stored_sql {
	struct str text;
	uint32_t n_references;
	const struct cl_reference *references;
	/* The settings by which its literals are read (struct ex_env). */
	struct str timezone;
	uint32_t date_order, interval_style;
	int64_t now_us;
};

/* A CHECK constraint of a table or domain. */
struct cl_check {
	struct str name;
	struct cl_stored_sql condition;
	bool validated; /* also holds for rows that are older than it */
	struct str comment;
	uint32_t number; /* in its OID; unique within its owner */
	bool inherited;  /* only its inheritance parents declare it */
	bool no_inherit;
	bool unfenced; /* of a domain: older writers may still commit */
	/* It stands for a NOT NULL that CL_COL_NOT_NULL cannot express
	 * (gateway/schema/not_null.h). */
	bool not_null;
	bool unenforced; /* NOT ENFORCED; it is then not validated either */
};

#define CL_COL_NOT_NULL (1u << 0)
#define CL_COL_HIDDEN   (1u << 1) /* the key of a table without one */
#define CL_COL_DROPPED  (1u << 2)
#define CL_COL_SEEN     (1u << 3) /* open table: registered by a write */
#define CL_COL_MIXED    (1u << 4) /* open table: seen with several types */
#define CL_COL_ALWAYS   (1u << 5) /* GENERATED ALWAYS AS IDENTITY */
#define CL_COL_IDENTITY (1u << 6) /* GENERATED BY DEFAULT AS IDENTITY */
/* Named by distribute_by of a table that has no primary key yet. */
#define CL_COL_DISTRIBUTES (1u << 7)
#define CL_COL_FLAGS       255u /* all of them */

struct cl_column {
	/* order_u32 compares the first field. */
	uint32_t id; /* from 1, never reused in the table */
	struct str name;
	uint32_t type; /* PostgreSQL type OID; text for CL_COL_MIXED */
	int32_t typmod;
	uint32_t flags;
	/* The OID of the domain, or array of a domain, that it was declared
	 * with; `type` and `typmod` are then those of the base type. Or 0. */
	uint32_t domain;
	struct str default_sql;   /* empty: none */
	uint32_t collation;       /* expr/text/collation.h; 0: the default */
	uint32_t n_default_types; /* types and labels that the default names */
	const struct cl_reference *default_types;
	/* The value of the column in rows that predate it: an enum cl_tag byte,
	 * then the value as rows store it. Empty: NULL. */
	struct str missing;
	struct str layouts; /* of its stored records (expr/record/stored.h) */
	/* GENERATED ALWAYS AS (...), in the form of a CHECK condition; NULL for
	 * an ordinary column. */
	const struct cl_stored_sql *generated;
	struct str comment, options;
	struct str not_null; /* a list of details (gateway/schema/not_null.h) */
	struct str acl;      /* cluster/acl.h; empty: no column privileges */
	uint32_t statistics; /* SET STATISTICS plus 1; 0: the default */
	uint8_t storage;     /* 'p', 'e', 'm' or 'x'; 0: that of the type */
	uint8_t compression; /* 'p' or 'l'; 0: the default */
	bool inherited;      /* only its inheritance parents declare it */
	/* For type name: collation 0 means the default, and not "C". */
	bool default_collation;
	/* Rows store NULL, and readers compute `generated`. */
	bool is_virtual;
};

static inline bool
cl_column_is_visible(const struct cl_column *c)
{
	return !(c->flags & (CL_COL_HIDDEN | CL_COL_DROPPED));
}

#define CL_COLUMNS_MAX     1600
#define CL_KEY_COLUMNS_MAX 32

/* What COMMIT does to a temporary table. */
enum cl_on_commit { CL_PRESERVE_ROWS, CL_DELETE_ROWS, CL_DROP_TABLE };

/* The options of a time-series table. Its primary key is the series key and
 * then the time, and it is distributed by the series key. */
struct cl_series {
	int64_t window_us;    /* of its chunks; 0: it is no time-series table */
	int64_t retention_us; /* 0: samples are kept for ever */
	int64_t late_us; /* OOO: how long compaction waits for late samples */
};

/* Declarative partitioning. A partitioned table has no rows of its own. */
struct cl_partitioning {
	uint32_t strategy; /* 'l', 'r' or 'h'; 0: it is not partitioned */
	/* The major version of ICU by which the rows were assigned to
	 * partitions, if the key has a collation; 0: not recorded. */
	uint32_t icu_version;
	const struct cl_stored_sql *key;
	uint32_t parent; /* the OID of the table that it is a partition of */
	/* DETACH CONCURRENTLY has hidden it from new snapshots of the parent,
	 * and has not ended yet. */
	bool detach_pending;
	const struct cl_stored_sql *bound;
};

/* What a table's rows store, or rely on, of the results of expressions. The
 * bits are on disk. */
#define CL_RESULT_INDEXES    (1u << 0) /* computed ones */
#define CL_RESULT_CHECKS     (1u << 1) /* also those of domains */
#define CL_RESULT_GENERATED  (1u << 2)
#define CL_RESULT_PARTITIONS (1u << 3) /* of a partitioned table */
#define CL_RESULTS           15u

struct cl_table {
	uint32_t id;
	uint32_t database; /* of its schema, for convenience */
	uint32_t schema;
	uint32_t owner;
	struct str name;
	bool open;
	bool ordered;    /* cut by ranges of its key, not by hash (shards.h) */
	bool unmirrored; /* no witness has its rows */
	bool was_inherited; /* it has, or once had, an inheritance child */
	uint32_t version;   /* schema version: raised by ALTER, not by
			     * registering columns */
	uint32_t placement;
	uint32_t goes_to;     /* the placement it passes to; 0: it stays */
	struct str pkey_name; /* constraint name, "t_pkey" */
	uint32_t n_columns, n_pkey;
	const struct cl_column *columns; /* by id */
	const uint32_t *pkey;            /* column ids */
	uint32_t n_distribute;           /* leading pkey columns; 0 = all */
	uint32_t next_column;
	enum cl_on_commit on_commit;
	uint32_t oid; /* 0: its id (cluster/oid.h) */
	/* The id in the OID of its row type, where TRUNCATE had to preserve
	 * that; 0: the table's own id. */
	uint32_t row_type;
	uint32_t n_checks;
	const struct cl_check *checks; /* by name */
	/* Not stored. NULL: an object of the catalog; otherwise the unique
	 * index whose entries are its rows (cl_index.entries). */
	const struct cl_index *index;
	struct str pkey_comment, pkey_index_comment;
	/* Kept for the catalog views only. */
	struct str options, pkey_options; /* storage parameters */
	const uint32_t *pkey_include; /* PRIMARY KEY ... INCLUDE: column ids */
	uint32_t n_pkey_include;
	uint32_t replica_identity; /* 'n', 'f' or 'i'; 0: the default */
	uint32_t replica_index, cluster_index; /* OIDs; 0: none */
	struct str acl; /* cluster/acl.h; empty: the default privileges */
	struct cl_series series;
	struct cl_partitioning partitioning;
	/* The query of a materialized view; NULL for any other table. */
	const struct cl_stored_sql *query;
	bool unpopulated; /* WITH NO DATA */
	bool unlogged, row_security, force_row_security;
	uint32_t n_parents; /* INHERITS: their OIDs (cluster/hierarchy.h) */
	const uint32_t *parents;
	/* The id of the table whose rows a rewrite has carried over as they
	 * were; 0: its own id. Logical decoding does not send them again. */
	uint32_t generation;
	/* CL_RESULT_*: what a higher feature level may have changed, and what
	 * it is known to have changed. */
	uint32_t unverified, outdated;
	uint32_t losses; /* how often it has returned from a loss (loss.h) */
	/* The primary key's name before a raise of the level changed it. */
	struct str pkey_alias;
	/* Without a primary key: the id of the column whose values a load has
	 * made the keys of its rows; or 0. */
	uint32_t load_key;
	uint32_t origin; /* on a standby: see cl_origin_number */
};

/* Whether queries must not rely on these results. */
static inline bool
cl_table_distrusts(const struct cl_table *t, uint32_t results)
{
	return (t->unverified | t->outdated) & results;
}

/* Its definition.  Its value is a row of the default placement, keyed by the
 * sequence's id: changed by every draw, which the catalog is too dear for. */
struct cl_sequence {
	uint32_t id;
	uint32_t schema;
	uint32_t owner; /* role */
	struct str name;
	uint32_t type; /* int2, int4, int8 */
	int64_t increment, min, max, start, cache;
	int64_t first; /* what an absent row stands for: not drawn yet */
	bool cycle;
	bool unlogged; /* only recorded: every sequence is durable */
	bool identity; /* made for an identity column, and part of it */
	uint32_t table, column; /* OWNED BY; 0: nobody */
	uint32_t oid;           /* 0: its id (cluster/oid.h) */
	struct str acl; /* cluster/acl.h; empty: the default privileges */
};

#define CL_INDEX_COLUMNS_MAX 32

enum cl_index_state { /* numbers are on disk */
	/* Every member keeps it up to date and fills it in; nobody reads it. */
	CL_INDEX_BUILDING = 1,
	CL_INDEX_PUBLIC = 2,
	/* A row has no key in it (`failure` says why): it is to be dropped. */
	CL_INDEX_FAILED = 3
};

/* A key that only casts a column, as from its domain to the base type, has both
 * `column` and `expr_sql`. The cast matters once the column changes its type.
 */
struct cl_index_column {
	uint32_t column;     /* its id; 0: an expression */
	uint32_t type;       /* of the values */
	struct str expr_sql; /* expression: as text, ... */
	struct str expr;     /* ... and as ex_encode has it, over `inputs` */
	bool desc;
	bool nulls_first;
	/* Gateways evaluate it, and `expr` only reads their result
	 * (sql/define/computed.h). */
	bool computed;
	/* COLLATE "default" overrides another collation; `collation` is 0. */
	bool default_collation;
	uint32_t collation;  /* as written with COLLATE; 0: none */
	struct str opclass;  /* empty: the default of the type */
	struct str analyzer; /* of a search index */
	uint32_t boost;      /* of a search index, in thousandths */
	uint32_t statistics; /* SET STATISTICS plus 1; 0: the default */
	struct str excludes; /* the operator of an exclusion constraint */
	/* The ICU locale of a nondeterministic collation, or empty. Keys then
	 * hold the value's equality key (expr/text/equality.h), from which the
	 * value cannot be read back. */
	struct str locale;
	struct str opclass_options; /* cluster/options.h */
	/* The ICU locale of a deterministic collation, or empty. Keys then hold
	 * the value's order key (expr/text/order_key.h). The entries of a
	 * unique or global index still hold the value itself. */
	struct str order_locale;
};

/* Whether `collation` applies, instead of that of the column or expression. */
static inline bool
cl_index_column_collates(const struct cl_index_column *c)
{
	return c->collation || c->default_collation;
}

/* Whether the index holds a collation's key for the column's value. */
static inline bool
cl_index_column_is_keyed(const struct cl_index_column *c)
{
	return c->locale.len || c->order_locale.len;
}

/* A local secondary index: each member derives its own from the rows that it
 * has.  Key: index id, slot, the columns, the primary key (key.h). */
struct cl_index {
	uint32_t id;
	uint32_t schema; /* its table's: names of relations are one space */
	uint32_t table;
	struct str name;
	enum cl_index_state state;
	uint32_t version; /* of the table's schema: writers that know it know
			   * the index; 0: made with the table */
	uint32_t n_columns;
	const struct cl_index_column *columns;
	uint32_t n_inputs;      /* columns that expressions look at ... */
	const uint32_t *inputs; /* ... by position: their ids */
	struct str where_sql;   /* partial: as text, empty: all rows, ... */
	struct str where;       /* ... and as ex_encode has it, over `inputs` */
	struct str failure;
	bool unique;
	bool nulls_not_distinct; /* unique: NULLs are equal, too */
	bool constraint;         /* unique: a constraint's, of the same name */
	bool primary;            /* that constraint is the primary key */
	/* Not unique, and has entries that lie by value, as a unique one has:
	 * one value is asked for at one node. */
	bool global;
	/* Not stored. Unique: a table with a row for each value; global: with
	 * one for each row. See cl_index_entries; NULL when it failed, and in
	 * what is no part of a snapshot. */
	const struct cl_table *entries;
	uint32_t oid;       /* 0: its id (cluster/oid.h) */
	uint32_t n_include; /* INCLUDE: column ids */
	const uint32_t *include;
	struct str method;  /* USING; empty: btree */
	struct str options; /* storage parameters */
	bool deferrable, initially_deferred;
	struct str constraint_comment;
	/* A gateway writes the entries of existing rows, so the nodes do not
	 * backfill them. */
	bool entries_supplied;
	/* On a standby, while it is building: the leaders have its entries. */
	bool built_here;
	uint32_t n_references; /* types and labels that its SQL text names */
	const struct cl_reference *references;
	/* A row has an entry for each of its terms (expr/inverted/terms.h). A
	 * gin index without this is only recorded in the catalog. */
	bool inverted;
	/* The versions of the libraries that made the terms. */
	struct str term_libraries;
	uint32_t inherited_from; /* the OID of a partitioned index, or 0 */
	/* The OID of the index that REINDEX CONCURRENTLY is going to replace by
	 * this one, or 0. */
	uint32_t copy_of;
	bool exclusion;      /* it enforces an exclusion constraint */
	bool where_computed; /* as cl_index_column.computed */
	/* A gist, spgist or brin index has entries, which were built with the
	 * operator classes of CL_FEATURE_ALL_INDEX_CLASSES. */
	bool all_classes;
	bool ordered; /* it is the definition in a cl_entry_table */
	/* It has the primary key in the order of its collations, and is not
	 * shown to users. */
	bool sorts_pkey;
	/* Only the order of its keys depends on `term_libraries`. */
	bool portable_values;
	bool precedes_pkey; /* unique, and older than its table's primary key */
	bool covering;      /* its entries have the columns of INCLUDE */
	/* 'p' or 'u' if the exclusion constraint is a primary key or a unique
	 * constraint whose last column is WITHOUT OVERLAPS; otherwise 0. */
	uint8_t temporal;
};

enum cl_entries_state {          /* numbers are on disk */
	CL_ENTRIES_BUILDING = 1, /* writers maintain the rows */
	CL_ENTRIES_READY = 2,    /* readers also use them */
	CL_ENTRIES_RETIRING = 3, /* readers no longer do */
	CL_ENTRIES_FAILED = 4    /* there are no rows, and no further attempt */
};

/* The keys of a local index as an ordered table (entry_table.h). */
struct cl_entry_table {
	/* A copy of the index, which it outlives, with this object's id. Its
	 * `entries` are the table, or NULL if there are no rows. */
	struct cl_index def;
	uint32_t index;
	enum cl_entries_state state;
	uint32_t placement; /* in which the build began */
	uint32_t fence;     /* that its creation or retirement took */
	uint32_t birth;     /* the fence of its creation; 0: that is its id */
	cl_stamp since;     /* it is complete in snapshots from this one on */
};

enum cl_action { /* numbers are on disk */
	CL_NO_ACTION = 0,
	CL_RESTRICT = 1,
	CL_CASCADE = 2,
	CL_SET_NULL = 3,
	CL_SET_DEFAULT = 4
};

/* A foreign key: rows of a table, the child, refer to those of another one or
 * of the same, the parent, by a key that is unique there.  Names are unique
 * within the child. */
struct cl_foreign {
	uint32_t id;
	uint32_t table; /* the child */
	struct str name;
	uint32_t parent;
	uint32_t key; /* the unique index; 0: the primary key */
	uint32_t n_columns;
	const uint32_t *columns; /* the child's, and what they refer to */
	const uint32_t *refs;
	bool full; /* MATCH FULL */
	enum cl_action on_delete, on_update;
	uint32_t n_set; /* columns that ON DELETE SET is about; 0: all */
	const uint32_t *set;
	bool validated; /* rows from before it have been looked at */
	bool
	    by_columns; /* their collations count, if `key` has stricter ones */
	uint32_t index; /* made for it, and goes with it; 0: none */
	bool deferrable, initially_deferred;
	bool child_disabled, parent_disabled; /* DISABLE TRIGGER ALL */
	/* NOT ENFORCED. Both sides are then disabled, and it is not validated.
	 */
	bool unenforced;
	bool period;  /* its last column is a PERIOD */
	uint32_t oid; /* 0: its id (cluster/oid.h) */
	uint32_t
	    inherited_from; /* the OID of a partitioned table's key, or 0 */
};

struct cl_view {
	uint32_t id;
	uint32_t schema;
	uint32_t owner;
	struct str name;
	uint32_t n_columns;
	const struct cl_column *columns; /* ids are 1, 2, ... */
	struct cl_stored_sql definition; /* the CREATE VIEW statement */
	struct str options;
	struct str acl; /* cluster/acl.h; empty: the default privileges */
};

enum cl_type_form { /* numbers are on disk, and those of enum ex_type_kind */
	CL_ENUM = 1,
	CL_COMPOSITE = 2,
	CL_RANGE = 4,
	CL_DOMAIN = 6
};

/* A value of an enum is its rank: bytes that sort as the labels are ordered. */
struct cl_label {
	struct str name;
	struct str rank;
	uint32_t number; /* in its OID, if ADD VALUE added it; else 0 */
};

/* A type that a user defined. Names of types are a space of their own. */
struct cl_type {
	uint32_t id;
	uint32_t schema;
	uint32_t owner;
	struct str name;
	enum cl_type_form form;
	uint32_t n_labels; /* of an enum, by rank */
	const struct cl_label *labels;
	uint32_t n_fields; /* of a composite type */
	const struct cl_column *fields;
	/* A range's subtype; a domain's base type, NOT NULL and default. The
	 * name is empty, or the one that was given to NOT NULL. */
	struct cl_column base;
	struct str multirange; /* of a range: the name of its multirange */
	uint32_t subtype_diff; /* of a range: the OID of a function, or 0 */
	uint32_t n_checks;     /* of a domain, by name */
	const struct cl_check *checks;
	struct str acl; /* cluster/acl.h; empty: the default privileges */
	bool exact;     /* a domain with the rules of CL_FEATURE_EXACT_TYPES */
};

#define CL_ROUTINE_ARGS_MAX 100u
#define CL_TRIGGER_ARGS_MAX 10000u

/* The letters of these enums are on disk, and are those of pg_proc. */
enum cl_arg_mode {
	CL_ARG_IN = 'i',
	CL_ARG_OUT = 'o',
	CL_ARG_INOUT = 'b',
	CL_ARG_VARIADIC = 'v',
	CL_ARG_TABLE = 't'
};
enum cl_routine_form {
	CL_FUNCTION = 'f',
	CL_PROCEDURE = 'p',
	CL_AGGREGATE = 'a'
};
enum cl_volatility { CL_IMMUTABLE = 'i', CL_STABLE = 's', CL_VOLATILE = 'v' };
enum cl_language { CL_LANGUAGE_SQL = 's', CL_LANGUAGE_PLPGSQL = 'p' };

struct cl_routine_arg {
	struct str name; /* may be empty */
	uint32_t type;   /* as declared, so it may be a domain or polymorphic */
	enum cl_arg_mode mode;
	const struct cl_stored_sql *default_value; /* or NULL */
};

static inline bool
cl_arg_is_input(const struct cl_routine_arg *arg)
{
	return arg->mode != CL_ARG_OUT && arg->mode != CL_ARG_TABLE;
}

static inline bool
cl_arg_is_output(const struct cl_routine_arg *arg)
{
	return arg->mode != CL_ARG_IN && arg->mode != CL_ARG_VARIADIC;
}

struct cl_routine {
	uint32_t id; /* also its OID */
	uint32_t schema;
	uint32_t owner;
	struct str name;
	/* Not stored. Its name and input types, which are unique within the
	 * schema; cl_routine_sign sets it. */
	struct str signature;
	enum cl_routine_form form;
	enum cl_language language;
	enum cl_volatility volatility;
	uint32_t n_args;
	const struct cl_routine_arg *args;
	uint32_t returns; /* as declared; record for several outputs */
	/* Only a standard body (RETURN or BEGIN ATOMIC) has references. */
	struct cl_stored_sql body;
	bool standard_body;
	bool returns_set, strict, security_definer, leakproof;
	struct str settings; /* SET clauses */
	struct str acl;      /* cluster/acl.h; empty: the default privileges */
	/* Kept for the catalog views only. */
	uint32_t parallel;     /* 's' or 'r'; 0: unsafe */
	struct str cost, rows; /* empty: the default */
	struct str options;    /* the definition of an aggregate */
};

/* Whether the inputs of r are the first `least` to `most` of these types. */
static inline bool
cl_routine_takes(const struct cl_routine *r, const uint32_t *types,
    uint32_t least, uint32_t most)
{
	uint32_t n = 0;

	for (uint32_t i = 0; i < r->n_args; i++)
		if (cl_arg_is_input(&r->args[i]) &&
		    (n == most || r->args[i].type != types[n++]))
			return false;
	return n >= least;
}

void cl_routine_sign(struct arena *a, struct cl_routine *r);

/* The bits of a trigger's type are on disk, and are those of pg_trigger. A
 * trigger that is neither BEFORE nor INSTEAD OF fires AFTER. */
#define CL_TRIGGER_ROW      (1u << 0)
#define CL_TRIGGER_BEFORE   (1u << 1)
#define CL_TRIGGER_INSERT   (1u << 2)
#define CL_TRIGGER_DELETE   (1u << 3)
#define CL_TRIGGER_UPDATE   (1u << 4)
#define CL_TRIGGER_TRUNCATE (1u << 5)
#define CL_TRIGGER_INSTEAD  (1u << 6)
#define CL_TRIGGER_TYPES    127u

/* Names are unique within the table or view. */
struct cl_trigger {
	uint32_t id;
	uint32_t relation; /* its OID, which a rewrite preserves */
	struct str name;
	uint32_t routine; /* below CL_ID_FIRST: a built-in function */
	uint32_t type;
	uint32_t n_args;
	const struct str *args;
	uint32_t enabled;   /* 'D', 'R' or 'A'; 0: on the origin */
	uint32_t n_columns; /* UPDATE OF: column ids */
	const uint32_t *columns;
	const struct cl_stored_sql *when; /* or NULL */
	struct str old_table, new_table;  /* REFERENCING; may be empty */
	bool constraint, deferrable, initially_deferred;
	uint32_t referenced;     /* FROM: an OID, or 0 */
	uint32_t inherited_from; /* a partitioned table's trigger, or 0 */
	struct str constraint_comment;
	uint32_t extension; /* that its built-in function belongs to, or 0 */
};

/* Names are unique within the table. */
struct cl_policy {
	uint32_t id;
	uint32_t table; /* its OID, which a rewrite preserves */
	struct str name;
	uint32_t command; /* 'r', 'a', 'w', 'd', or '*' for all */
	bool restrictive;
	uint32_t n_roles; /* none: PUBLIC */
	const uint32_t *roles;
	const struct cl_stored_sql *visible, *check; /* USING, WITH CHECK */
};

/* A rewrite rule. Names are unique within the table or view. */
struct cl_rule {
	uint32_t id;
	uint32_t relation; /* its OID, which a rewrite preserves */
	struct str name;
	uint32_t event;   /* CL_TRIGGER_INSERT, _UPDATE or _DELETE */
	uint32_t enabled; /* 'D', 'R' or 'A'; 0: on the origin */
	bool instead, conditional;
	struct cl_stored_sql definition; /* the CREATE RULE statement */
};

/* `replica` is the session's session_replication_role. */
static inline bool
cl_rule_is_enabled(const struct cl_rule *r, bool replica)
{
	return r->enabled == 'A' || r->enabled == (replica ? 'R' : 0);
}

/* The kinds of extended statistics; the bits are on disk. */
#define CL_STATISTICS_DISTINCT     1u
#define CL_STATISTICS_DEPENDENCIES 2u
#define CL_STATISTICS_COMMON       4u
#define CL_STATISTICS_KINDS        7u
#define CL_STATISTICS_KEYS_MAX     8u

/* What CREATE STATISTICS defines. Names are unique within the schema. */
struct cl_statistics {
	uint32_t id;
	uint32_t schema;
	uint32_t owner;
	struct str name;
	uint32_t table; /* its OID, which a rewrite preserves */
	uint32_t kinds;
	uint32_t target; /* SET STATISTICS plus 1; 0: the default */
	/* Its columns by id, and then its expressions, in the form of an index.
	 * Only the columns, inputs and references are set. */
	struct cl_index keys;
};

/* What CREATE COLLATION defines. */
struct cl_collation {
	uint32_t id; /* also its OID */
	uint32_t schema;
	uint32_t owner;
	struct str name;
	bool icu; /* the provider; otherwise libc */
	bool nondeterministic;
	bool builtin;       /* the provider; `ctype` is then its locale too */
	struct str locale;  /* for libc: LC_COLLATE */
	struct str ctype;   /* for libc only */
	struct str version; /* empty: none */
};

/* The catalog id in a collation's number; 0 for a built-in collation. */
static inline uint32_t
cl_collation_id(uint32_t number)
{
	return number >= CL_ID_FIRST && !(number >> 29)
		   ? number % CL_ID_TEMP_END
		   : 0;
}

/* The function of an operator or cast: a routine or a built-in function. */
struct cl_callee {
	uint32_t routine, built_in;
	uint32_t extension; /* that provides the built-in function, or 0 */
};

static inline uint32_t
cl_callee_oid(const struct cl_callee *f)
{
	return f->routine ? f->routine : f->built_in;
}

/* An operator without a function and result is a shell: another operator has
 * named it as its commutator or negator before it was defined. */
struct cl_operator {
	uint32_t id;
	uint32_t schema;
	uint32_t owner;
	struct str name;
	struct str signature; /* not stored; cl_operator_sign sets it */
	uint32_t
	    args[2]; /* as declared; the first is 0 for a prefix operator */
	uint32_t result;
	struct cl_callee function;
	/* Kept for the catalog views only. Each number is an OID, or 0. */
	uint32_t commutator, negator, restriction, join;
	bool hashes, merges;
};

struct cl_cast {
	uint32_t id;
	uint32_t database;
	struct str signature; /* not stored; cl_cast_sign sets it */
	uint32_t source, target;
	uint32_t context, method; /* the letters of pg_cast */
	struct cl_callee function;
};

void cl_operator_sign(struct arena *a, struct cl_operator *op);
void cl_cast_sign(struct arena *a, struct cl_cast *k);

enum cl_event { /* numbers are on disk */
	CL_COMMAND_START = 0,
	CL_COMMAND_END = 1,
	CL_SQL_DROP = 2,
	CL_TABLE_REWRITE = 3,
	CL_EVENTS
};
extern const char *const cl_event_names[CL_EVENTS];

#define CL_EVENT_TAGS_MAX 1000u

/* Names are unique within the database. */
struct cl_event_trigger {
	uint32_t id;
	uint32_t database;
	uint32_t owner;
	struct str name;
	enum cl_event event;
	uint32_t routine;
	uint32_t enabled; /* 'O', 'D', 'R' or 'A' */
	uint32_t n_tags;  /* none: it fires for every command */
	const struct str *tags;
};

/* The types that an object brings along, which have no object of their own. */
enum cl_derived_type {
	CL_ARRAY_TYPE, /* of a type or a row type */
	CL_ROW_TYPE,
	CL_MULTIRANGE_TYPE,
	CL_MULTIRANGE_ARRAY_TYPE,
	CL_DERIVED_TYPES
};

struct cl_object {
	enum cl_kind kind;
	uint32_t id;
	uint64_t version; /* catalog version that wrote it */
	cl_stamp stamp;   /* of its row: for conditions */
	bool deleted;
	bool unnamed; /* it has no name row, and no lookup by name finds it */
	uint32_t extension; /* that it is a member of, or 0 */
	union {
		struct cl_counter counter;
		struct cl_cluster cluster;
		struct cl_member member;
		struct cl_placement placement;
		struct cl_role role;
		struct cl_database database;
		struct cl_schema schema;
		struct cl_table table;
		struct cl_sequence sequence;
		struct cl_index index;
		struct cl_foreign foreign;
		struct cl_view view;
		struct cl_type type;
		struct cl_extension extension;
		struct cl_routine routine;
		struct cl_trigger trigger;
		struct cl_policy policy;
		struct cl_rule rule;
		struct cl_statistics statistics;
		struct cl_operator op;
		struct cl_cast cast;
		struct cl_event_trigger event_trigger;
		struct cl_collation collation;
		struct cl_ts_config ts_config;
		struct cl_ts_dictionary ts_dictionary;
		struct cl_publication publication;
		struct cl_publication_entry entry;
		struct cl_subscription subscription;
		struct cl_replication_slot slot;
		struct cl_record record;
		struct cl_shards shards;
		struct cl_entry_table entry_table;
	} u;
	struct str comment;              /* COMMENT ON; empty: none */
	const struct str *type_comments; /* by enum cl_derived_type, or NULL */
};

/* Encoding of the object alone (format byte first; golden vectors). Unknown
 * kinds and formats are refused with a clear message. */
void cl_object_encode(struct buf *b, const struct cl_object *o);
/* Fills o (version, stamp untouched); pieces live in `a`. */
struct err *cl_object_decode(struct arena *a, enum cl_kind kind, uint32_t id,
    struct str bytes, struct cl_object *o);
/* Row keys, complete with table id and slot 0. Tables, sequences and indexes
 * share the names of their schema, under the kind of tables. */
void cl_object_key(struct buf *b, enum cl_kind kind, uint32_t id);
void cl_name_key(
    struct buf *b, enum cl_kind kind, uint32_t parent, struct str name);
bool cl_object_key_read(struct str key, enum cl_kind *kind, uint32_t *id);
/* Row values: column 1 = the encoding, or the id for a name. */
void cl_object_row(struct buf *b, const struct cl_object *o);
void cl_name_row(struct buf *b, uint32_t id);
struct err *cl_object_row_read(
    struct arena *a, struct str key, struct str value, struct cl_object *o);

/* The feature level from which on builds read the object as it is now. */
uint32_t cl_object_level(const struct cl_object *o);

/* What a CATALOG message carries (msg.h): the body is the encoding, empty for a
 * deleted object; views into `a`, and into the change's body. */
struct cl_object_change;
void cl_change_of(struct arena *a, const struct cl_object *o,
    struct cl_object_change *change);
struct err *cl_change_object(struct arena *a,
    const struct cl_object_change *change, struct cl_object *o);
/* The name an object is found by, and its parent (0: cluster-wide). False for
 * kinds without names, for deleted or unnamed objects and for an empty name. */
bool cl_object_name(
    const struct cl_object *o, uint32_t *parent, struct str *name);
const char *cl_kind_name(enum cl_kind kind); /* "table"; NULL if unknown */
/* The kind under which names of a kind are kept: objects of kinds that share
 * one (tables, views, sequences, indexes) may not have the same name. */
enum cl_kind cl_name_kind(enum cl_kind kind);

/* ---- snapshots ---- */
struct cl_catalog;

/* An empty one, version 0. Snapshots are roots of their own memory. */
struct cl_catalog *cl_catalog_new(void);
struct cl_catalog *cl_catalog_ref(struct cl_catalog *c);
void cl_catalog_unref(struct cl_catalog *c);
void cl_catalog_unref_ev(void *arg); /* the same, for use as a callback */
/* Gives `a` a reference that the caller has: the snapshot lives as long. */
void cl_catalog_keep(struct cl_catalog *c, struct arena *a);
uint64_t cl_catalog_version(const struct cl_catalog *c);
/* Deletions up to this version may be forgotten: who has an older snapshot
 * needs a whole one instead of the changes.  A snapshot made from an
 * empty one knows of no deletion before itself. */
uint64_t cl_catalog_floor(const struct cl_catalog *c);
/* Objects held, remembered deleted ones included. */
size_t cl_catalog_count(const struct cl_catalog *c);
/* A new snapshot: `base` with these objects replaced (deleted ones removed).
 * Objects are copied; unchanged ones are shared. */
struct cl_catalog *cl_catalog_apply(const struct cl_catalog *base,
    uint64_t version, const struct cl_object *const *objects, size_t n);
/* Objects with version > since, of one kind, deleted ones included while they
 * are remembered. Returns one at a time; *at as for cl_each. */
const struct cl_object *cl_catalog_next_change(
    const struct cl_catalog *c, enum cl_kind kind, uint64_t since, size_t *at);
size_t cl_kind_count(const struct cl_catalog *c, enum cl_kind kind);

const struct cl_object *cl_find(
    const struct cl_catalog *c, enum cl_kind kind, uint32_t id);
/* May a member have this alias? One that is a number would be taken for an id,
 * one with a comma for a list. */
bool cl_member_named(struct str alias);
/* By name within a parent (0 for cluster-wide kinds: role, database, member
 * (alias); database for schema; schema for table). */
const struct cl_object *cl_find_name(const struct cl_catalog *c,
    enum cl_kind kind, uint32_t parent, struct str name);
/* The table, view, sequence or index with a name in a schema, or an id. */
const struct cl_object *cl_find_relation(
    const struct cl_catalog *c, uint32_t schema, struct str name);
const struct cl_object *cl_relation_by_id(
    const struct cl_catalog *c, uint32_t id);
/* The id in the OID of a table's row type. */
static inline uint32_t
cl_table_row_type(const struct cl_table *t)
{
	return t->row_type ? t->row_type : t->id;
}
/* The table or view whose row type has this id; NULL: none. */
const struct cl_object *cl_row_type_owner(
    const struct cl_catalog *c, uint32_t id);
/* All of a kind, by id; *at is the lowest id that may follow, from 0. Frequent
 * callers use catalog_link.h instead. */
const struct cl_object *cl_each(
    const struct cl_catalog *c, enum cl_kind kind, size_t *at);

const struct cl_cluster *cl_catalog_cluster(const struct cl_catalog *c);
/* Whether the cluster has at least that feature level (feature.h). False if `c`
 * is NULL or has no cluster yet. */
bool cl_has_level(const struct cl_catalog *c, uint32_t level);
/* Is it what a witness shows, which nobody can change? */
bool cl_catalog_is_mirror(const struct cl_catalog *c);
/* Also that of a unique index' entries, under the index' id; nothing else finds
 * one. */
const struct cl_table *cl_catalog_table(
    const struct cl_catalog *c, uint32_t id);
const struct cl_sequence *cl_catalog_sequence(
    const struct cl_catalog *c, uint32_t id);
const struct cl_index *cl_catalog_index(
    const struct cl_catalog *c, uint32_t id);
/* The indexes of a table in any state, by id; *at from 0. NULL: no more. */
const struct cl_index *cl_index_each(
    const struct cl_catalog *c, uint32_t table, size_t *at);
/* The foreign keys of a table, and those that refer to one, by id; *at from 0.
 * NULL: no more. */
const struct cl_foreign *cl_foreign_of(
    const struct cl_catalog *c, uint32_t table, size_t *at);
const struct cl_foreign *cl_foreign_to(
    const struct cl_catalog *c, uint32_t parent, size_t *at);
/* The triggers, policies, statistics objects and partitions of the relation
 * with this OID, by id; *at from 0. NULL: no more. */
const struct cl_trigger *cl_trigger_each(
    const struct cl_catalog *c, uint32_t oid, size_t *at);
const struct cl_rule *cl_rule_each(
    const struct cl_catalog *c, uint32_t oid, size_t *at);
const struct cl_policy *cl_policy_each(
    const struct cl_catalog *c, uint32_t oid, size_t *at);
const struct cl_statistics *cl_statistics_each(
    const struct cl_catalog *c, uint32_t oid, size_t *at);
const struct cl_table *cl_partition_each(
    const struct cl_catalog *c, uint32_t oid, size_t *at);
/* The routines of a schema that have this name; *at from 0. NULL: no more. */
const struct cl_routine *cl_routine_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at);
/* The operators of a schema that have this name; *at from 0. NULL: no more. */
const struct cl_operator *cl_operator_each(
    const struct cl_catalog *c, uint32_t schema, struct str name, size_t *at);
const struct cl_object *cl_find_cast(const struct cl_catalog *c,
    uint32_t database, uint32_t source, uint32_t target);
/* Does a foreign key refer to rows under this table id: to a table's primary
 * key, or to the entries of a unique index? */
bool cl_is_referred(const struct cl_catalog *c, uint32_t table);
const struct cl_placement *cl_catalog_placement(
    const struct cl_catalog *c, uint32_t id);
/* The placement that the table is moving to, or else the one that it has. */
const struct cl_placement *cl_table_destination(
    const struct cl_catalog *c, const struct cl_table *t);
/* Whether rows under this table id belong to something that exists, and to
 * which placement's groups. */
bool cl_catalog_rows_of(
    const struct cl_catalog *c, uint32_t id, uint32_t *placement);
/* The next table id above *id that rows may be under; false at the end. */
bool cl_catalog_rows_next(
    const struct cl_catalog *c, uint32_t *id, uint32_t *placement);
/* Of a table that is gone: can its statement be planned anew? With the table
 * that TRUNCATE has put in its place, or, if it was the entries of an index,
 * without that. */
bool cl_table_replaced(const struct cl_catalog *c, const struct cl_table *t);
const struct cl_column *cl_table_column(const struct cl_table *t,
    struct str name); /* NULL: none, dropped or hidden */
const struct cl_column *cl_table_column_id(
    const struct cl_table *t, uint32_t id);
/* Are its rows ordered by a primary key that somebody chose? */
bool cl_table_has_key(const struct cl_table *t);
/* The primary key: that, or a unique index that became it when the table had
 * rows already. False: there is none. */
struct cl_primary {
	struct str name;
	const struct cl_index *index; /* NULL: rows are ordered by it */
	uint32_t n;
	uint32_t columns[CL_KEY_COLUMNS_MAX];
};
bool cl_table_primary(const struct cl_catalog *c, const struct cl_table *t,
    struct cl_primary *out);
/* Is the column one of the primary key's? */
bool cl_table_in_key(const struct cl_table *t, uint32_t column);
/* How many columns of the key place a row; 0: that is by chance. */
uint32_t cl_table_placing(const struct cl_table *t);

static inline bool
cl_index_has_entries(const struct cl_index *x)
{
	return x->unique || x->global || x->exclusion;
}

/* The table of a unique index' entries: ordinary rows, that a value is there
 * once. (Of a global one the primary key of the row is the last column of the
 * key, too.)  Its id is the index', its columns are the index' in their order,
 * then the bytes of the primary key of the row that has the value.  The key is
 * the columns, ascending: first those that the index' table is distributed by,
 * if the index has them all, so that an entry lies with its row; otherwise the
 * whole value places it. Views into t and x, which must outlive it; NULL when
 * they do not belong together. */
const struct cl_table *cl_index_entries(
    struct arena *a, const struct cl_table *t, const struct cl_index *x);

#endif
