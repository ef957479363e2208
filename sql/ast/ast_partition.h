/* The clauses of declarative partitioning. */
#ifndef SQL_AST_AST_PARTITION_H
#define SQL_AST_AST_PARTITION_H

#include "sql/ast/ast.h"

/* PARTITION BY strategy (elements). */
struct sql_partition_by {
	const char *strategy;
	struct sql_index_elem *elements;
	uint32_t n;
};

/* FOR VALUES ... or DEFAULT. MINVALUE and MAXVALUE are column references. */
struct sql_for_values {
	char strategy; /* 'l', 'r' or 'h'; 0: DEFAULT */
	int position;
	struct sql_exprs in, from, to;
	int32_t modulus, remainder;
};

/* The other table of PARTITION OF, ATTACH PARTITION or DETACH PARTITION. */
struct sql_partition_of {
	struct sql_name table;
	struct sql_for_values values; /* not of DETACH or of an index */
	bool concurrently, finalize;
};

#endif
