/* The views of the authentication files, and pg_reload_conf. The views read the
 * files as they are now, so that an edit can be checked before a reload. */
#include <arpa/inet.h>

#include "base/program.h"
#include "gateway/auth/auth.h"
#include "gateway/system/caller.h"
#include "gateway/system/skaidb/facts.h"

#define V4_BYTES 12u /* of the prefix that maps IPv4 into IPv6 */

static void
set_names(struct gw_fill *f, const char *column, const struct gw_field *field)
{
	struct str *names = NEW_N(f->scratch, struct str, field->n);

	for (uint32_t i = 0; i < field->n; i++)
		names[i] = field->tokens[i].text;
	gw_set_strs(f, column, names, field->n);
}

static void
set_ip(struct gw_fill *f, const char *column, const uint8_t addr[16], bool ipv4)
{
	char *text = arena_alloc(f->scratch, INET6_ADDRSTRLEN);

	gw_set_text(f, column,
	    inet_ntop(ipv4 ? AF_INET : AF_INET6, ipv4 ? addr + V4_BYTES : addr,
		text, INET6_ADDRSTRLEN));
}

static void
set_address(struct gw_fill *f, const struct gw_hba_rule *r)
{
	uint8_t mask[16] = {0};

	if (r->hosts != GW_HBA_NETWORK) {
		gw_set_text(f, "address", gw_hba_hosts_name(r->hosts));
		return;
	}
	for (unsigned i = 0; i < r->network.bits; i++)
		mask[i / 8] |= (uint8_t)(0x80u >> i % 8);
	set_ip(f, "address", r->network.addr, r->ipv4);
	set_ip(f, "netmask", mask, r->ipv4);
}

static void
set_options(struct gw_fill *f, const struct gw_hba_rule *r)
{
	struct str *options = NEW_N(
	    f->scratch, struct str, 3 + GW_LDAP_SHOWN_MAX + GW_OAUTH_OPTIONS);
	uint32_t n = 0;

	if (r->map.len)
		options[n++] = str_c(
		    arena_printf(f->scratch, "map=%.*s", STR_FMT(r->map)));
	if (r->clientcert != GW_HBA_NO_CERT)
		options[n++] = r->clientcert == GW_HBA_VERIFY_CA
				   ? STR("clientcert=verify-ca")
				   : STR("clientcert=verify-full");
	if (r->by_dn)
		options[n++] = STR("clientname=DN");
	if (r->ldap)
		n += gw_ldap_show(f->scratch, r->ldap, options + n);
	if (r->oauth)
		n += gw_oauth_show(f->scratch, r->oauth, options + n);
	if (n)
		gw_set_strs(f, "options", options, n);
}

static struct err *
read_lines(struct gw_fill *f, const char *path, struct gw_lines *out)
{
	*out = (struct gw_lines){0};
	return *path ? gw_lines_read(f->arena, gw_lines_file, path, out) : NULL;
}

static struct err *
fill_rules(struct gw_fill *f)
{
	const struct gw_auth_conf *c =
	    gw_auth_conf(gw_session_worker(f->session)->auth);
	struct gw_lines lines;
	struct gw_hba hba;
	uint32_t valid = 0;

	TRY(read_lines(f, c->hba_file, &lines));
	gw_hba_parse(f->arena, &lines, &hba);
	for (uint32_t i = 0; i < hba.n; i++) {
		const struct gw_hba_rule *r = &hba.rules[i];
		const char *error = gw_auth_rule_error(c, r);

		gw_set_text(f, "file_name", c->hba_file);
		gw_set_int(f, "line_number", r->line);
		if (!error) {
			gw_set_int(f, "rule_number", ++valid);
			gw_set_text(f, "type", gw_hba_type_name(r->type));
			set_names(f, "database", &r->databases);
			set_names(f, "user_name", &r->users);
			if (r->type != GW_HBA_LOCAL)
				set_address(f, r);
			gw_set_text(
			    f, "auth_method", gw_hba_method_name(r->method));
			set_options(f, r);
		}
		gw_set_text(f, "error", error);
		TRY(gw_emit(f));
	}
	return NULL;
}

static struct err *
fill_mappings(struct gw_fill *f)
{
	struct gw_lines lines;
	struct gw_ident ident;
	const char *file =
	    gw_auth_conf(gw_session_worker(f->session)->auth)->ident_file;
	uint32_t valid = 0;

	TRY(read_lines(f, file, &lines));
	gw_ident_parse(f->arena, &lines, &ident);
	for (uint32_t i = 0; i < ident.n; i++) {
		const struct gw_ident_entry *m = &ident.entries[i];

		gw_set_text(f, "file_name", file);
		gw_set_int(f, "line_number", m->line);
		if (!m->error) {
			gw_set_int(f, "map_number", ++valid);
			gw_set_str(f, "map_name", m->map);
			gw_set_str(f, "sys_name", m->system);
			gw_set_str(f, "pg_username", m->role.text);
		}
		gw_set_text(f, "error", m->error);
		TRY(gw_emit(f));
	}
	return NULL;
}

static const struct gw_relation relations[] = {
    {.oid = 12114,
	.name = "pg_hba_file_rules",
	.columns = "line_number int4, type text, database text[], "
		   "user_name text[], address text, netmask text, "
		   "auth_method text, options text[], error text",
	.fill = fill_rules,
	.rows = 10,
	.restricted = true},
    {.oid = 12118,
	.name = "pg_ident_file_mappings",
	.columns = "line_number int4, map_name text, sys_name text, "
		   "pg_username text, error text",
	.fill = fill_mappings,
	.rows = 10,
	.restricted = true},
};
GW_RELATIONS(auth);

BODY(reload_conf)
{
	struct gw_session *s;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_running_session(ctx, &s));
	if (!gw_session_info(s).superuser)
		return ERR(ctx->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "permission denied for function pg_reload_conf");
	/* The session's next transaction then has all values of ALTER SYSTEM,
	 * whichever gateway has stored them. */
	if (gw_session_stmt(s))
		(void)gw_catalog_confirm(gw_session_worker(s)->catalog,
		    gw_facts_deadline(gw_session_stmt(s)));
	program_request_reload();
	ex_set_bool(out, true);
	return NULL;
}

BODY(conf_load_time)
{
	struct gw_caller call;
	uint64_t us;

	UNUSED(args);
	UNUSED(n);
	TRY(gw_caller_of(ctx, &call));
	us = gw_auth_reloaded_us(gw_session_worker(call.session)->auth);
	ex_set_int(
	    out, gw_timestamp_of(
		     us ? us : gw_session_worker(call.session)->started_us));
	return NULL;
}

static const struct ex_func funcs[] = {
    FN_STABLE(2034, "pg_conf_load_time", conf_load_time, EX_TIMESTAMPTZ),
    FN_VOLATILE(2621, "pg_reload_conf", reload_conf, EX_BOOL),
};
GW_FUNCTIONS(auth);
