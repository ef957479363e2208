#include "base/probe.h"

void (*probe_observer)(const char *name);
