/* What the programs share: settings, log level, pid file, signals, exit status.
 * A main fills in a struct program and calls program_main.  Real world only. */
#ifndef BASE_PROGRAM_H
#define BASE_PROGRAM_H

#include <stdnoreturn.h>

#include "base/conf_extra.h"
#include "base/world.h"

struct program {
	const char *name;
	const struct conf_item
	    *items; /* with log_level, log_format, pid_file, TLS_CONF_ITEMS */
	/* Makes `world`, whose loop the main thread then runs, and all on it.
	 * On an error the process ends; threads may still run. */
	struct err *(*start)(
	    struct program *p, struct arena *a, const struct conf *c);
	/* On the loop, at SIGTERM or SIGINT, maybe more than once: leads to
	 * world_real_stop. */
	void (*stop)(struct program *p);
	struct world *world;
	int status; /* of the process, once the loop has stopped */
	/* The process exits so long after SIGTERM or SIGINT; 0: no limit. */
	uint64_t stop_timeout_us;
	/* base/conf_online.h. The items must include stored_settings. */
	const struct conf_rule *rules;
	conf_reader *reader; /* or NULL */
};

/* Exit status: `status` after a stop, 1 when it could not start, 2 for wrong
 * settings. */
noreturn void program_main(struct program *p, int argc, char **argv);
/* Raises the limit on open files to n, or as far as the hard limit allows. */
void program_allow_files(uint32_t n);
/* To standard error. */
void program_error(const struct program *p, const struct err *e);

/* fn(arg) runs on the main thread's loop at every SIGHUP, after the
 * configuration file and the TLS files were reloaded.  Call this while the
 * program starts.  Outside program_main it does nothing. */
void program_on_reload(void (*fn)(void *arg), void *arg);
/* Logs and counts the failure of a part of a reload. */
void program_reload_failed(
    const char *area, const struct err *e, const char *hint);
/* From any thread: reloads soon, as SIGHUP does. */
void program_request_reload(void);

/* From any thread: replaces the process with a new run of the same command
 * line, without closing anything. Returns if that fails, if the program has
 * been told to stop, and outside program_main. */
void program_restart(void);

#endif
