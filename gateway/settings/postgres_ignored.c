#include "gateway/settings/postgres_ignored.h"

#include <fnmatch.h>

#include "gateway/settings/settings_int.h"

#define PATTERN_MAX 64
#define EMPTY       "''"
/* Modules that restrict access. */
#define GUARDS                                                                 \
	"*anon* *credcheck* *login_hook* *sepgsql* *set_user* *supautils*"

/* Lists consist of shell patterns, separated by spaces. */
struct rule {
	const char *names;
	const char *values; /* that may be ignored; NULL: all */
	bool warns;
	const char *why;
};

/* The first rule with the name counts. */
static const struct rule rules[] = {
    {"wal_level", NULL, false, "logical replication needs no setting"},
    {"shared_buffers", NULL, false, "storage.cache sizes the page cache"},
    {"fsync full_page_writes data_sync_retry", NULL, false,
	"every commit is flushed to disk"},
    {"autovacuum* vacuum_*", NULL, false, "nodes reclaim space by themselves"},
    {"wal_* m??_wal_* checkpoint_* bgwriter_* *_buffers huge_page* jit_* "
     "*shared_memory* max_*worker* max_*locks_per_* max_files_per_process "
     "max_notify_queue_pages max_replication_slots max_slot_wal_keep_size "
     "summarize_wal file_extend_method restart_after_crash cluster_name "
     "dynamic_library_path icu_validation_level bonjour* "
     "io_* file_copy_method track_activity_query_size pg_stat_statements.max",
	NULL, false, "it tunes a mechanism that skaidb does not have"},
    {"hot_standby* max_standby_streaming_delay primary_conninfo "
     "primary_slot_name "
     "recovery_* restore_command archive_cleanup_command "
     "sync_replication_slots",
	NULL, false, "a standby follows the archive, and has no such settings"},
    {"archive_mode", "off", false,
	"there is no write-ahead log to archive; the option archive keeps a "
	"continuous archive"},
    {"archive_command archive_library archive_timeout", NULL, false,
	"archive_mode is off"},
    {"synchronous_standby_names synchronized_standby_slots", EMPTY, false,
	"commits wait for the replicas of a cluster, not for standby servers"},
    {"max_prepared_transactions", NULL, true,
	"PREPARE TRANSACTION is not supported"},
    {"track_commit_timestamp", NULL, true, "commit times are not tracked"},
    {"pg_stat_statements.save", NULL, false,
	"statement statistics are lost at a restart"},
    {"reserved_connections", NULL, true,
	"only superuser_reserved_connections reserves connections"},
    {"logging_collector log_destination log_directory log_filename "
     "log_file_mode log_rotation_* log_truncate_on_rotation syslog_* "
     "event_source",
	NULL, true, "the log goes to standard error"},
    {"log_line_prefix log_timezone log_hostname", NULL, false,
	"the log has its own format, with times in UTC"},
    {"log_disconnections log_checkpoints log_autovacuum_min_duration "
     "log_recovery_conflict_waits log_startup_progress_interval",
	NULL, true, "the log has no such lines"},
    {"*_preload_libraries", NULL, true,
	"no library can be loaded; pg_available_extensions lists what is built "
	"in"},
    {"password_encryption", "md5", false,
	"passwords are stored for SCRAM-SHA-256"},
    {"scram_iterations", "4096", false, "SCRAM uses 4096 iterations"},
    {"allow_alter_system", "on", false,
	"superusers can always run ALTER SYSTEM"},
    {"krb_* gss_accept_delegation", NULL, false, "GSSAPI is not supported"},
    {"ssl_ciphers", "HIGH* DEFAULT* ALL*", true,
	"TLS uses only ciphers with forward secrecy, and AES-GCM or ChaCha20"},
    {"ssl_prefer_server_ciphers ssl_dh_params_file", NULL, false,
	"the server chooses a cipher with elliptic curves"},
    {"ssl_ecdh_curve", "prime256v1", false, "OpenSSL chooses the curve"},
    {"ssl_max_protocol_version", "TLSv1.3 " EMPTY, false,
	"TLS 1.3 is always offered"},
    {"ssl_crl_dir", EMPTY, false, "revocation lists must be in ssl_crl_file"},
    {"ssl_passphrase_command*", NULL, true,
	"the private key must not have a passphrase"},
    {"listen_addresses", "[*] 0.0.0.0", true,
	"the configuration of each gateway chooses its addresses"},
};

static bool
matches(const char *patterns, const char *text)
{
	while (*patterns) {
		size_t len = strcspn(patterns, " ");
		char pattern[PATTERN_MAX] = "";

		ASSERT(len < sizeof pattern);
		memcpy(pattern, patterns, len);
		if (fnmatch(pattern, text, FNM_CASEFOLD) == 0)
			return true;
		patterns += len + (patterns[len] == ' ');
	}
	return false;
}

static bool
allows(const struct rule *r, const char *value)
{
	bool on;

	if (!r->values)
		return true;
	if (gw_setting_parse_bool(value, &on))
		value = on ? "on" : "off";
	return matches(r->values, *value ? value : EMPTY);
}

struct err *
gw_postgres_ignores(struct arena *a, const char *name, const char *value,
    struct gw_ignored *out)
{
	const struct rule *r = rules, *end = r + sizeof rules / sizeof *rules;

	*out = (struct gw_ignored){.why = NULL};
	/* Names with a period belong to applications and to skaidb. */
	if (strchr(name, '.') && !gw_setting_name(NULL, name))
		return NULL;
	while (r < end && !matches(r->names, name))
		r++;
	if (r == end)
		return NULL;
	if (value && matches("*_libraries", name) && matches(GUARDS, value))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "parameter \"%s\" names a module that restricts access, "
		    "which skaidb cannot load: %s",
		    name, value);
	if (value && !allows(r, value))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "parameter \"%s\" cannot be set to \"%s\": %s", name, value,
		    r->why);
	*out = (struct gw_ignored){r->why, r->warns};
	return NULL;
}

bool
gw_postgres_restricts(const char *name)
{
	return matches("*_preload_libraries ssl_crl_dir listen_addresses "
		       "hba_file ident_file unix_socket_*",
	    name);
}

bool
gw_postgres_is_list(const char *name)
{
	return matches("*_preload_libraries log_destination listen_addresses "
		       "synchronous_standby_names",
	    name);
}

bool
gw_postgres_is_local(const char *name)
{
	return matches("ssl ssl_*_file ssl_min_protocol_version port hba_file "
		       "ident_file unix_socket_* external_pid_file",
	    name);
}
