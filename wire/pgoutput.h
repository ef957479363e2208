/* Reads the messages of the pgoutput plugin, in protocol version 1 and with
 * values as text. The results point into the message. */
#ifndef WIRE_PGOUTPUT_H
#define WIRE_PGOUTPUT_H

#include "wire/msg.h"

enum wire_logical_type {
	WIRE_LOGICAL_BEGIN = 'B',
	WIRE_LOGICAL_COMMIT = 'C',
	WIRE_LOGICAL_RELATION = 'R',
	WIRE_LOGICAL_INSERT = 'I',
	WIRE_LOGICAL_UPDATE = 'U',
	WIRE_LOGICAL_DELETE = 'D',
	WIRE_LOGICAL_TRUNCATE = 'T',
	/* The fields of these are not read. */
	WIRE_LOGICAL_TYPE = 'Y',
	WIRE_LOGICAL_ORIGIN = 'O',
	WIRE_LOGICAL_MESSAGE = 'M'
};

enum wire_field_kind {
	WIRE_FIELD_NULL = 'n',
	WIRE_FIELD_UNCHANGED = 'u', /* a large value that an update has kept */
	WIRE_FIELD_TEXT = 't',
	WIRE_FIELD_BINARY = 'b' /* the reader refuses it */
};

struct wire_field {
	enum wire_field_kind kind;
	struct str text;
};

struct wire_tuple {
	struct wire_field *fields; /* NULL: the message has no such tuple */
	uint32_t n;
};

struct wire_relation {
	struct str schema, name; /* the first is empty for pg_catalog */
	bool full;               /* its replica identity is the whole row */
	uint32_t n_columns;
	struct wire_relation_column {
		struct str name;
		bool is_key;
	} * columns;
};

#define WIRE_TRUNCATE_CASCADE 1u
#define WIRE_TRUNCATE_RESTART 2u

struct wire_logical {
	enum wire_logical_type type;
	uint64_t commit_lsn, end_lsn; /* BEGIN has only the first */
	uint64_t commit_us;           /* since 1970 */
	uint32_t relation;            /* the publisher's OID */
	struct wire_relation description;
	struct wire_tuple before, after;
	uint32_t *truncated, n_truncated;
	uint8_t truncate_flags;
};

/* 08P01 for a malformed message. */
struct err *wire_logical_read(
    struct arena *a, struct str message, struct wire_logical *out);

#endif
