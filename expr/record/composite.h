/* The composite types of built-in extensions. Their fields are fixed, so nodes
 * know them without the catalog. */
#ifndef EXPR_RECORD_COMPOSITE_H
#define EXPR_RECORD_COMPOSITE_H

#include "cluster/catalog.h"
#include "expr/record/record_int.h"
#include "expr/type_impl.h"

/* An area lists `type` like any other type. */
struct ex_composite {
	struct ex_type type;
	const struct cl_column *fields;
	uint32_t n_fields;
};

/* EX_COMPOSITE(EX_PAIR, "pair", fields), where each of the fields is like
 * EX_COMPOSITE_FIELD(1, "first", EX_INT4). */
#define EX_COMPOSITE(oid_, name_, fields_)                                     \
	{                                                                      \
		{.oid = oid_,                                                  \
		    .name = name_,                                             \
		    .sql_name = name_,                                         \
		    .category = 'C',                                           \
		    .array = (oid_) + 1,                                       \
		    EX_RECORD_COMMON},                                         \
		    fields_, sizeof fields_ / sizeof *fields_                  \
	}
#define EX_COMPOSITE_FIELD(number, name, type)                                 \
	{                                                                      \
		number, {name, sizeof name - 1}, type, .typmod = -1            \
	}

/* The OID of the type's row in pg_class follows those of its I/O functions. */
#define EX_COMPOSITE_RELATION 6u

/* NULL unless the OID is that of such a type. */
const struct ex_composite *ex_composite(uint32_t oid);

#endif
