/* Catalog changes.  Each is decided against the newest catalog, proposed as one
 * entry in its turn (cl_ddl_in_turn), decided anew when another change came
 * first, and done only once this worker's own catalog shows it.  All wait, in
 * the session's fiber, within the statement's deadline; errors live in `a`. */
#ifndef GATEWAY_SCHEMA_DDL_H
#define GATEWAY_SCHEMA_DDL_H

#include "gateway/sequence/sequence_options.h"
#include "gateway/worker/stmt.h"
#include "sql/sql.h"

/* A table's id is followed by those of what belongs to it: row type, array
 * type, and primary key (its index and its constraint). */
#define GW_TABLE_IDS 4u

/* A sequence made with a table, for one of its columns: serial or identity. Its
 * name, when empty, is made of theirs; the column draws from it by default. */
struct gw_column_sequence {
	uint32_t column; /* position */
	struct cl_sequence def;
};

/* INCLUDE and WITH of a key. */
struct gw_key_clauses {
	const struct str *include;
	uint32_t n_include;
	struct str options; /* cluster/options.h */
};

/* UNIQUE (columns), a constraint with an index of its name. */
struct gw_unique_def {
	struct str name; /* empty: made of table's and columns' */
	const struct str *columns;
	uint32_t n_columns;
	bool nulls_not_distinct;
	bool primary; /* ALTER TABLE: it is to be the primary key */
	bool deferrable, initially_deferred;
	struct gw_key_clauses clauses;
};

/* FOREIGN KEY (columns) REFERENCES parent (refs). */
struct gw_foreign_def {
	struct str name; /* empty: made of table's and columns' */
	const struct str *columns;
	uint32_t n_columns;
	uint32_t parent;        /* 0: the table that is made */
	const struct str *refs; /* none: its primary key */
	uint32_t n_refs;
	bool full;
	enum cl_action on_delete, on_update;
	const struct str *set; /* that ON DELETE SET is about; none: all */
	uint32_t n_set;
	bool not_valid;
	bool deferrable, initially_deferred;
	bool by_index;   /* it must not get cl_foreign.by_columns */
	bool unenforced; /* only with not_valid */
	bool period;
	struct str comment;
};

/* The placement options. `nodes` excludes `replication` and `zones`. */
struct gw_placing {
	uint32_t replication;    /* so many; 0: as the cluster says */
	const struct str *nodes; /* there: aliases or member ids */
	uint32_t n_nodes;
	bool unmirrored;               /* witnesses leave it out */
	struct str zones, leader_zone; /* as in struct cl_placement */
	/* GW_PLACE_ bits: the options that ALTER TABLE ... RESET names, and
	 * those that were taken over from another table or from a dump. */
	unsigned reset, inherited;
};

#define GW_PLACE_REPLICATION 1u
#define GW_PLACE_NODES       2u
#define GW_PLACE_ZONES       4u
#define GW_PLACE_LEADER_ZONE 8u

/* What a LIKE clause copies from a table, view or composite type. */
struct gw_like {
	const struct sql_like *clause;
	uint32_t id;
	const struct cl_column *columns;
	uint32_t n_columns;
	const struct cl_check *checks;
	uint32_t n_checks;
	const struct sql_constraint *keys; /* PRIMARY KEY and UNIQUE */
	uint32_t n_keys;
	const struct cl_index **indexes; /* the others */
	uint32_t n_indexes;
};

enum gw_sharding { GW_SHARDING_DEFAULT, GW_SHARDING_HASH, GW_SHARDING_RANGE };

struct gw_table_def {
	uint32_t schema;
	uint32_t owner; /* role */
	struct str name;
	bool open;
	bool if_not_exists;
	/* Ids are 1, 2, ... by position. Without a primary key (n_pkey 0) the
	 * two hidden columns are added in front. */
	const struct cl_column *columns;
	uint32_t n_columns;
	const uint32_t *pkey; /* column ids, in key order */
	uint32_t n_pkey;
	const struct gw_column_sequence *sequences;
	uint32_t n_sequences;
	const struct gw_unique_def *uniques;
	uint32_t n_uniques;
	const struct gw_foreign_def *foreigns;
	uint32_t n_foreigns;
	const struct cl_check *checks; /* by name */
	uint32_t n_checks;
	const struct gw_like *likes; /* for their indexes */
	uint32_t n_likes;
	const uint32_t *uses; /* sequences that defaults draw from */
	uint32_t n_uses;
	struct str pkey_name; /* empty: NAME_pkey */
	struct gw_key_clauses pkey_clauses;
	uint32_t n_distribute; /* leading key columns; 0 = all */
	enum gw_sharding sharding;
	struct gw_placing place;
	enum cl_on_commit on_commit;
	struct str options; /* storage parameters */
	bool unlogged;
	struct cl_series series;
	const struct cl_stored_sql *query; /* of a materialized view */
	bool unpopulated;
	struct cl_partitioning partitioning; /* only its key */
	const uint32_t *parents;             /* INHERITS: OIDs */
	uint32_t n_parents;
	uint32_t *id; /* receives the new table's id; may be NULL */
};
/* 42P07 when the name is taken (*created false with if_not_exists), 3F000 when
 * the schema is gone, 42704 for an unknown node, 22023 for one that is named
 * twice. */
struct err *gw_ddl_create_table(struct gw_stmt *s, struct arena *a,
    const struct gw_table_def *def, bool *created);

/* Carries out the ON COMMIT actions of the session's temporary tables.  0A000
 * when a table that keeps its rows refers to one that does not. */
struct err *gw_ddl_on_commit(struct gw_stmt *s, struct arena *a);

enum gw_flag { GW_KEEP, GW_SET, GW_CLEAR };

struct gw_cluster_change {
	/* The default, to which all tables without a choice of their own move
	 * online; 0: it stays. */
	uint32_t replication;
	enum gw_flag joins; /* nodes join by themselves */
	enum gw_flag maintenance;
	uint32_t postgres; /* the version that clients see; 0: it stays */
	bool sets_repair_after;
	uint32_t repair_after_s;
	uint32_t local_index_nodes; /* plus 1; 0: it stays */
	enum gw_sharding sharding;  /* of new tables; the default: it stays */
};
struct err *gw_ddl_cluster(
    struct gw_stmt *s, struct arena *a, const struct gw_cluster_change *change);

/* Members, by alias or id; 42704 when there is none. */
/* Its copies move to the others; it is gone once it has none. 2BP01 when a
 * table is pinned to it, 55006 when it leaves already, 55000 for the last one.
 */
struct err *gw_ddl_remove_node(
    struct gw_stmt *s, struct arena *a, struct str ref);
/* It, or who has that address, is not removed after all. *was false: it was to
 * stay, or is not there. */
struct err *gw_ddl_keep_node(
    struct gw_stmt *s, struct arena *a, struct str ref, bool *was);
/* Nothing moves for it. 42710 when another has the name. */
struct err *gw_ddl_rename_node(
    struct gw_stmt *s, struct arena *a, struct str ref, struct str alias);

/* Drops objects of one kind, all or none. One that is gone by now is an error,
 * or left out with if_exists. What others depend on (depend.h) is 2BP01; with
 * cascade those go too. A database goes with all that is in it, a table with
 * its indexes and the sequences it owns. */
struct gw_drop {
	enum cl_kind kind;
	const struct sql_env *env; /* to qualify names in messages; or NULL */
	const uint32_t *ids;
	const struct str *names; /* for messages, one per id */
	uint32_t n;
	bool if_exists;
	bool cascade;
	bool constraints;    /* indexes: those of constraints, too; else they
			      * are 2BP01 */
	struct err **notice; /* what went by cascade; may be NULL */
	/* Gets the indexes to rebuild (stale_index.h). NULL drops those too. */
	struct gw_stale *stale;
};
struct err *gw_ddl_drop(
    struct gw_stmt *s, struct arena *a, const struct gw_drop *drop);

/* TRUNCATE: which tables, as `env` finds them in a catalog, and with what. */
struct gw_truncate {
	const struct sql_names *tables;
	const bool *only; /* for each of them; may be NULL */
	const struct sql_env *env;
	bool cascade;     /* with those that refer to them */
	bool restart;     /* and with the sequences that their columns own */
	bool told;        /* the client knows what goes by cascade */
	bool refresh;     /* of a materialized view, which ... */
	bool unpopulated; /* ... is left in this state */
};
/* Each once. */
struct gw_truncated {
	const struct cl_table **tables; /* of the catalog */
	uint32_t n;
};
/* What goes; a notice for each by cascade. 42P01, 42809, 42501, and 0A000 when
 * a table is left that refers to one. */
struct err *gw_truncate_list(struct gw_stmt *s, struct arena *a,
    const struct cl_catalog *c, const struct gw_truncate *t,
    struct gw_truncated *out);
/* All tables at once, in a time that does not depend on their rows. 55006 while
 * an index of one is being built; 40003: it is done, but has to be done again
 * for others to notice. */
struct err *gw_ddl_truncate(
    struct gw_stmt *s, struct arena *a, const struct gw_truncate *t);

/* The id in `q` is not looked at. 42P07 when the name is taken (*created false
 * with if_not_exists), 3F000 when the schema is gone. */
struct gw_sequence_def {
	const struct cl_sequence *q;
	bool if_not_exists;
};
struct err *gw_ddl_create_sequence(struct gw_stmt *s, struct arena *a,
    const struct gw_sequence_def *def, bool *created);
struct gw_sequence_change {
	uint32_t id;
	const struct gw_seq_options *options; /* NULL: they stay */
	uint32_t table, column;               /* of OWNED BY */
	struct str rename;                    /* empty: keep the name */
	const bool *unlogged;                 /* NULL: it stays */
};
/* 42P01 when it is gone, 42P07 for the new name, 22023 when the options do not
 * fit. */
struct err *gw_ddl_alter_sequence(struct gw_stmt *s, struct arena *a,
    const struct gw_sequence_change *change);

/* schema, table, columns, inputs and predicate of `index` are looked at. */
struct gw_index_def {
	const struct cl_index *index;
	struct str name; /* empty: to be chosen, ... */
	const struct str
	    *parts; /* ... of these, one per key or included column */
	bool if_not_exists;
};
/* Ends once every member has filled it in. 42P07 when the name is taken
 * (*created false with if_not_exists), 42P01 when the table is gone; what a row
 * without a key fails with. After any failure the index is gone, or else the
 * error says that it is not. */
struct err *gw_ddl_create_index(struct gw_stmt *s, struct arena *a,
    const struct gw_index_def *def, bool *created);
/* 42P01 when it is gone, 42P07 for the new name. A constraint's takes its name
 * along. */
struct err *gw_ddl_rename_index(
    struct gw_stmt *s, struct arena *a, uint32_t id, struct str name);

/* ALTER TABLE: sub-commands (ddl_alter.h), of which all happen or none, also
 * when it is cancelled. Where that cannot be had, the error says what may stay.
 */
struct gw_alter_op;
struct gw_alteration {
	const struct gw_alter_op *op;
	void *arg;
};
struct err *gw_ddl_alter_table(struct gw_stmt *s, struct arena *a,
    uint32_t table, const struct gw_alteration *list, uint32_t n);

/* Open tables: the columns of a statement that is about to write. A column seen
 * with another type becomes a mixed one. Nothing happens for what the catalog
 * already has. 54011 above the limit. */
struct err *gw_ddl_register(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n);
/* The same for what a block writes and nobody is to see yet: takes ids for
 * columns that the table never had, and hides them. gw_ddl_register shows them.
 */
struct err *gw_ddl_reserve(struct gw_stmt *s, struct arena *a,
    const struct sql_new_column *columns, uint32_t n);
/* The snapshot as it would be with them registered, of the same version; the
 * caller's reference. Tables that are gone are left out. */
struct cl_catalog *gw_ddl_with_columns(const struct cl_catalog *c,
    const struct sql_new_column *columns, uint32_t n);

/* With schema public. The id in `db` is ignored. 42P04. */
struct err *gw_ddl_create_database(
    struct gw_stmt *s, struct arena *a, const struct cl_database *db);
/* 42P06 (*created false with if_not_exists), 42939 for pg_*. */
struct gw_schema_def {
	uint32_t database;
	uint32_t owner; /* role */
	struct str name;
	bool if_not_exists;
};
struct err *gw_ddl_create_schema(struct gw_stmt *s, struct arena *a,
    const struct gw_schema_def *def, bool *created);

/* For rows of no table: hands out the slots of the cluster's own placement,
 * unless a table has done so. It is no definition to the statement's block. */
struct err *gw_ddl_default_slots(const struct gw_stmt *s, struct arena *a);

#endif
