/* What an implementation of filestore.h provides. Each operation returns 0, an
 * errno value or the result of filestore_fail, and filestore.c turns that into
 * a message. */
#ifndef BASE_FILESTORE_BACKEND_H
#define BASE_FILESTORE_BACKEND_H

#include "base/filestore.h"

#define FILESTORE_MISMATCH (-2) /* the comparison of a swap has failed */

/* Records, for the calling thread, a failure that no errno value describes.
 * `sqlstate` and `hint` (may be NULL) are literals. */
int filestore_fail(const char *sqlstate, const char *hint, const char *fmt, ...)
    __attribute__((format(printf, 3, 4)));

struct filestore_names {
	struct arena *arena;
	const char **list;
	uint32_t n, cap;
};

void filestore_names_add(struct filestore_names *names, struct str name);

enum filestore_locking { FILESTORE_UNLOCK, FILESTORE_LOCK, FILESTORE_RESERVE };

struct filestore_ops {
	int (*create)(struct filestore_file *f);
	int (*append)(struct filestore_file *f, struct str bytes);
	int (*close)(struct filestore_file *f, bool durable);
	int (*size)(struct filestore *s, const char *name, uint64_t *size);
	int (*read)(struct filestore *s, const char *name, uint64_t offset,
	    void *to, size_t len, size_t *got);
	int (*list)(struct filestore *s, const char *folder,
	    struct filestore_names *names);
	int (*remove)(struct filestore *s, const char *name);
	/* Atomic and durable. `expected` is NULL, or as in filestore_swap. `a`
	 * is scratch memory. */
	int (*replace)(struct filestore *s, struct arena *a, const char *name,
	    const struct str *expected, struct str bytes);
	int (*lock)(struct filestore *s, enum filestore_locking how);
	struct err *(*sub)(struct filestore *s, struct arena *a,
	    const char *folder, bool create, struct filestore **out);
	int (*remove_folder)(
	    struct filestore *s, struct arena *a, const char *folder);
	/* May be NULL. */
	int (*abort_uploads)(
	    struct filestore *s, struct arena *a, const char *folder);
};

/* Embedded at the start of an implementation's own struct. */
struct filestore {
	const struct filestore_ops *ops;
	const char *path;
	bool locked;
	bool decrypts;
};

struct filestore_file {
	struct filestore *store;
	const char *name;
	struct arena *arena;
	int handle;
	void *state;
	uint64_t size;
};

struct err *filestore_error(
    struct arena *a, int code, const char *action, const char *path);

/* ---- building blocks for implementations ---- */

/* Creates a file, writes it and makes it durable. */
int filestore_write_whole(
    struct filestore *s, struct arena *a, const char *name, struct str bytes);
/* EFBIG: the file has more than `max` bytes. */
int filestore_read_whole(struct filestore *s, struct arena *a, const char *name,
    size_t max, struct str *bytes);
/* The comparison of filestore_swap. */
int filestore_compare(struct filestore *s, struct arena *a, const char *name,
    struct str expected);
int filestore_remove_each(
    struct filestore *s, struct arena *a, const char *folder);
/* Returns NAME.RANDOM.new. Real world only. */
const char *filestore_unique_draft(struct arena *a, const char *name);
/* When the calling thread's filestore_offload was interrupted; 0: it was not.
 */
uint64_t filestore_interrupted_us(void);

struct err *filestore_dir_open(
    struct arena *a, const char *path, bool create, struct filestore **out);

#endif
