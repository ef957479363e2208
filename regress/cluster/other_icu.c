/* Preloaded into a server: ICU reports major version 250, and makes other sort
 * keys for the same order, as a real upgrade does. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <string.h>
#include <unicode/ucol.h>
#include <unicode/uversion.h>

#define QUOTED(name)  #name
#define SYMBOL(macro) QUOTED(macro)

void
u_getVersion(UVersionInfo version)
{
	memset(version, 0, U_MAX_VERSION_LENGTH);
	version[0] = 250;
}

int32_t
ucol_getSortKey(const UCollator *collator, const UChar *text, int32_t len,
    uint8_t *key, int32_t size)
{
	__typeof__(ucol_getSortKey) *real;
	int32_t n;

	*(void **)&real = dlsym(RTLD_NEXT, SYMBOL(ucol_getSortKey));
	if (!size)
		return real(collator, text, len, NULL, 0) + 1;
	key[0] = 3;
	n = real(collator, text, len, key + 1, size - 1);
	return n ? n + 1 : 0;
}
