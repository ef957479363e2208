/* Inside time zones: abbreviations. */
#ifndef EXPR_DATETIME_ZONE_ABBREV_H
#define EXPR_DATETIME_ZONE_ABBREV_H

#include "expr/datetime/datetime.h"

struct dt_abbrev {
	char name[8]; /* lower case */
	int16_t minutes;
	bool dst;
	/* The zone whose history defines the abbreviation; NULL if the offset
	 * has never changed. */
	const char *zone;
};
extern const struct dt_abbrev dt_abbrevs[];
extern const size_t dt_abbrevs_n;

/* NULL when there is none; any case. */
const struct dt_abbrev *dt_abbrev_find(struct str name);
/* Takes the longest abbreviation with which *text begins, or returns NULL. */
const struct dt_abbrev *dt_abbrev_take(struct str *text);
struct dt_zone dt_zone_of_abbrev(const struct dt_abbrev *ab);
/* IANA names and POSIX forms only. */
bool dt_zone_named(struct str name, struct dt_zone *out);

#endif
