/* Sets damaged files aside in the subdirectory "damaged", which is then a data
 * directory of its own. The name of the membership record is the state, so each
 * step is one rename, and a start after a crash continues where it was:
 *
 *   MEMBER    the engine's files are in use
 *   DAMAGED   they are being moved
 *   EMPTIED   they have been moved, and the engine is creating new ones
 *   REPLACES  the new files are in use, and get a MEMBER of their own
 *
 * The caller holds the data directory's lock. */
#ifndef STORAGE_ENGINE_QUARANTINE_H
#define STORAGE_ENGINE_QUARANTINE_H

#include "storage/engine/damage.h"

#define ST_MEMBER_FILE    "MEMBER"
#define ST_QUARANTINE_DIR "damaged"

struct err *st_quarantine_record(
    struct arena *a, const char *dir, struct str membership);
/* Returns why st_quarantine_begin must not be called, or NULL. */
const char *st_quarantine_obstacle(
    struct arena *a, const char *dir, uint64_t now_s);
/* Decides durably to set the files aside. The engine may still be running. */
struct err *st_quarantine_begin(struct arena *a, const char *dir);
/* Whether the state is DAMAGED or EMPTIED. This needs no lock. */
bool st_quarantine_pending(struct arena *a, const char *dir);
/* Before the engine opens: moves the files, if that was decided. */
struct err *st_quarantine_move(struct arena *a, const char *dir);
/* After the engine has opened: completes a move, and fills in the data members
 * of `d` from the arena. */
struct err *st_quarantine_finish(
    struct arena *a, const char *dir, struct engine_damage *d);
struct err *st_quarantine_discard(struct arena *a, const char *dir);

/* Replaces the engine's hint for damaged files that it does not set aside, in
 * the whole process. Call it with a static string before opening an engine. */
void st_wt_set_damage_hint(const char *hint);
/* Writes a row to a file of the subdirectory "misplaced", which only the
 * administrator empties. The file has the key's length (32 bits, big-endian),
 * the key and the value. */
struct err *st_quarantine_row(
    struct arena *a, const char *dir, struct str key, struct str value);

#endif
