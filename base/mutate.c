#include "base/mutate.h"

#ifdef MUTATIONS
#include <stdlib.h>

#include "base/str.h"

static const char *chosen;

void
mutate_set(const char *rules)
{
	chosen = rules;
}

bool
mutate(const char *rule)
{
	struct str want = str_c(rule);
	const char *p = chosen ? chosen : getenv("SKAIDB_MUTATE");

	while (p && *p) {
		size_t n = strcspn(p, ",");

		if (str_eq(str_of(p, n), want))
			return true;
		p += n;
		p += *p == ',';
	}
	return false;
}
#else
/* ISO C forbids an empty file. */
typedef int mutate_none;
#endif
