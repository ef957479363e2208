/* The settings with which a process opens its file stores. */
#ifndef BASE_FILESTORE_CONF_H
#define BASE_FILESTORE_CONF_H

#include "base/conf.h"

/* clang-format off */
#define FILESTORE_CONF_ITEMS \
    {"backup.key_file", CONF_TEXT, "", 0, 0, "FILE", \
	"File with the keys for backups and archives, one on each line, as " \
	"64 hexadecimal digits. The first key encrypts, and all decrypt. " \
	"Empty: no encryption."}, \
    {"backup.allow_unencrypted", CONF_BOOL, "off", 0, 0, NULL, \
	"Read unencrypted backup files although backup.key_file is set. " \
	"Anyone who can write to the store can forge such files."}, \
    {"s3.endpoint", CONF_TEXT, "", 0, 0, "URL", \
	"Server for s3:// addresses: https://host[:port] or " \
	"http://host[:port]. Empty: such addresses are refused."}, \
    {"s3.region", CONF_TEXT, "us-east-1", 0, 0, "NAME", \
	"Region for which requests to S3 are signed."}, \
    {"s3.access_key_id", CONF_TEXT, "", 0, 0, "ID", \
	"Access key id for S3."}, \
    {"s3.secret_access_key", CONF_TEXT, "", 0, 0, "KEY", \
	"Secret access key for S3. Set it in the file or the environment, " \
	"because other users can see a command line."}, \
    {"s3.session_token", CONF_TEXT, "", 0, 0, "TOKEN", \
	"Session token of temporary credentials for S3; empty: none."}, \
    {"s3.credentials_file", CONF_TEXT, "", 0, 0, "FILE", \
	"File with the credentials for S3, in the format of AWS's shared " \
	"credentials file. It is read for each request, and replaces " \
	"s3.access_key_id, s3.secret_access_key and s3.session_token."}, \
    {"s3.web_identity_token_file", CONF_TEXT, "", 0, 0, "FILE", \
	"File with a token that is exchanged for temporary credentials for " \
	"S3. It replaces s3.access_key_id. Empty: " \
	"AWS_WEB_IDENTITY_TOKEN_FILE, if no other credentials are set."}, \
    {"s3.role_arn", CONF_TEXT, "", 0, 0, "ARN", \
	"Role that the web identity assumes; empty: AWS_ROLE_ARN."}, \
    {"s3.role_session_name", CONF_TEXT, "", 0, 0, "NAME", \
	"Name of the web identity's session; empty: AWS_ROLE_SESSION_NAME, " \
	"or else skaidb."}, \
    {"s3.sts_endpoint", CONF_TEXT, "", 0, 0, "URL", \
	"Token service for the web identity. Empty: AWS_ENDPOINT_URL_STS, " \
	"AWS_ENDPOINT_URL, or AWS's regional service if s3.endpoint is at " \
	"AWS."}, \
    {"s3.server_side_encryption", CONF_TEXT, "", 0, 0, "KIND", \
	"Encryption that the S3 server is asked for: AES256, aws:kms or " \
	"aws:kms:dsse. Empty: aws:kms if s3.kms_key_id is set, and " \
	"otherwise the bucket's default."}, \
    {"s3.kms_key_id", CONF_TEXT, "", 0, 0, "ID", \
	"Id, alias or ARN of the KMS key with which the S3 server encrypts; " \
	"empty: the server's default key."}, \
    {"s3.ca_file", CONF_TEXT, "", 0, 0, "FILE", \
	"Certificate authorities that are trusted for the S3 server and " \
	"the token service; empty: those of the system."}, \
    {"s3.path_style", CONF_BOOL, "on", 0, 0, NULL, \
	"Name the bucket in the path of a request. Off: in the host name."}, \
    {"s3.part_size", CONF_BYTES, "5MB", 1 << 16, 64 << 20, "SIZE", \
	"Larger files are uploaded to S3 in parts of this size. Most " \
	"servers require at least 5MB."}, \
    {"s3.timeout", CONF_DURATION, "20s", 100000, 3600ll * 1000000, "TIME", \
	"A request to S3 fails if it neither ends nor transfers another " \
	"64kB within this time."}, \
    {"s3.retries", CONF_INT, "5", 0, 20, "N", \
	"How often a request to S3 is repeated after a temporary failure."}, \
    {"s3.retry_time", CONF_DURATION, "10min", 0, 86400ll * 1000000, "TIME", \
	"How long a request to S3 is repeated beyond s3.retries while the " \
	"server throttles it, or while expired credentials await their " \
	"renewal."}
/* clang-format on */

/* Checks the settings, and makes filestore_open use them. Call it before
 * threads start; `c` must last as long as the process. Without this call there
 * are only unencrypted directories. */
struct err *filestore_setup(struct arena *a, const struct conf *c);
/* A conf_checker that lets a reload change the credentials and the server-side
 * encryption for S3. */
struct conf_candidate;
struct err *filestore_check_option(
    struct arena *a, const struct conf *c, struct conf_candidate *x);
/* Puts those options into effect, also for open stores. After an error the
 * previous values stay in use. */
struct err *filestore_reload(struct arena *a, const struct conf *c);

/* For the simulator: filestore_open gives the folders of `root` for the
 * addresses below its path, and fails for others. NULL ends that. */
struct filestore;
void filestore_simulate(struct filestore *root);

#endif
