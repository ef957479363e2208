#include "base/cidr.h"

#include "regress/lib/cu.h"

static bool
contains(const char *network, const char *endpoint)
{
	struct cidr n, address;

	return cidr_parse(str_c(network), &n) &&
	       cidr_of_endpoint(endpoint, &address) &&
	       cidr_contains(&n, &address);
}

static void
a_network_contains_the_addresses_with_its_prefix(void)
{
	CHECK(contains("10.0.0.1", "10.0.0.1:5"));
	CHECK(!contains("10.0.0.1", "10.0.0.2:5"));
	CHECK(contains("10.0.0.0/23", "10.0.1.255:5"));
	CHECK(!contains("10.0.0.0/23", "10.0.2.0:5"));
	CHECK(contains("10.0.0.0/8", "[::ffff:10.1.2.3]:5"));
	CHECK(contains("0.0.0.0/0", "192.0.2.1:5"));
	CHECK(!contains("0.0.0.0/0", "[fd00::1]:5"));
	CHECK(contains("fe80::/10", "[fe80::1%eth0]:5"));
	CHECK(contains("::/0", "[fd00::1]:5"));
	CHECK(!contains("::/0", "10.0.0.1:5"));
	CHECK(!contains("0.0.0.0/0", "unix:/run/s"));
}

static void
malformed_networks_are_refused(void)
{
	static const char *const texts[] = {"", "/8", "10.0.0", "10.0.0.1/",
	    "10.0.0.1/33", "::1/129", "10.0.0.1/-1", "10.0.0.1:5", "localhost"};
	struct cidr c;

	for (size_t i = 0; i < sizeof texts / sizeof *texts; i++)
		CHECK(!cidr_parse(str_c(texts[i]), &c));
}

static void
loopback_is_known_in_each_notation(void)
{
	struct cidr c;

	CHECK(cidr_parse(STR("127.3.2.1"), &c) && cidr_is_loopback(&c));
	CHECK(cidr_parse(STR("::ffff:127.0.0.1"), &c) && cidr_is_loopback(&c));
	CHECK(cidr_parse(STR("::1"), &c) && cidr_is_loopback(&c));
	CHECK(cidr_parse(STR("::127.0.0.1"), &c) && !cidr_is_loopback(&c));
}

CU_MAIN("base/cidr",
    {"a_network_contains_the_addresses_with_its_prefix",
	a_network_contains_the_addresses_with_its_prefix},
    {"malformed_networks_are_refused", malformed_networks_are_refused},
    {"loopback_is_known_in_each_notation", loopback_is_known_in_each_notation})
