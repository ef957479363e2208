/* The versions of ICU and libstemmer that an index's entries depend on
 * (cl_index.term_libraries). With other versions, the same row may have another
 * key, so lookups would miss it and a unique index would admit a duplicate. */
#ifndef EXPR_INDEX_LIBRARIES_H
#define EXPR_INDEX_LIBRARIES_H

#include "cluster/ddl.h"

enum ex_library { EX_LIBRARY_ICU = 1, EX_LIBRARY_STEMMER = 2 };

/* This process's versions of a set of libraries, as an index records them. */
struct str ex_library_versions(struct arena *a, unsigned libraries);
/* Those that the expressions and predicate of a btree or hash index use. */
struct str ex_index_libraries(struct arena *a, const struct cl_index *x);
/* Records them in a btree or hash index. */
void ex_index_set_libraries(struct arena *a, struct cl_index *x);
/* Returns 55000 if the index records other versions than this process has. */
struct err *ex_index_check_libraries(struct arena *a, const struct cl_index *x);
/* The same for the entries of a unique or global index, which do not depend on
 * the order of a deterministic collation. */
struct err *ex_index_check_entries(struct arena *a, const struct cl_index *x);
/* Whether only the order of the index came from another ICU. Its local entries
 * are then of no use, but its entry rows are, because they hold plain values.
 */
bool ex_index_order_is_outdated(const struct cl_index *x);

#endif
