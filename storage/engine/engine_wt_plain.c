/* Lets one commit skip the compression of its log record.
 *
 * WiredTiger compresses every record of its log, and has no option for one
 * transaction. But it stores a record as it is if Snappy makes it no shorter,
 * so this reports that result without calling Snappy. The format stays the
 * same. */
#include <dlfcn.h>
#include <stdatomic.h>

#include "storage/engine/engine_wt_int.h"

typedef int compressor(const char *, size_t, char *, size_t *);

static compressor *_Atomic snappy;

_Thread_local bool st_wt_skips_compression;

bool
st_wt_find_snappy(void)
{
	void *library;

	if (atomic_load(&snappy))
		return true;
	/* The handle stays open, so the function outlasts any engine. */
	library = dlopen("libsnappy.so.1", RTLD_LAZY | RTLD_NOLOAD);
	if (library)
		atomic_store(
		    &snappy, (compressor *)dlsym(library, "snappy_compress"));
	return atomic_load(&snappy) != NULL;
}

/* A commit writes its record before it evicts any page. So the flag is for one
 * call, and pages stay compressed. */
int
st_wt_compress(const char *from, size_t bytes, char *to, size_t *written)
{
	if (!st_wt_skips_compression)
		return atomic_load(&snappy)(from, bytes, to, written);
	st_wt_skips_compression = false;
	*written = bytes;
	return 0;
}
