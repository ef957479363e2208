/* The feature level from which a cluster may use each feature.
 *
 * Code tests the level of the feature that it needs, never a bare number, so
 * that a search for the name finds every branch that depends on it. The levels
 * up to 9 have one name each, in catalog.h. */
#ifndef CLUSTER_FEATURE_H
#define CLUSTER_FEATURE_H

/* Nodes compare their system clocks, and give gateways the expiry time. */
#define CL_FEATURE_TIME_SYNC 10u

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
/* A leader that lacks old row versions reads them from a follower. */
#define CL_FEATURE_FOLLOWER_HISTORY 10u
/* Nodes tell the planner how much of a table their scan cache can serve. */
#define CL_FEATURE_SCAN_PRICES 10u
/* Nodes evaluate calls that read the session's time zone. */
#define CL_FEATURE_ZONED_CALLS 10u
/* Backups, the archive and slots continue without unreachable tables. */
#define CL_FEATURE_PARTIAL_BACKUPS 10u
/* Nodes store the archive's hold. */
#define CL_FEATURE_STORED_HOLDS 10u
/* The types box, polygon and circle, the operators of points, and the hash
 * functions of numbers. */
#define CL_FEATURE_GEOMETRY 10u
/* brin indexes have entries, and so have gist and spgist indexes on shapes,
 * networks, tsvector and text. */
#define CL_FEATURE_ALL_INDEX_CLASSES 10u

#endif
