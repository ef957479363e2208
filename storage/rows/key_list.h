/* Lists of the row keys of one table, each with a stamp, as change lists and
 * lists of tombstones store them:
 *
 *   format 1 | { stamp 8 | slot 2 | primary key }
 *   format 2 | { (2 * shared + new) 1 | [stamp 8] | slot 2 | rest }
 *
 * Keys have a varint length. Format 2 is written from CL_FEATURE_BULK_RECORDS
 * on. Its key has `shared` bytes of the previous one before the rest. Its stamp
 * is the previous one, at first 0, unless `new` is 1. */
#ifndef STORAGE_ROWS_KEY_LIST_H
#define STORAGE_ROWS_KEY_LIST_H

#include "base/buf.h"
#include "cluster/stamp.h"

#define ST_KEY_LIST_SHARED_MAX 63u

struct st_key_list {
	struct buf
	    bytes; /* empty until the first key; the caller may reset it */
	bool compressed; /* format 2; read at the first key */
	cl_stamp stamp;  /* of the previous key, and its beginning: */
	uint8_t last[ST_KEY_LIST_SHARED_MAX], last_len;
};

void st_key_list_init(struct st_key_list *l, struct arena *a, bool compressed);
/* `key` is a whole row key. */
void st_key_list_add(struct st_key_list *l, struct str key, cl_stamp stamp);

struct st_key_reader {
	struct cur items;
	bool compressed;
	struct buf *key; /* the present whole key */
	cl_stamp stamp;
};

/* A list of an unknown format has no keys. The reader uses the buffer `key`. */
void st_key_reader_open(
    struct st_key_reader *r, struct str list, uint32_t table, struct buf *key);
/* Returns false at the end, or at a malformed item. */
bool st_key_reader_next(struct st_key_reader *r);

#endif
