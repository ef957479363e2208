/* Records: values of `record`, of composite types and of the row types of
 * tables.  A value is one byte string in u.s, which is also its row form.
 * Format 1 (golden vectors in expr/t/array_test.c):
 *
 *   format (1) depth (1) named (1) number of fields (varint)
 *   for each field: type (varint), if named its name (varint length, bytes),
 *   and its value as an item (../array/item.h)
 *
 * Only a value of type `record` carries names.  Those of a composite type are
 * in the catalog, where they can be renamed. */
#ifndef EXPR_RECORD_RECORD_H
#define EXPR_RECORD_RECORD_H

#include "expr/type.h"

#define EX_FIELDS_MAX 1664

/* Ids of the functions behind record syntax. The binder calls them directly. */
#define EX_FN_ROW             1400020u /* (field...) */
#define EX_FN_NAMED_ROW       1400021u /* the same, with names from the shape */
#define EX_FN_FIELD           1400022u /* (record, index from 0) */
#define EX_FN_SET_FIELD       1400023u /* (record, index from 0, value) */
#define EX_FN_ROW_IS_NULL     1400024u
#define EX_FN_ROW_IS_NOT_NULL 1400025u

/* A record being read. */
struct ex_record {
	uint32_t n; /* number of fields */
	bool named;
	struct str name; /* of the field read last, if named */
	struct cur fields;
};

/* Starts reading v, which is not NULL. Reading allocates nothing, and the
 * fields point into v's bytes. */
struct ex_record ex_record_open(struct val v);
/* Reads the next field; false after the last. */
bool ex_record_next(struct ex_record *r, struct val *out);
/* All fields of v. */
struct val *ex_record_values(struct arena *a, struct val v, uint32_t *n);
/* The names and types of v's fields, one for each of ex_record_values. Names
 * come from the value, from the composite type, or are f1, f2 and so on. */
struct ex_shape ex_record_shape(struct arena *a, struct val v);
/* Spreads v, which may be NULL, over one column for each field of `shape`.
 * 42804 if their number or types differ. */
struct err *ex_record_spread(struct arena *a, struct val v,
    const struct ex_shape *shape, struct val *columns);

/* Makes a record of `type` from n values. `names` may be NULL and is used only
 * if the type is EX_RECORD. */
struct err *ex_record_make(struct arena *a, uint32_t type,
    const struct ex_shape *names, const struct val *values, uint32_t n,
    struct val *out);

/* May replace the *n fields of a record of that type. */
typedef void ex_record_edit(const void *arg, struct arena *a, uint32_t type,
    struct val **fields, uint32_t *n);
/* Rebuilds v, and edits each value of a named row type in it, at any depth. */
struct err *ex_records_edit(
    struct arena *a, ex_record_edit *edit, const void *arg, struct val *v);

/* Compares two records as PostgreSQL's operators do: 42804 if the fields that
 * decide have different types, 42883 if they have no order. `equality` selects
 * the wording of that error. The `cmp` of the type never fails. */
struct err *ex_record_compare(
    struct arena *a, struct val x, struct val y, bool equality, int *out);
/* Compares how the fields are represented, so that 1.0 and 1.00 differ. */
struct err *ex_record_compare_images(
    struct arena *a, struct val x, struct val y, int *out);

extern const struct ex_type ex_type_def_record, ex_type_def_composite,
    ex_type_def_table_row;

#endif
