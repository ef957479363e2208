/* The rows of a snapshot may violate a constraint that was added after it. */
#ifndef SQL_REWRITE_OLD_SNAPSHOT_H
#define SQL_REWRITE_OLD_SNAPSHOT_H

/* A bit of sql_env.disabled, above those of enum sql_method. If it is set,
 * rewrites rely neither on unique indexes nor on NOT NULL. */
#define SQL_METHOD_CONSTRAINTS (1u << 31)

#endif
