/* What a gateway reads from a consumer or a publisher: commands, stream
 * messages, pgoutput, errors, rows and SCRAM. Each reader gets the whole input.
 */
#include "wire/client.h"
#include "wire/pgoutput.h"
#include "wire/replication.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
check_tuple(const struct wire_tuple *t, struct str in)
{
	for (uint32_t i = 0; i < t->n; i++) {
		struct str v = t->fields[i].text;

		ASSERT(!v.len || (v.p >= in.p && v.p + v.len <= in.p + in.len));
	}
}

/* A message is written back with the same length and content. */
static void
read_stream(struct arena *a, struct str in)
{
	struct wire_stream_message m, again;
	struct buf b;

	if (wire_stream_read(a, in, &m) || m.type == WIRE_STREAM_FEEDBACK)
		return;
	buf_init(&b, a);
	wire_stream_put(&b, &m);
	ASSERT(b.len == in.len + 5 &&
	       !wire_stream_read(a, str_skip(buf_view(&b), 5), &again));
	ASSERT(again.lsn == m.lsn && again.flushed == m.flushed &&
	       again.time_us == m.time_us && str_eq(again.data, m.data));
}

static void
read_scram(struct arena *a, struct str in)
{
	static const uint8_t nonce[WIRE_SCRAM_NONCE];
	struct wire_scram_client s;

	(void)wire_scram_begin(&s, a, nonce);
	if (wire_scram_challenge(&s, in))
		ASSERT(s.keys.iterations && wire_scram_answer(&s).len);
	(void)wire_scram_verify(&s, in);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct str in = str_of(data, size), values[2], *names;
	struct wire_command c;
	struct wire_logical m;
	uint32_t n;

	if (!wire_command_read(a, in, &c))
		ASSERT(c.kind <= WIRE_IDENTIFY_SYSTEM || c.slot.len);
	if (wire_names_read(a, in, &names, &n))
		ASSERT(n && names[n - 1].len);
	if (!wire_logical_read(a, in, &m)) {
		check_tuple(&m.before, in);
		check_tuple(&m.after, in);
	}
	read_stream(a, in);
	read_scram(a, in);
	(void)wire_row_read(in, values, 2);
	ASSERT(str_utf8(str_c(wire_error_read(a, in)->message), NULL));
	arena_free(a);
	return 0;
}
