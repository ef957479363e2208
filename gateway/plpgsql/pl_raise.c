/* RAISE, ASSERT and GET DIAGNOSTICS. */
#include "base/arena_room.h"
#include "expr/guarded.h"
#include "gateway/plpgsql/frame.h"
#include "gateway/session/statement_log.h"
#include "gateway/session/txn/txn_nested.h"
#include "gateway/settings/settings_checks.h"

#define NO_ACTIVE_HANDLER "0Z002"
#define RAISE_EXCEPTION   "P0001"
#define ASSERT_FAILURE    "P0004"
/* An error is copied outside guards on its way to a handler or the client. */
#define ERROR_COPIES 4u

/* Where an error keeps an item other than its SQLSTATE. */
static const char **
item_of(struct err *e, int item)
{
	const char **items[] = {[PL_MESSAGE] = &e->message,
	    [PL_DETAIL] = &e->detail,
	    [PL_HINT] = &e->hint,
	    [PL_COLUMN] = &e->column,
	    [PL_CONSTRAINT] = &e->constraint,
	    [PL_DATATYPE] = &e->datatype,
	    [PL_TABLE] = &e->table,
	    [PL_SCHEMA] = &e->schema,
	    [PL_CONTEXT] = &e->context};

	ASSERT(item >= PL_MESSAGE && item <= PL_CONTEXT);
	return items[item];
}

static struct err *
append(struct pl_frame *f, struct buf *text, struct val v, const char *null)
{
	if (v.null)
		buf_str(text, str_c(null));
	else
		TRY(ex_output(text, text->arena, gw_pl_settings(f), v, false));
	return arena_room(text->arena, ERROR_COPIES * text->len);
}

static struct err *
text_of(struct pl_frame *f, struct arena *a, struct val v, const char *null,
    const char **out)
{
	struct buf text;

	buf_init(&text, a);
	TRY(append(f, &text, v, null));
	*out = buf_cstr(&text);
	return NULL;
}

static struct err *
format(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const char **out)
{
	struct buf text;
	uint32_t next = 0;

	buf_init(&text, a);
	for (const char *c = s->raise->format; *c; c++) {
		struct val v;

		if (c[0] != '%' || c[1] == '%') {
			buf_u8(&text, (uint8_t)*c);
			c += *c == '%';
			continue;
		}
		TRY(gw_pl_eval(f, a, s->args.items[next++], 0, &v));
		TRY(append(f, &text, v, "<NULL>"));
	}
	*out = buf_cstr(&text);
	return NULL;
}

static struct err *
evaluate_items(struct pl_frame *f, struct arena *a, const struct pl_stmt *s,
    const char *items[PL_RAISE_OPTIONS])
{
	size_t bytes = 0;

	items[PL_SQLSTATE] = s->raise->condition;
	if (s->raise->format)
		TRY(format(f, a, s, &items[PL_MESSAGE]));
	for (int i = 0; i < PL_RAISE_OPTIONS; i++) {
		struct val v;

		if (!s->raise->options[i])
			continue;
		if (items[i] || s->raise->repeated >> i & 1)
			return ERR(a, ERRCODE_SYNTAX_ERROR,
			    "RAISE option already specified: %s",
			    sql_pl_raise_options[i]);
		TRY(gw_pl_eval(f, a, s->raise->options[i], 0, &v));
		if (v.null)
			return ERR(a, ERRCODE_NULL_VALUE_NOT_ALLOWED,
			    "RAISE statement option cannot be null");
		TRY(text_of(f, a, v, "", &items[i]));
	}
	for (int i = 0; i < PL_RAISE_OPTIONS; i++)
		bytes += items[i] ? strlen(items[i]) : 0;
	return arena_room(a, ERROR_COPIES * bytes);
}

static struct err *
raise_again(struct pl_frame *f, struct arena *a)
{
	if (!f->handled)
		return ERR(a, NO_ACTIVE_HANDLER,
		    "RAISE without parameters cannot be used outside an "
		    "exception handler");
	f->located = true;
	return err_copy(a, f->handled);
}

bool
gw_pl_has_raised(const struct err *e)
{
	return e->file && strcmp(e->file, __FILE__) == 0;
}

static const char *const level_names[] = {[PL_DEBUG] = "debug",
    [PL_LOG] = "log",
    [PL_INFO] = "info",
    [PL_NOTICE] = "notice",
    [PL_WARNING] = "warning"};

struct err *
gw_pl_raise(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	const char *items[PL_RAISE_OPTIONS] = {0}, *sqlstate;
	enum pl_level level;
	struct err *e;

	if (!s->raise)
		return raise_again(f, a);
	level = s->raise->level;
	sqlstate = level == PL_EXCEPTION ? RAISE_EXCEPTION
		   : level == PL_WARNING ? ERRCODE_WARNING
					 : ERRCODE_SUCCESSFUL_COMPLETION;
	TRY(evaluate_items(f, a, s, items));
	if (items[PL_SQLSTATE])
		TRY(sql_pl_condition(a, items[PL_SQLSTATE], &sqlstate));
	e = ERR(a, sqlstate, "%s",
	    items[PL_SQLSTATE] ? items[PL_SQLSTATE] : sqlstate);
	for (int i = PL_MESSAGE; i < PL_RAISE_OPTIONS; i++)
		if (items[i])
			*item_of(e, i) = items[i];
	if (level == PL_EXCEPTION)
		return e;
	e->severity = level == PL_WARNING  ? ERR_WARNING
		      : level == PL_NOTICE ? ERR_NOTICE
					   : ERR_INFO;
	e->context = gw_pl_stack(f, a, NULL);
	gw_log_raise(f->session, level_names[level], e);
	if (level <= PL_LOG)
		return gw_nested_log(f->session, a, e, level == PL_DEBUG);
	return gw_nested_notice(f->session, a, e);
}

struct err *
gw_pl_assert(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	struct val message = val_null(EX_TEXT);
	const char *text;
	bool holds;

	if (!gw_setting_flag(
		gw_session_settings(f->session), "plpgsql.check_asserts", true))
		return NULL;
	TRY(gw_pl_test(f, a, s->sql, &holds));
	if (holds)
		return NULL;
	if (s->args.n)
		TRY(gw_pl_eval(f, a, s->args.items[0], 0, &message));
	TRY(text_of(f, a, message, "assertion failed", &text));
	return ERR(a, ASSERT_FAILURE, "%s", text);
}

static bool
lists(const struct gw_session *s, const char *setting, const char *check)
{
	const char *list = gw_setting_get(gw_session_settings(s), setting);

	while (list && *list) {
		struct str word = str_of(list, strcspn(list, ", "));

		if (str_ieq(word, str_c(check)) || str_ieq(word, STR("all")))
			return true;
		list += word.len + (list[word.len] != 0);
	}
	return false;
}

struct err *
gw_pl_extra_check(struct pl_frame *f, const char *check, struct err *e)
{
	if (lists(f->session, "plpgsql.extra_errors", check))
		return e;
	e->severity = ERR_WARNING;
	if (lists(f->session, "plpgsql.extra_warnings", check))
		gw_session_notice(f->session, e);
	return NULL;
}

bool
gw_pl_has_extra_check(const struct pl_frame *f, const char *check)
{
	return lists(f->session, "plpgsql.extra_errors", check) ||
	       lists(f->session, "plpgsql.extra_warnings", check);
}

static struct val
diagnostic(struct pl_frame *f, struct arena *a, int item)
{
	const char *text;

	if (item == PL_ROW_COUNT)
		return val_int(EX_INT8, (int64_t)f->row_count);
	if (item == PL_ROUTINE_OID)
		return val_int(EX_OID, f->in->routine);
	if (item == PL_CALL_STACK)
		text = gw_pl_stack(f, a, NULL);
	else if (item == PL_CONTEXT)
		text = gw_pl_stack(f, a, f->handled->context);
	else if (item == PL_SQLSTATE)
		text = f->handled->sqlstate;
	else
		text = *item_of(err_copy(a, f->handled), item);
	return val_str(EX_TEXT, str_c(text ? text : ""));
}

struct err *
gw_pl_diagnostics(struct pl_frame *f, struct arena *a, const struct pl_stmt *s)
{
	if (s->stacked && !f->handled)
		return ERR(a, NO_ACTIVE_HANDLER,
		    "GET STACKED DIAGNOSTICS cannot be used outside an "
		    "exception handler");
	for (const struct pl_target *t = s->targets; t; t = t->next)
		TRY(gw_pl_assign(f, a, t, diagnostic(f, a, t->item)));
	return NULL;
}
