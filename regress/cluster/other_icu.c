/* Preloaded into a server: ICU reports major version 250. */
#include <string.h>
#include <unicode/uversion.h>

void
u_getVersion(UVersionInfo version)
{
	memset(version, 0, U_MAX_VERSION_LENGTH);
	version[0] = 250;
}
