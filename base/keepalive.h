/* When a TCP connection gives up on a peer that does not answer. */
#ifndef BASE_KEEPALIVE_H
#define BASE_KEEPALIVE_H

struct stream;

/* A field that is 0 has its default. */
struct keepalive {
	int idle_secs;       /* before the first probe: 10 */
	int interval_secs;   /* between probes: 5 */
	int count;           /* of unanswered probes: 4 */
	int user_timeout_ms; /* for unacknowledged data: the kernel's */
};

/* Values above the kernel's limits count as these limits. It has no effect on
 * a unix socket or an in-memory stream. */
void stream_set_keepalive(struct stream *s, const struct keepalive *k);

#endif
