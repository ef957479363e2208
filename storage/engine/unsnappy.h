/* A decoder of Snappy's block format, which replaces the library's inside
 * WiredTiger. Debian's Snappy calls memmove for each element of a block, and
 * so took a third of the time of a scan beyond the cache. */
#ifndef STORAGE_ENGINE_UNSNAPPY_H
#define STORAGE_ENGINE_UNSNAPPY_H

#include <stddef.h>

/* The values of the library's snappy_status. */
enum st_unsnappy_result {
	ST_UNSNAPPY_OK,
	ST_UNSNAPPY_INVALID,
	ST_UNSNAPPY_NO_ROOM
};

/* As snappy_uncompress: *size is the room at `to`, and then the bytes in it. */
enum st_unsnappy_result st_unsnappy(
    const char *block, size_t block_size, char *to, size_t *size);

#endif
