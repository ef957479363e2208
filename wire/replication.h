/* PostgreSQL's streaming replication protocol, as far as logical replication
 * uses it: the commands, and the messages inside CopyData. Pure functions. */
#ifndef WIRE_REPLICATION_H
#define WIRE_REPLICATION_H

#include "wire/msg.h"

/* For printf("%X/%X", WIRE_LSN(lsn)). */
#define WIRE_LSN(lsn) (unsigned)((lsn) >> 32), (unsigned)(lsn)
/* Times in these messages count from 2000, which is this long after 1970. */
#define WIRE_EPOCH_US UINT64_C(946684800000000)

bool wire_lsn_read(struct str text, uint64_t *lsn);

/* ---- commands (replication_command.c) ---- */

#define WIRE_COMMAND_OPTIONS_MAX 64u

enum wire_command_kind {
	WIRE_NO_COMMAND, /* the text is SQL */
	WIRE_IDENTIFY_SYSTEM,
	WIRE_CREATE_SLOT,
	WIRE_DROP_SLOT,
	WIRE_START_REPLICATION
};

struct wire_command {
	enum wire_command_kind kind;
	struct str slot, plugin;
	bool temporary, wait;
	uint64_t lsn;
	/* An option without a value has value.p NULL. The old keywords, such as
	 * USE_SNAPSHOT, are translated into options. */
	struct wire_param_pair *options;
	uint32_t n_options;
};

/* 42601 for a malformed command, and 0A000 for one of physical replication. */
struct err *wire_command_read(
    struct arena *a, struct str text, struct wire_command *out);
/* Splits a list of SQL identifiers. Returns false if it is malformed. */
bool wire_names_read(
    struct arena *a, struct str list, struct str **names, uint32_t *n);

/* ---- the stream ---- */

enum wire_stream_type {
	WIRE_STREAM_DATA = 'w',
	WIRE_STREAM_KEEPALIVE = 'k',
	WIRE_STREAM_STATUS = 'r',  /* from the consumer */
	WIRE_STREAM_FEEDBACK = 'h' /* from a standby; it has no fields here */
};

struct wire_stream_message {
	enum wire_stream_type type;
	uint64_t lsn; /* of the data; sent so far; or received so far */
	uint64_t flushed, applied; /* of a status */
	uint64_t time_us;          /* the sender's, since 1970 */
	bool wants_reply;
	struct str data;
};

/* `body` is that of a CopyData. */
struct err *wire_stream_read(
    struct arena *a, struct str body, struct wire_stream_message *out);
/* Appends a whole CopyData. */
void wire_stream_put(struct buf *b, const struct wire_stream_message *m);
void wire_copy_both(struct buf *b);

#endif
