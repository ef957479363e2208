#include "wire/proxy.h"

#include "regress/lib/cu.h"

#define V2 "\r\n\r\n\0\r\nQUIT\n"
#define V6 "\xfd\0\0\0\0\0\0\0\0\0\0\0\0\0\0"
#define BYTES(literal)                                                         \
	{                                                                      \
		literal, sizeof(literal) - 1                                   \
	}

static const struct {
	struct str header;
	const char *source, *destination;
} valid[] = {
    {BYTES("PROXY TCP4 10.1.2.3 10.0.0.21 40000 5433\r\n"), "10.1.2.3:40000",
	"10.0.0.21:5433"},
    {BYTES("PROXY TCP6 fd00:0::1 fd00::2 0 65535\r\n"), "[fd00::1]:0",
	"[fd00::2]:65535"},
    {BYTES("PROXY UNKNOWN\r\n"), "", ""},
    {BYTES("PROXY UNKNOWN 1.1.1.1 2.2.2.2 1 2\r\n"), "", ""},
    {BYTES(V2 "\x21\x11\0\x0c\x0a\1\2\3\x0a\0\0\x15\x9c\x40\x15\x39"),
	"10.1.2.3:40000", "10.0.0.21:5433"},
    /* With an extension after the addresses. */
    {BYTES(V2 "\x21\x21\0\x28" V6 "\1" V6 "\2\0\1\0\2\4\0\1x"), "[fd00::1]:1",
	"[fd00::2]:2"},
    {BYTES(V2 "\x20\0\0\0"), "", ""},
    /* LOCAL ignores the addresses. */
    {BYTES(V2 "\x20\x11\0\x0c\x0a\1\2\3\x0a\0\0\x15\x9c\x40\x15\x39"), "", ""},
};

static void
a_header_is_read_without_waiting_for_a_byte_after_it(void)
{
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof valid / sizeof *valid; i++) {
		struct str whole = valid[i].header;
		struct wire_proxy p;

		for (size_t n = 0; n < whole.len; n++) {
			CHECK(!wire_proxy_read(a, str_of(whole.p, n), &p));
			CHECK(!p.complete && p.len > n && p.len <= whole.len);
		}
		/* The literal's final zero stands for the client's bytes. */
		CHECK(!wire_proxy_read(a, str_of(whole.p, whole.len + 1), &p));
		CHECK(p.complete && p.len == whole.len);
		CHECK_STR(p.source, valid[i].source);
		CHECK_STR(p.destination, valid[i].destination);
		CHECK(wire_proxy_begins(whole));
	}
	arena_free(a);
}

static void
a_malformed_header_is_a_protocol_violation(void)
{
	static const struct str malformed[] = {
	    BYTES("\0\0\0\x08\x04\xd2\x16\x2f"),
	    BYTES("PROXY\r\n"),
	    BYTES("PROXY \r\n"),
	    BYTES("PROXY TCP4\r\n"),
	    BYTES("PROXY TCP4 1.1.1.1 2.2.2.2 1 2\n"),
	    BYTES("PROXY TCP4 1.1.1.1 2.2.2.2 1\r\n"),
	    BYTES("PROXY TCP4 1.1.1.1 2.2.2.2 1 2 3\r\n"),
	    BYTES("PROXY TCP4 1.1.1.1 2.2.2.2 1 65536\r\n"),
	    BYTES("PROXY TCP4 1.1.1.1 2.2.2.2 -1 2\r\n"),
	    BYTES("PROXY TCP4 1.1.1.1\0 2.2.2.2 1 2\r\n"),
	    BYTES("PROXY TCP4 ::1 ::1 1 2\r\n"),
	    BYTES("PROXY TCP6 1.1.1.1 2.2.2.2 1 2\r\n"),
	    BYTES("PROXY UDP4 1.1.1.1 2.2.2.2 1 2\r\n"),
	    BYTES("PROXY UNKNOWN 789012345678901234567890123456789012345678901"
		  "234567890123456789012345678901234567890123456789"),
	    BYTES(V2 "\x11\x11\0\0"),
	    BYTES(V2 "\x22\x11\0\0"),
	    BYTES(V2 "\x21\x11\0\x0b"
		     "12345678901"),
	    BYTES(V2 "\x21\x12\0\x0c"
		     "123456789012"),
	    BYTES(V2 "\x21\x11\xff\xff"),
	};
	struct arena *a = arena_new(NULL, "test");

	for (size_t i = 0; i < sizeof malformed / sizeof *malformed; i++) {
		struct wire_proxy p;
		struct err *e = wire_proxy_read(a, malformed[i], &p);

		CHECK_STR(e ? e->sqlstate : "accepted", "08P01");
	}
	CHECK(!wire_proxy_begins(malformed[0]));
	arena_free(a);
}

CU_MAIN("wire/proxy",
    {"a_header_is_read_without_waiting_for_a_byte_after_it",
	a_header_is_read_without_waiting_for_a_byte_after_it},
    {"a_malformed_header_is_a_protocol_violation",
	a_malformed_header_is_a_protocol_violation})
