/* An excerpt describes one piece of a backup, so that another process can read
 * its rows without the manifest. For an incremental backup it also lists the
 * pieces of the ancestors that may have those rows' values.
 *
 * Format 1 (golden vector in t/backup_pieces.inc), with varints for counts:
 *
 *   format (1) base (4) layers { parent tag (8) stamp (8) pieces { ... } }
 *   piece: stream (4) file size (8) file checksum (8) offset (8) end (8)
 *          seed (8) checksum (8) rows (8) bytes (8) first key, last key
 *
 * The rules of reader.h for blocking and errors apply. */
#ifndef CLUSTER_BACKUP_EXCERPT_H
#define CLUSTER_BACKUP_EXCERPT_H

#include "cluster/backup/reader.h"

struct cl_excerpts;

/* For a cut that has pieces. These three functions do not block. */
struct cl_excerpts *cl_excerpts_new(struct arena *a, const struct cl_cut *c);
/* Appends the excerpt of cl_cut_piece(c, i). `i` must rise from call to call.
 */
void cl_excerpts_put(struct cl_excerpts *x, uint32_t i, struct buf *out);
/* Whether a node, and not the gateway, wrote that piece's file. */
bool cl_excerpts_by_guest(const struct cl_excerpts *x, uint32_t i);

struct cl_excerpt;

/* Safe on any bytes, which must last as long as `a`. 08P01: they are malformed.
 * XX001: the store has the files of another backup. */
struct err *cl_excerpt_open(struct filestore *s, struct arena *a,
    struct str bytes, struct cl_excerpt **out);
/* Gives the rows in key order, as cl_cut_next does. */
struct err *cl_excerpt_next(
    struct cl_excerpt *x, struct str *key, struct str *value);

#endif
