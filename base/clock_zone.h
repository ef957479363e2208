/* Access to the system's time zone database (tzdata): the files under
 * /usr/share/zoneinfo, or under $TZDIR when that is set.  The calls read small
 * local files and do not yield. */
#ifndef BASE_CLOCK_ZONE_H
#define BASE_CLOCK_ZONE_H

#include "base/arena.h"

#define CLOCK_ZONE_NAME_MAX 255
#define CLOCK_ZONE_FILE_MAX 65536

struct clock_zone {
	struct str name; /* as the database spells it */
	struct str bytes;
};

/* Reads the file of a zone whose name is given in any case.  Each component of
 * the name must match a directory entry that does not start with a dot, so no
 * name leads out of the database.  Returns false if there is no such regular
 * file of at most CLOCK_ZONE_FILE_MAX bytes. */
bool clock_zone_read(struct arena *a, struct str name, struct clock_zone *out);
/* Lists the zones of the database, sorted by name. Returns their number. */
uint32_t clock_zone_list(struct arena *a, struct str **names);

#endif
