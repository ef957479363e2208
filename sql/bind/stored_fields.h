/* Composite types and row types as stored SQL sees them: with the fields, and
 * under the names, that they had when it was stored. Fields are only appended
 * or dropped, so those that a text still sees are the first of the type. */
#ifndef SQL_BIND_STORED_FIELDS_H
#define SQL_BIND_STORED_FIELDS_H

#include "sql/bind/bind_int.h"

/* The note that lists the columns or fields of `o`; NULL if there is none. */
const struct cl_reference *sql_noted_fields(
    const struct cl_reference *notes, uint32_t n, const struct cl_object *o);
/* The fields of a record that the text can name or expand. NULL if e is no
 * record, or one of unknown fields. */
const struct ex_shape *sql_seen_shape(struct sql_bind *b, const struct expr *e);
/* Whether these are the names under which the text sees the type's fields. */
bool sql_sees_names(
    struct sql_bind *b, uint32_t type, const struct ex_shape *s);
/* The present name of the field that the text calls `written`. */
const char *sql_field_name_now(
    struct sql_bind *b, uint32_t type, const char *written);
/* The definition of the field at a position; NULL for an anonymous record. */
const struct cl_column *sql_field_column(
    const struct cl_catalog *c, uint32_t type, uint32_t position);

/* For a list of values by position, as in ROW() or a literal. Sets *n to the
 * number of fields that the text lists, and returns which of them have been
 * dropped since. Returns NULL, and leaves *n, if it lists the present ones. `s`
 * may be NULL. */
const bool *sql_written_fields(
    struct arena *a, struct sql_stored_names *s, uint32_t type, uint32_t *n);
/* The alias of a relation, without the names of columns that were dropped. */
struct sql_alias sql_remaining_alias(
    struct sql_bind *b, const struct sql_rel *r, struct sql_alias written);

#endif
