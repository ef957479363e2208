#include "gateway/session/cut_names.h"

#include "base/utf8.h"
#include "gateway/session/session_int.h"
#include "sql/parse/lex.h"

#define NAME_BYTES_MAX  63u
#define SHOWN_BYTES_MAX 1024u
#define NOTICES_MAX     100u
#define TOKENS_PER_TURN 65536u

/* Returns whether it has sent a notice. */
static bool
report(struct gw_session *s, struct str text, struct sql_token t)
{
	struct str whole = str_of(text.p + t.start, t.end - t.start);
	size_t quotes = t.kind == SQL_TOK_QUOTED;
	struct buf name;
	struct err *e;

	/* The length of a U&"..." name depends on its escapes. */
	if (quotes && whole.p[0] != '"')
		return false;
	buf_init(&name, s->msg_arena);
	for (size_t i = quotes;
	     i < whole.len - quotes && name.len <= SHOWN_BYTES_MAX; i++) {
		char c = whole.p[i];

		i += c == '"';
		buf_u8(&name,
		    (uint8_t)(!quotes && c >= 'A' && c <= 'Z' ? c | 0x20 : c));
	}
	if (name.len <= NAME_BYTES_MAX)
		return false;
	e = ERR(s->msg_arena, ERRCODE_NAME_TOO_LONG,
	    "identifier \"%.*s\" will be truncated to \"%.*s\"",
	    STR_FMT(utf8_clip(buf_view(&name), SHOWN_BYTES_MAX)),
	    STR_FMT(utf8_clip(buf_view(&name), NAME_BYTES_MAX)));
	e->severity = ERR_NOTICE;
	if (gw_settings_derived(s->settings)->min_messages == ERR_NOTICE)
		gw_session_error(s, e);
	return true;
}

struct err *
gw_report_cut_names(struct gw_session *s, struct str text)
{
	struct sql_lexer lexer = {text, 0};
	unsigned tokens = 0, notices = 0;

	while (text.len - lexer.at > NAME_BYTES_MAX && notices < NOTICES_MAX) {
		struct sql_token t = sql_lex_next(&lexer);

		if (t.kind == SQL_TOK_END)
			break;
		if ((t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED) &&
		    t.end - t.start > NAME_BYTES_MAX)
			notices += report(s, text, t);
		if (++tokens % TOKENS_PER_TURN)
			continue;
		fiber_yield(s->world);
		if (!s->running && fiber_cancelled(s->fiber)) {
			fiber_uncancel(s->fiber);
			return ERR(s->msg_arena, ERRCODE_QUERY_CANCELED,
			    "canceling statement due to user request");
		}
	}
	return NULL;
}
