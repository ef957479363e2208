/* Keys of secondary indexes: the one place that knows what an index has of a
 * row.  Gateways compute a key to refuse a row that has none, nodes to keep the
 * index, and planners the bounds of its ranges.
 *
 * A key here is the columns of the index, then the bytes of the primary key;
 * cl_key_prefix (index id, slot) goes before them. In an open table a column
 * has the value as it was stored, with its tag, as in a primary key. */
#ifndef EXPR_INDEX_H
#define EXPR_INDEX_H

#include "cluster/catalog.h"
#include "expr/expr.h"

/* Of columns and primary key together: with what travels around it, a key stays
 * within CL_KEY_MAX. The sort keys of a language's order do not count, so the
 * same rows fit under every collation. With them the limit is CL_SCAN_KEY_MAX.
 */
#define EX_INDEX_KEY_MAX 8128u

/* An index made ready to compute keys; read-only, for any number of rows. */
struct ex_index;

/* Whether rows have keys in the index. Hash indexes and some brin indexes are
 * stored like a btree. The others are inverted, or only recorded in the
 * catalog. */
static inline bool
ex_index_is_stored(const struct cl_index *x)
{
	return !x->method.len || str_eq(x->method, STR("hash")) ||
	       (x->all_classes && !x->inverted);
}

/* Decodes its trees and finds its columns. Lives in `a`; table and index must
 * outlive it. XX001 when they do not belong together, or the trees are
 * malformed; 0A000 names a function that this build does not know. */
struct err *ex_index_open(struct arena *a, const struct cl_table *t,
    const struct cl_index *index, struct ex_index **out);

/* The key of a row given as values by position in table->columns, of the
 * columns' types (open tables: of any) and its primary key; appended to out.
 * *in false, and nothing appended: the index leaves the row out. Fails as an
 * expression or the predicate does, and with 54000 above EX_INDEX_KEY_MAX. */
struct err *ex_index_key(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk, struct buf *out, bool *in);
/* The same of a stored row. */
struct err *ex_index_row_key(struct arena *a, const struct ex_index *x,
    struct str pk, struct str row, struct buf *out, bool *in);
/* Fails for a new row as ex_index_key does, and also with the errors that a
 * gist index tolerates in a stored one (inverted/gist.h). */
struct err *ex_index_check_row(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk);

/* ---- for inverted indexes, whose rows have no key (inverted/inverted.h) ----
 */

const struct cl_index *ex_index_definition(const struct ex_index *x);
/* The ids of the table's columns that the index reads. */
const uint32_t *ex_index_inputs(const struct ex_index *x, uint32_t *n);
/* Reads their values from a stored row. */
struct err *ex_index_read(struct arena *a, const struct ex_index *x,
    struct str pk, struct str row, struct val **inputs);
/* True only if two such values, or two lists of them, are identical. */
bool ex_index_same_value(const struct val *v, const struct val *w);
bool ex_index_same_inputs(
    const struct ex_index *x, const struct val *one, const struct val *other);
/* The same for two rows as ex_index_key takes them. */
bool ex_index_same_rows(struct arena *a, const struct ex_index *x,
    const struct val *one, const struct val *other);
/* Computes the index's columns from them. *in false: it leaves the row out. */
struct err *ex_index_values(struct arena *a, const struct ex_index *x,
    const struct val *inputs, struct val *out, bool *in);

/* ---- unique and global indexes ---- */

/* Of a unique index: the row of its table of entries (index->entries, which is
 * there) that says that a value is taken. */
struct ex_entry {
	bool in;          /* false: the row has none, and any may be like it */
	struct str key;   /* the entry's primary key */
	struct val *vals; /* by position in the columns of that table */
};
/* Of a row as given to ex_index_key, which has been found to have a key. */
struct err *ex_index_entry(struct arena *a, const struct ex_index *x,
    const struct val *vals, struct str pk, struct ex_entry *out);
/* The same of a stored row. */
struct err *ex_index_row_entry(struct arena *a, const struct ex_index *x,
    struct str pk, struct str row, struct ex_entry *out);
/* "Key (a, lower(b))=(1, x)": what errors say of an entry's values. */
void ex_entry_text(struct buf *out, const struct ex_env *env,
    const struct cl_table *entries, const struct val *vals);

/* Appends the i-th column alone: bounds of a range are made of these. The value
 * has the column's type (open tables: any). Under a deterministic collation
 * this writes its order key, except for an entry table. */
void ex_index_put(struct buf *out, const struct cl_table *t,
    const struct cl_index *index, uint32_t i, struct val v);
/* Converts between the keys of an index in a language's order and those of its
 * entry table. Takes the columns up to the last collated one off *key, and
 * appends their other form. Returns false if the key lacks them, or if no row
 * has them. */
bool ex_index_convert_key(struct buf *out, const struct cl_table *t,
    const struct cl_index *index, bool to_plain, struct str *key);
/* The primary key at the end of a key without its prefix; a view into it.
 * Values on the way are read into `scratch`. False on malformed bytes. */
bool ex_index_pk(struct arena *scratch, const struct cl_table *t,
    const struct cl_index *index, struct str key, struct str *pk);

#endif
