#include "storage/engine/wt_private.h"

#include <dlfcn.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "storage/engine/files.h"

#define KNOWN_MAJOR (ST_WT_11 ? 11 : 3)
#define KNOWN_MINOR (ST_WT_11 ? 3 : 2)
#define COMPRESSOR  "libwiredtiger_snappy.so"
#define TURTLE_MAX  65536u

struct err *
st_wt_check_version(struct arena *a, int major, int minor)
{
	if (major == KNOWN_MAJOR && minor == KNOWN_MINOR)
		return NULL;
	return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			    "WiredTiger %d.%d is not supported", major, minor),
	    "This build needs WiredTiger %d.%d.", KNOWN_MAJOR, KNOWN_MINOR);
}

/* The extension has the same name in all versions, and the dynamic linker may
 * find Debian's, which fits only 3.2. So version 11 takes the one beside the
 * library, or else must have it built in. */
const char *
st_wt_extensions(struct arena *a)
{
	const char *slash, *path;
	Dl_info library;

	if (!ST_WT_11)
		return "extensions=[" COMPRESSOR "]";
	if (!dladdr(wiredtiger_version(NULL, NULL, NULL), &library) ||
	    !(slash = strrchr(library.dli_fname, '/')))
		return "extensions=[]";
	path = arena_printf(a, "%.*s/" COMPRESSOR,
	    (int)(slash - library.dli_fname), library.dli_fname);
	return access(path, F_OK) == 0
		   ? arena_printf(a, "extensions=[\"%s\"]", path)
		   : "extensions=[]";
}

/* ---- messages ---- */

/* WiredTiger has no error number for damage, only these messages. */
static const char *
symptom_of(int error, const char *message)
{
	static const char *const symptoms[][2] = {
	    {"read checksum error", "has a wrong checksum"},
	    {"does not appear to be a WiredTiger file",
		"has an invalid header"},
	    {"is corrupted: calculated block checksum",
		"has an invalid header"},
	    {"is smaller than allocation size", "is cut off"},
	    {"impossibly small block size", "has an invalid address"},
	    {"contains a corrupted", "has invalid contents"},
	    {"fatal read error", "has invalid contents"},
	};

	if (strstr(message, "pread: failed to read") && error == EIO)
		return "cannot be read";
	if (strstr(message, "pread: failed to read") && error == WT_ERROR)
		return "is cut off";
	for (size_t i = 0; i < sizeof symptoms / sizeof *symptoms; i++)
		if (strstr(message, symptoms[i][0]))
			return symptoms[i][1];
	return NULL;
}

bool
st_wt_describe_damage(int error, const char *message, char *out, size_t size)
{
	static const char key[] = " at offset ";
	const char *symptom = symptom_of(error, message);
	const char *offset = strstr(message, key);

	/* The log may end in a torn record; st_wal_check has judged that. */
	if (!symptom || strstr(message, ST_LOG_PREFIX))
		return false;
	if (offset)
		snprintf(out, size, "the page at byte %llu %s",
		    strtoull(offset + strlen(key), NULL, 10), symptom);
	else
		snprintf(out, size, "a page %s", symptom);
	return true;
}

/* After a failed eviction, a checkpoint could omit the page (WT-7984). */
bool
st_wt_error_is_fatal(int error, const char *message, bool open)
{
	return error == WT_PANIC || error == ENOMEM ||
	       strstr(message, "checksum error") ||
	       (open && strstr(message, ST_WT_LOOKASIDE));
}

/* Where the engine cuts its log, st_wal_check has seen that only a torn tail
 * goes, of which the engine says the same as of damage. */
bool
st_wt_message_is_damage(const char *message)
{
	return (strstr(message, "corrupted") || strstr(message, "salvage:")) &&
	       !strstr(message, "log file");
}

/* ---- the turtle file ---- */

/* The text of a missing file is empty. */
static struct err *
read_turtle(struct arena *a, const char *dir, char **text, ssize_t *n)
{
	*text = arena_alloc(a, TURTLE_MAX);
	return st_file_read(
	    a, arena_printf(a, "%s/" ST_WT_TURTLE, dir), *text, TURTLE_MAX, n);
}

/* This text file has no checksum. WiredTiger would replace one that it cannot
 * parse, and guess the newest checkpoint. */
struct err *
st_wt_check_turtle(struct arena *a, const char *dir)
{
	char *text;
	bool intact;
	ssize_t n;

	TRY(read_turtle(a, dir, &text, &n));
	intact = n > 0 && text[n - 1] == '\n' &&
		 strstr(text, "\nfile:" ST_WT_METADATA "\n") &&
		 strstr(text, ",checkpoint=(");
	for (ssize_t i = 0; intact && i < n; i++)
		intact = text[i] == '\n' || (text[i] >= ' ' && text[i] <= '~');
	return intact ? NULL
		      : ERR(a, ERRCODE_DATA_CORRUPTED,
			    "metadata file \"" ST_WT_TURTLE "\" is damaged");
}

struct err *
st_wt_checkpoint_log(struct arena *a, const char *dir, uint32_t *number)
{
	static const char key[] = "checkpoint_lsn=(";
	unsigned long file;
	char *text;
	ssize_t n;

	*number = 0;
	TRY(read_turtle(a, dir, &text, &n));
	text = strstr(text, key);
	file = text ? strtoul(text + strlen(key), NULL, 10) : 0;
	if (file < UINT32_MAX)
		*number = (uint32_t)file;
	return NULL;
}
