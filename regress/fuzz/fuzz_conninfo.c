/* Connection strings. What is accepted has a usable host, and no error repeats
 * a password. */
#include "wire/conninfo.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct wire_conninfo c;
	struct err *e = wire_conninfo_read(a, str_of(data, size), &c);

	ASSERT(e ? !strstr(e->message, "sesame")
		 : c.n_hosts && c.n_hosts <= WIRE_HOSTS_MAX);
	for (uint32_t i = 0; !e && i < c.n_hosts; i++)
		ASSERT(*c.hosts[i].name && c.hosts[i].port &&
		       strchr(c.hosts[i].address, ':'));
	ASSERT(e || c.sslmode < WIRE_SSL_VERIFY_CA || c.sslrootcert);
	arena_free(a);
	return 0;
}
