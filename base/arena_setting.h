/* Lets the error of an arena's limit name the setting behind it. */
#ifndef BASE_ARENA_SETTING_H
#define BASE_ARENA_SETTING_H

#include "base/arena.h"

/* As arena_limit. `setting` must outlive the arena. */
void arena_limit_by(struct arena *a, size_t max, const char *setting);

#endif
