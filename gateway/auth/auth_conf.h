/* The settings of client authentication, for the tables of the programs. */
#ifndef GATEWAY_AUTH_AUTH_CONF_H
#define GATEWAY_AUTH_AUTH_CONF_H

#define GW_AUTH_ITEMS                                                          \
	{"hba_file", CONF_TEXT, "", 0, 0, "FILE",                              \
	    "Client authentication rules in the format of pg_hba.conf; "       \
	    "SIGHUP "                                                          \
	    "reloads them. Empty: trust_local applies, and all other clients " \
	    "need a password."},                                               \
	    {"ident_file", CONF_TEXT, "", 0, 0, "FILE",                        \
		"User name maps in the format of pg_ident.conf, for rules "    \
		"with "                                                        \
		"the option map; SIGHUP reloads them."},                       \
	    {"trust_local", CONF_BOOL, "on", 0, 0, NULL,                       \
		"Admit clients on loopback addresses and Unix sockets "        \
		"without a "                                                   \
		"password. Turn it off in production. Ignored if hba_file is " \
		"set."},                                                       \
	    {"authentication_timeout", CONF_DURATION, "60s", 100000,           \
		600ll * 1000000, "TIME",                                       \
		"Maximum time from accepting a client connection to the end "  \
		"of "                                                          \
		"its authentication."},                                        \
	    {"log_connections", CONF_BOOL, "off", 0, 0, NULL,                  \
		"Log successful logins. Failed logins are always logged."},    \
	    {"connections_max", CONF_INT, "1000", 1, 1000000, "N",             \
		"Maximum number of client sessions on this gateway; further "  \
		"logins fail with SQLSTATE 53300."},                           \
	{                                                                      \
		"superuser_reserved_connections", CONF_INT, "0", 0, 1000000,   \
		    "N",                                                       \
		    "Number of the connections_max sessions that only "        \
		    "superusers may "                                          \
		    "use."                                                     \
	}

#endif
