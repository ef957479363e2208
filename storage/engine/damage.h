/* What an engine offers its node for dealing with damaged files
 * (doc/internals/damage.md). The functions block, so the node calls them
 * through fiber_compute, with a root arena. */
#ifndef STORAGE_ENGINE_DAMAGE_H
#define STORAGE_ENGINE_DAMAGE_H

#include "base/err.h"
#include "storage/engine/membership.h"

/* The progress of a page check. All zero: at its start, and at its end. */
struct st_page_position {
	uint32_t file;
	uint64_t offset;
};

struct engine_damage {
	/* As they were when the engine was opened: */
	struct st_membership own;
	struct st_membership predecessor; /* whose files are set aside */
	uint64_t aside_bytes;
	bool is_set_aside; /* the files in use are a predecessor's */
	uint64_t inode;    /* of a file that is never replaced; 0 if unknown */

	/* Stores the node's encoded membership durably. */
	struct err *(*record)(
	    struct engine_damage *d, struct arena *a, struct str membership);
	/* Deletes the predecessor's files, unless a process is using them. */
	struct err *(*discard)(struct engine_damage *d, struct arena *a);
	/* Saves a stored row durably, outside the engine's files. Repeating
	 * the call makes no second copy. */
	struct err *(*save_row)(struct engine_damage *d, struct arena *a,
	    struct str key, struct str value);
	/* Verifies the next few megabytes on disk. XX001 describes damage,
	 * which does not stop the engine. */
	struct err *(*check)(struct engine_damage *d, struct arena *a,
	    struct st_page_position *at);
	/* Returns why the files cannot be set aside, or NULL. */
	const char *(*obstacle)(struct engine_damage *d, struct arena *a);
	/* Reports the damage and ends the process. If there is no obstacle,
	 * the process starts again, with the files set aside. */
	void (*abandon)(struct engine_damage *d, const char *what);
};

#endif
