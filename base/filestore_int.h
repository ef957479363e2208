/* What an implementation of filestore.h provides. Each operation returns 0 or
 * an errno value, which filestore.c turns into a message. */
#ifndef BASE_FILESTORE_INT_H
#define BASE_FILESTORE_INT_H

#include "base/filestore.h"

struct filestore_names {
	struct arena *arena;
	const char **list;
	uint32_t n, cap;
};

void filestore_names_add(struct filestore_names *names, struct str name);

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
	/* Atomic and durable. */
	int (*rename)(struct filestore *s, const char *from, const char *to);
	int (*lock)(struct filestore *s, bool take);
};

/* Embedded at the start of an implementation's own struct. */
struct filestore {
	const struct filestore_ops *ops;
	const char *path;
	bool locked;
};

struct filestore_file {
	struct filestore *store;
	const char *name;
	int handle;
	uint64_t size;
};

struct err *filestore_error(
    struct arena *a, int code, const char *action, const char *path);

#endif
