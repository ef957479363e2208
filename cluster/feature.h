/* The feature level from which a cluster may use each feature.
 *
 * Code tests the level of the feature that it needs, never a bare number, so
 * that a search for the name finds every branch that depends on it. */
#ifndef CLUSTER_FEATURE_H
#define CLUSTER_FEATURE_H

/* The levels of the earlier releases, for tests and for lists of what a release
 * can decode. This release has CL_FEATURE_LEVEL (msg.h). */
#define CL_LEVEL_2  2u
#define CL_LEVEL_8  8u
#define CL_LEVEL_9  9u
#define CL_LEVEL_10 10u
#define CL_LEVEL_11 11u

/* The level of the first release with a feature. Messages name only these. */
#define CL_RELEASED_LEVEL(feature)                                             \
	((feature) > CL_LEVEL_2 && (feature) < CL_LEVEL_8 ? CL_LEVEL_8         \
							  : (feature))

/* ---- the level 2 release ---- */

#define CL_FEATURE_MOVES          2u
#define CL_FEATURE_GLOBAL_INDEXES 2u
#define CL_FEATURE_WITNESSES      2u

/* ---- the level 8 release ---- */

/* No release has a level from 3 to 7, but a user can set one. Such a cluster
 * has stored data of the features up to its number, and during an upgrade its
 * older processes use exactly those. So these numbers must stay, and only this
 * table knows them. */

#define CL_FEATURE_VIEWS             3u
#define CL_FEATURE_EXTENSIONS        3u
#define CL_FEATURE_TRANSACTIONAL_DDL 3u
#define CL_FEATURE_OBJECT_LOCKS      3u
#define CL_FEATURE_PUSHDOWN          3u
#define CL_FEATURE_RELAY             3u
/* User-defined types, and the built-ins that level 2 lacks (level.h). */
#define CL_FEATURE_TYPES 3u
/* Tagged fields of catalog objects, such as collations and schema owners. */
#define CL_FEATURE_OPTIONAL_FIELDS 3u
/* DO and temporary functions. */
#define CL_FEATURE_TEMP_ROUTINES        3u
#define CL_FEATURE_PRIVILEGES           4u
#define CL_FEATURE_STATEMENTS_EXTENSION 4u
#define CL_FEATURE_RANGED_PLACEMENTS    5u
#define CL_FEATURE_LEADER_EVALUATION    5u
#define CL_FEATURE_LARGE_TRANSACTIONS   5u
#define CL_FEATURE_COMPRESSION          5u
/* Requests that read and lock rows together, or watch them. */
#define CL_FEATURE_LOCKING_READS 5u
/* Log records that level 2 cannot read, so the level cannot be lowered. */
#define CL_FEATURE_COMPACT_LOG      5u
#define CL_FEATURE_SNAPSHOTS        6u
#define CL_FEATURE_LARGE_VALUES     7u
#define CL_FEATURE_TEXT_SEARCH      7u
#define CL_FEATURE_INVERTED_INDEXES 7u
#define CL_FEATURE_ROUTINES         8u
#define CL_FEATURE_TRIGGERS         8u
#define CL_FEATURE_POLICIES         8u
#define CL_FEATURE_DOMAIN_RANGES    8u

/* ---- the level 9 release ---- */

#define CL_FEATURE_COMPUTED_INDEXES       9u
#define CL_FEATURE_COUNTERS               9u
#define CL_FEATURE_DAMAGE_REPAIR          9u
#define CL_FEATURE_DROP_FENCES            9u
#define CL_FEATURE_EVENT_TRIGGERS         9u
#define CL_FEATURE_GIST_INDEXES           9u
#define CL_FEATURE_INDEX_LIBRARIES        9u
#define CL_FEATURE_INHERITANCE            9u
#define CL_FEATURE_KEY_FORWARDING         9u
#define CL_FEATURE_KEY_LEASES             9u
#define CL_FEATURE_LARGE_DDL              9u
#define CL_FEATURE_LARGE_OBJECTS          9u
#define CL_FEATURE_LOCK_RECOVERY          9u
#define CL_FEATURE_LOGICAL_REPLICATION    9u
#define CL_FEATURE_ONLINE_DDL             9u
#define CL_FEATURE_ONLINE_RESTORE         9u
#define CL_FEATURE_ORDERED_NOTIFY         9u
#define CL_FEATURE_PARALLEL_COMMIT        9u
#define CL_FEATURE_PARENT_KEY_LOCKS       9u
#define CL_FEATURE_PARTITIONED_REFERENCES 9u
#define CL_FEATURE_READ_SET_CONDITIONS    9u
#define CL_FEATURE_SAVED_CATALOGS         9u
#define CL_FEATURE_SELF_REPAIR            9u
#define CL_FEATURE_STATISTICS             9u
#define CL_FEATURE_SYSTEM_COLUMNS         9u
#define CL_FEATURE_TEMPLATES              9u
#define CL_FEATURE_ZONES                  9u
/* Scheduled and encrypted backups, S3, and archive format 2. */
#define CL_FEATURE_BACKUP_SERVICES 9u
/* Range tombstones, packed history, and the newer forms of counts and keys. */
#define CL_FEATURE_BULK_RECORDS 9u
/* Replies show a gateway that its catalog is outdated. */
#define CL_FEATURE_CATALOG_FRESHNESS 9u
/* User-defined operators, casts, collations and text search objects. */
#define CL_FEATURE_DEFINED_OBJECTS 9u
/* Further fields of older objects, such as UNLOGGED of a sequence. */
#define CL_FEATURE_OBJECT_DETAILS 9u
/* Hints, skips, suspicion, and the newer filters and programs of scans. */
#define CL_FEATURE_SCAN_OPTIONS 9u
/* Shards merge, and a placement is spread only when it grows. */
#define CL_FEATURE_SHARD_MERGES 9u
/* A node asks the others for history holds that it may have missed. */
#define CL_FEATURE_SHARED_HOLDS 9u
/* The row types of system views, and the domains of information_schema. */
#define CL_FEATURE_SYSTEM_TYPES 9u

/* ---- 0.4.0 ---- */

/* Nodes compare their system clocks, and give gateways the expiry time. */
#define CL_FEATURE_TIME_SYNC 10u

/* Stored SQL in the grammar of PostgreSQL 17, and the functions of SQL/JSON. */
#define CL_FEATURE_GRAMMAR_17 10u
/* MAINTAIN, the options of memberships, and the version that clients see. */
#define CL_FEATURE_POSTGRES_17 10u
/* Nodes report their sickness, and forward requests around a broken link. */
#define CL_FEATURE_SICKNESS 10u
/* Nodes store and announce generations, which expose copies of directories. */
#define CL_FEATURE_GENERATIONS 10u
/* Leaders report their lock horizon, and reads and commits name the locks that
 * their statements imply. */
#define CL_FEATURE_IMPLIED_LOCKS 10u
/* ALTER SEQUENCE asks the gateways for the sequence's users. */
#define CL_FEATURE_SEQUENCE_USERS 10u
/* Nodes select the rows whose dense_rank() is within a bound. */
#define CL_FEATURE_DENSE_RANK 10u
/* Nodes know the function behind TABLESAMPLE SYSTEM. */
#define CL_FEATURE_BLOCK_SAMPLES 10u
/* Nodes predict the keys along a chain of rows. */
#define CL_FEATURE_LINKS 10u
/* A leader that lacks old row versions reads them from a follower. */
#define CL_FEATURE_FOLLOWER_HISTORY 10u
/* Nodes tell the planner how much of a table their scan cache can serve. */
#define CL_FEATURE_SCAN_PRICES 10u
/* Nodes evaluate calls that read the session's time zone. */
#define CL_FEATURE_ZONED_CALLS 10u
/* Backups, the archive and slots continue without unreachable tables. */
#define CL_FEATURE_PARTIAL_BACKUPS 10u
/* Manifests list pieces, and archives pack their segments. */
#define CL_FEATURE_BACKUP_PIECES 10u
/* Snapshots ask only the nodes that they read, heartbeats carry read bounds,
 * and followers serve AS OF. */
#define CL_FEATURE_LOCAL_SNAPSHOTS 10u
/* Nodes carry out long work in pages, and gateways list it. */
#define CL_FEATURE_TASKS 10u
/* Nodes repartition rows among each other for joins, groups and sorts. */
#define CL_FEATURE_EXCHANGE 10u
/* Nodes store the archive's hold. */
#define CL_FEATURE_STORED_HOLDS 10u
/* The types box, polygon and circle, the operators of points, and the hash
 * functions of numbers. */
#define CL_FEATURE_GEOMETRY 10u
/* brin indexes have entries, and so have gist and spgist indexes on shapes,
 * networks, tsvector and text. */
#define CL_FEATURE_ALL_INDEX_CLASSES 10u
/* The extension vector, and the entries and scans of its indexes. */
#define CL_FEATURE_VECTORS 10u
/* Tables are cut by ranges of their keys, which pass between groups. */
#define CL_FEATURE_ORDERED_SHARDS 10u
/* Commits ride in other log entries, and share RESOLVE_ALL. */
#define CL_FEATURE_RIDERS 10u
/* The local indexes of a table on many nodes get entry tables. */
#define CL_FEATURE_ENTRY_TABLES 10u
/* The functions of PostgreSQL 16 to 18, and jsonpath's additions. */
#define CL_FEATURE_NEWER_FUNCTIONS 10u
/* The text of a number may have underscores, or another base. */
#define CL_FEATURE_NUMBER_FORMS 10u
/* The intervals infinity and -infinity. */
#define CL_FEATURE_INFINITE_INTERVALS 10u
/* INDEX_CHECK, and the extensions amcheck, pgstattuple and tablefunc. */
#define CL_FEATURE_INSPECTION 10u
/* Catalog changes write the event log. */
#define CL_FEATURE_EVENT_LOG 10u
/* ALTER SYSTEM, and nodes report their options. */
#define CL_FEATURE_STORED_SETTINGS 10u
/* Readers push large transactions, whose parts stay in the Raft log. */
#define CL_FEATURE_PUSHING 10u
/* Gateways report the progress of their COPY statements. */
#define CL_FEATURE_COPY_PROGRESS 10u
/* Databases have locales, and nodes and indexes order text by collations. */
#define CL_FEATURE_LOCALES 10u
/* Subscriptions with origin = none. */
#define CL_FEATURE_ORIGIN_FILTER 10u
/* A resynchronization keeps the rows that the replica has already. */
#define CL_FEATURE_COMPARED_RESYNC 10u
/* Nodes create a cluster by consent, and replace lost members themselves. */
#define CL_FEATURE_BOOTSTRAP 10u
/* Nodes count rows for EXPLAIN ANALYZE, learn how long a lock request has
 * waited, and store the time of VACUUM. */
#define CL_FEATURE_MONITORING 10u
/* Transactions record their changes for replication slots. */
#define CL_FEATURE_JOURNAL 10u
/* Deadlock detection distinguishes the transactions of a session. */
#define CL_FEATURE_TRANSACTION_WAITS 10u

/* ---- 0.5.0 ---- */

/* The relay stores the serial of a notification that a listener may lack. */
#define CL_FEATURE_STORED_SERIAL 11u
/* Every DROP of a table commits only after its shards refuse writes. */
#define CL_FEATURE_FENCE_BEFORE_DROP 11u
/* A partitioned table may have exclusion constraints. */
#define CL_FEATURE_PARTITIONED_EXCLUSION 11u
/* A domain's base.name may hold the name of its NOT NULL constraint. */
#define CL_FEATURE_NAMED_NOT_NULL 11u
/* Subscriptions store run_as_owner. */
#define CL_FEATURE_RUN_AS_OWNER 11u
/* A slot stores whether its consumer expects omitted values. */
#define CL_FEATURE_SLOT_OMITS_VALUES 11u
/* The catalog records what a raise of the level has yet to convert or verify.
 */
#define CL_FEATURE_CONVERSION 11u
/* A node stores where it ran, and which members saw it there. */
#define CL_FEATURE_WHEREABOUTS 11u
/* ALTER SYSTEM stores the former values of retentions. */
#define CL_FEATURE_RETENTION_GRACE 11u
/* The functions of extensions have privileges. */
#define CL_FEATURE_EXTENSION_ACLS 11u
/* cl_foreign.by_columns. */
#define CL_FEATURE_LOOSE_FOREIGN_KEYS 11u
/* A slot of net changes takes a fence. Earlier releases take any fence for that
 * of a journal. */
#define CL_FEATURE_NET_SLOT_FENCES 11u
/* New search indexes get the second revision of some analyzers. */
#define CL_FEATURE_ANALYZER_REVISIONS 11u
/* In new Turkic databases, citext and text search know the dotless i. */
#define CL_FEATURE_TURKIC_CASE 11u
/* In new databases, en_US and similar locales have the C library's order. */
#define CL_FEATURE_LIBC_ORDER 11u
/* An index whose order came from another ICU gets an entry table. */
#define CL_FEATURE_OUTDATED_LOOKUPS 11u
/* New domains, routines and definitions follow PostgreSQL's rules for type
 * modifiers and collations, and record the version that they were written for
 * (doc/internals/level-raise.md). */
#define CL_FEATURE_EXACT_TYPES 11u
/* Replicas compare the values of their rows, and store that they are corrupt.
 */
#define CL_FEATURE_VALUE_CHECK 11u
/* Proposed rows, log entries and stored rows carry checksums. */
#define CL_FEATURE_ROW_CHECKSUMS 11u
/* A node whose log was torn compares it with others before it votes. */
#define CL_FEATURE_TORN_LOGS 11u
/* A node may store new index entries in its change buffer. */
#define CL_FEATURE_CHANGE_BUFFER 11u
/* The history of a row has milestones and deltas. */
#define CL_FEATURE_HISTORY_CHAINS 11u
/* A node may omit the local index entries that its entry rows imply. */
#define CL_FEATURE_FOLDED_INDEXES 11u
/* The ids of dropped objects are reused. */
#define CL_FEATURE_ID_REUSE 11u
/* The catalog lists the tasks that another gateway can continue. */
#define CL_FEATURE_STORED_TASKS 11u
/* A new node learns the earlier steps of the cluster time from a peer. */
#define CL_FEATURE_INHERITED_STEPS 11u

/* Stored SQL records the fields and the reg* constants that it uses. */
#define CL_FEATURE_BOUND_DEFINITIONS 11u
/* An index key records COLLATE "default", and a cast that changes no value. */
#define CL_FEATURE_WRITTEN_KEYS 11u
/* A scan's filter can tolerate exceeded limits (expr/lenient.h). */
#define CL_FEATURE_LENIENT_LIMITS 11u
/* A scan says whether it runs on several nodes at once. */
#define CL_FEATURE_FAN_OUT 11u
/* An ACL may have more than 4,096 entries, and a role more than 10,000 direct
 * memberships. */
#define CL_FEATURE_MANY_GRANTS 11u
/* An extension may come from files, and have catalog objects as members. */
#define CL_FEATURE_SQL_EXTENSIONS 11u
/* Nodes and gateways answer SECRETS_GET. */
#define CL_FEATURE_SECRETS 11u
/* The catalog has the secret for the SCRAM salts of unknown roles. */
#define CL_FEATURE_MOCK_SECRET 11u
/* Nodes answer CL_PAGE_CACHE. */
#define CL_FEATURE_CACHE_PAGE 11u
/* Gateways report the users of relations, and schema changes wait for them. */
#define CL_FEATURE_TABLE_USERS 11u
/* Followers compute costly index entries before the append. */
#define CL_FEATURE_PRECOMPUTE 11u
/* Nodes compile the rules of a collation before it is defined. */
#define CL_FEATURE_COMPILE_RULES 11u
/* Freeze and Adopt entries list their key ranges. */
#define CL_FEATURE_LOGGED_RANGES 11u
/* Row locks follow their rows to other nodes, and COMMIT verifies them. */
#define CL_FEATURE_LOCK_TRANSFER 11u
/* Gateways report parallel commits to leaders, and may send their Prepares. */
#define CL_FEATURE_KNOWN_COMMITS 11u
/* A Raft group without a quorum can be replaced by a new epoch. */
#define CL_FEATURE_LOST_GROUPS 11u
/* Backups omit only the unreachable groups of a table. */
#define CL_FEATURE_OMITTED_GROUPS 11u
/* Leaders tell the archiver which tables have changed. */
#define CL_FEATURE_CHANGED_TABLES 11u
/* Nodes store the cluster's main figures for each minute of a day. */
#define CL_FEATURE_METRICS_HISTORY 11u
/* Nodes answer CL_PAGE_BATCH. */
#define CL_FEATURE_PAGE_BATCHES 11u
/* The catalog records large steps and leads of the cluster time. */
#define CL_FEATURE_CLOCK_HISTORY 11u
/* Leaders report whether a key has kept its row, and a primary key can change
 * without a forwarding record. */
#define CL_FEATURE_OCCUPANTS 11u
/* LOCK_ALL may carry CL_LOCK_IF_ABSENT, and a commit an attached draw. */
#define CL_FEATURE_PREDICTED_KEYS 11u
/* A commit in several groups may carry CL_COND_WATCHED. */
#define CL_FEATURE_WATCHED_PARTS 11u
/* Nodes probe each other, and report their delay and their overload. */
#define CL_FEATURE_PROGRESS 11u

/* ---- 0.6.0 ---- */

/* A raise records the compatibility level that each database had. */
#define CL_FEATURE_KEPT_COMPATIBILITY 12u
/* A condition may mark expressions that are NULL where they fail. */
#define CL_FEATURE_NULL_ON_ERROR 12u
/* cl_partitioning.detach_pending. */
#define CL_FEATURE_PENDING_DETACH 12u
/* A drop asks the gateways whether temporary tables store its types. */
#define CL_FEATURE_TEMP_TYPE_USERS 12u
/* A database lists the built-ins' names that its own objects keep. */
#define CL_FEATURE_OVERRIDABLE_NAMES 12u
/* cl_column.layouts: row types gain and lose fields without a rewrite. */
#define CL_FEATURE_STORED_LAYOUTS 12u
/* cl_check.unfenced. */
#define CL_FEATURE_UNFENCED_CHECKS 12u
/* cl_index.covering, and the projections in the entries of such an index. */
#define CL_FEATURE_COVERING_INDEXES 12u
/* A batch of notifications lists the channels of its sender's open commits. */
#define CL_FEATURE_ANNOUNCED_CHANNELS 12u
/* The relay knows relay_send.omits. */
#define CL_FEATURE_OWN_LETTERS 12u
/* Row locks outlast a failed precondition, and a transaction ends only when the
 * nodes have released them. */
#define CL_FEATURE_ORDERED_UNLOCK 12u
/* Gateways report which locked rows are written, and nodes serve CL_LOCK_AWAIT.
 */
#define CL_FEATURE_ROW_HOLDERS 12u
/* Nodes list their waits by kind, and a table lock request can step back. */
#define CL_FEATURE_WAIT_GRAPH 12u
/* Workers know GW_MAY_REACH and users_get.since, and every rewrite sets its
 * generation. Nodes know lock.if_alone and lock.snapshot, and load the entries
 * of locked rows. A commit leaves the version of a row that it has only locked.
 */
#define CL_FEATURE_LOCK_RULES 12u
/* The foreign key partners of a changed table get passive holds, and an
 * announcement can wait for more or less than the writes. */
#define CL_FEATURE_KEY_HOLDS 12u
/* The row locks of a locking clause have CL_LOCK_ONLY, and notes of writes have
 * an intent. Workers know GW_TO_WRITE_LOCKED and users_get.searches. */
#define CL_FEATURE_LOCKING_CLAUSES 12u
/* CL_COND_PRESENT may have CL_PRESENT_UNLOCKED. */
#define CL_FEATURE_KEPT_PARENTS 12u
/* Nodes answer a table lock request with CL_LOCKS_IN_FLIGHT. */
#define CL_FEATURE_WRITES_IN_FLIGHT 12u
/* A node's change buffer may hold removals of index entries, and runs. */
#define CL_FEATURE_BUFFERED_REMOVALS 12u
/* Only superusers have stored the defaults of the audit log. */
#define CL_FEATURE_AUDIT 12u
/* Gateways have the functions that bundled scripts call, and nodes keep the
 * term of an extension (gateway/txn/term.h). */
#define CL_FEATURE_BUNDLED_EXTENSIONS 12u
/* Indexes and generated columns may have calls of ex_is_nearly_immutable. */
#define CL_FEATURE_NEARLY_IMMUTABLE 12u
/* CL_RULE. */
#define CL_FEATURE_RULES 12u
/* Sessions may see version 18, and objects may have its properties. */
#define CL_FEATURE_POSTGRES_18 12u
/* The types, functions and indexes of the extension postgis. */
#define CL_FEATURE_POSTGIS 12u
/* A node stores sorted runs of rows and index entries in packs. */
#define CL_FEATURE_PACKS 12u
/* Bulk requests and their log entries have write blocks. */
#define CL_FEATURE_WRITE_BLOCKS 12u
/* cl_table.load_key. */
#define CL_FEATURE_LOAD_KEYS 12u
/* Index builds and rewrites derive each entry once, in key order. */
#define CL_FEATURE_SORTED_BUILDS 12u
/* Statements other than COPY load directly. */
#define CL_FEATURE_DIRECT_QUERIES 12u
/* struct cl_site, and the owners of an archive. */
#define CL_FEATURE_STANDBY 12u
/* Nodes know lock_all.asks_free. */
#define CL_FEATURE_FREE_PERIODS 12u

#endif
