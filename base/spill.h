/* Memory that the system may write out to disk: mappings of files that have no
 * name and go with them, also when the process is killed. */
#ifndef BASE_SPILL_H
#define BASE_SPILL_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* How much of what grows large stays in memory. */
struct spill {
	const char *dir; /* NULL: all of it */
	size_t memory;   /* as much is memory, */
	size_t disk;     /* as much more is on disk; beyond, memory again */
};

/* The free bytes of the directory's file system; 0 if they are unknown. */
uint64_t spill_available(const char *dir);

/* n bytes, whole pages, that have their space on disk; NULL when there is none,
 * or the directory cannot be written to. */
void *spill_map(const char *dir, size_t n);
void spill_unmap(void *p, size_t n);

/* A nameless file that is read and written explicitly, so that it takes no
 * address space. On failure these return -1 or false and set errno. */
int spill_open(const char *dir);
bool spill_write(int fd, uint64_t at, const void *p, size_t n);
bool spill_read(int fd, uint64_t at, void *p, size_t n);
/* Frees the disk space of a range; not every file system can. */
bool spill_punch(int fd, uint64_t at, uint64_t n);
void spill_close(int fd);

#endif
