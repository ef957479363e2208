#include "cluster/password.h"

#include "base/verifier.h"

bool
cl_password_matches(struct str verifier, struct str password)
{
	return verifier_matches(verifier, password);
}
