/* Checks of cleartext passwords against the verifiers in the catalog. */
#ifndef CLUSTER_PASSWORD_H
#define CLUSTER_PASSWORD_H

#include "base/str.h"

/* False for an empty verifier, which stands for a role without a password and
 * for an unknown role, and takes as long as a wrong password. Uses a few
 * milliseconds of CPU time. Thread-safe. */
bool cl_password_matches(struct str verifier, struct str password);

#endif
