/* The status of a backup, an archiver or a scheduler. It travels as the note of
 * a hold, so that every gateway can show it in skaidb.backups. */
#ifndef GATEWAY_SYSTEM_SKAIDB_BACKUP_STATUS_H
#define GATEWAY_SYSTEM_SKAIDB_BACKUP_STATUS_H

#include "base/buf.h"
#include "cluster/stamp.h"

/* Longer texts are cut. */
#define GW_BACKUP_TEXT_MAX 1024u

enum gw_backup_state {         /* numbers are sent */
	GW_BACKUP_RUNNING = 1, /* a backup, or the base of an archive */
	GW_BACKUP_COMPLETED = 2,
	GW_BACKUP_FAILED = 3,
	GW_BACKUP_ARCHIVING = 4,
	GW_BACKUP_RETRYING = 5,
	GW_BACKUP_STANDBY = 6,
	GW_BACKUP_STOPPED = 7,
	GW_BACKUP_WAITING = 8, /* for the next time of a schedule */
	GW_BACKUP_PARTIAL = 9  /* from CL_FEATURE_PARTIAL_BACKUPS on */
};

struct gw_backup_status {
	bool archive;
	enum gw_backup_state state;
	uint64_t started_us, finished_us; /* Unix time; 0: not finished */
	cl_stamp as_of;                   /* 0: none yet */
	uint64_t rows, bytes;
	uint32_t permille; /* progress, while it is GW_BACKUP_RUNNING */
	struct str gateway, directory, error;
	/* From level 9 on. */
	bool writing; /* other gateways are to leave the store to this job */
	struct str schedule; /* empty, unless this is a scheduler */
	uint64_t due_us;     /* of its next backup; 0: unknown */
	/* From CL_FEATURE_STANDBY on. */
	struct str activity; /* empty, unless this is a standby's job */
	struct str standbys; /* of an archiver: struct cl_standby_report */
};

/* Whether the job's gateway, which last renewed the note so long ago, has
 * probably died. */
bool gw_backup_is_silent(const struct gw_backup_status *s, uint64_t age_us);

/* Replaces bytes that are not UTF-8 by question marks. */
void gw_backup_status_encode(struct buf *b, const struct gw_backup_status *s);
/* Returns false if the note is malformed or of another format. The texts are
 * views into the note. */
bool gw_backup_status_decode(struct str note, struct gw_backup_status *out);

#endif
