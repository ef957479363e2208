/* The output of a page of a table rewrite, with varints for numbers:
 *
 *   format (1) copied presumed { key new_key } (each with its length)
 *
 * `copied` rows are in the new table. Of these, `presumed` were there already
 * with the same content, presumably from an earlier attempt. The list has the
 * primary keys of the rows that are left to the gateway. If `new_key` is not
 * empty, the row is there but lacks an entry. */
#ifndef CLUSTER_REWRITTEN_H
#define CLUSTER_REWRITTEN_H

#define CL_REWRITTEN_FORMAT 1u

#endif
