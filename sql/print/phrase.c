/* Phrases: building them, their parentheses, and writing them out. */
#include <stdarg.h>

#include "sql/parse/pgparse.h"
#include "sql/print/print_int.h"

enum piece_kind { TEXT, PHRASE, ITEM, BREAK, INDENT };

struct sql_piece {
	enum piece_kind kind;
	int amount;
	enum sql_list_place place; /* of an ITEM */
	struct str text;
	const struct sql_phrase *phrase;
};

static void
append(struct sql_printer *p, struct sql_phrase *to, struct sql_piece piece)
{
	to->pieces = arena_more(
	    p->arena, to->pieces, to->n, &to->cap, sizeof *to->pieces);
	to->pieces[to->n++] = piece;
}

static void
append_text(struct sql_printer *p, struct sql_phrase *to, struct str text)
{
	if (text.len)
		append(p, to, (struct sql_piece){TEXT, .text = text});
}

static void
append_list(struct sql_printer *p, struct sql_phrase *to,
    struct sql_phrase *const *items, uint32_t n)
{
	for (uint32_t i = 0; i < n; i++) {
		append_text(p, to, i ? STR(", ") : STR_NONE);
		append(p, to, (struct sql_piece){PHRASE, .phrase = items[i]});
		to->reads_columns |= items[i]->reads_columns;
		to->has_query |= items[i]->has_query || items[i]->is_query;
	}
}

static void
append_format(struct sql_printer *p, struct sql_phrase *to, const char *format,
    va_list ap)
{
	for (const char *at; (at = strchr(format, '%')); format = at + 2) {
		struct sql_phrase *one, **list;
		const char *text;

		append_text(p, to, str_of(format, (size_t)(at - format)));
		if (at[1] == 'p') {
			one = va_arg(ap, struct sql_phrase *);
			append_list(p, to, &one, 1);
		} else if (at[1] == 'l') {
			list = va_arg(ap, struct sql_phrase **);
			append_list(p, to, list, va_arg(ap, uint32_t));
		} else {
			ASSERT(at[1] == 's' || at[1] == 'i');
			text = va_arg(ap, const char *);
			if (at[1] == 'i' && p->session->postgres >= 17 &&
			    sql_pg_is_newer_name(text))
				text = arena_printf(p->arena, "\"%s\"", text);
			else if (at[1] == 'i')
				text = sql_print_ident(p->arena, str_c(text));
			append_text(p, to, str_c(text));
		}
	}
	append_text(p, to, str_c(format));
}

struct sql_phrase *
sql_phrase(struct sql_printer *p, enum sql_form form, const char *format, ...)
{
	struct sql_phrase *x = NEW(p->arena, struct sql_phrase);
	va_list ap;

	x->form = form;
	x->value.typmod = -1;
	va_start(ap, format);
	append_format(p, x, format, ap);
	va_end(ap);
	return x;
}

void
sql_phrase_add(
    struct sql_printer *p, struct sql_phrase *to, const char *format, ...)
{
	va_list ap;

	va_start(ap, format);
	append_format(p, to, format, ap);
	va_end(ap);
}

void
sql_phrase_break(struct sql_printer *p, struct sql_phrase *to, int offset)
{
	append(p, to, (struct sql_piece){BREAK, .amount = offset});
}

void
sql_phrase_item(struct sql_printer *p, struct sql_phrase *to,
    struct sql_phrase *item, enum sql_list_place place)
{
	append_text(p, to, place == SQL_FIRST_TARGET ? STR(" ") : STR(", "));
	append_list(p, to, &item, 1);
	to->pieces[to->n - 1].kind = ITEM;
	to->pieces[to->n - 1].place = place;
}

void
sql_phrase_indent(struct sql_printer *p, struct sql_phrase *to, int by)
{
	append(p, to, (struct sql_piece){INDENT, .amount = by});
}

/* ---- parentheses ---- */

static bool
needs_parentheses(
    const struct sql_phrase *x, enum sql_form parent, int precedence)
{
	bool logic = parent >= SQL_FORM_AND && parent <= SQL_FORM_NOT;

	switch (x->form) {
	case SQL_FORM_OPERATOR:
		if (parent == SQL_FORM_OPERATOR)
			return !precedence || x->precedence < precedence;
		return !logic;
	case SQL_FORM_TEST:
	case SQL_FORM_SUBQUERY:
		return !logic;
	case SQL_FORM_AND:
	case SQL_FORM_NOT:
		return parent != SQL_FORM_AND && parent != SQL_FORM_OR;
	case SQL_FORM_OR:
		return parent != SQL_FORM_OR;
	default:
		return x->form == SQL_FORM_OTHER;
	}
}

struct sql_phrase *
sql_phrase_operand(struct sql_printer *p, struct sql_phrase *x,
    enum sql_form parent, int precedence)
{
	if (!p->pretty || !needs_parentheses(x, parent, precedence))
		return x;
	return sql_phrase(p, SQL_FORM_ATOM, "(%p)", x);
}

struct sql_phrase *
sql_phrase_enclosed(struct sql_printer *p, struct sql_phrase *x)
{
	return p->pretty ? x : sql_phrase(p, x->form, "(%p)", x);
}

/* ---- output ---- */

/* Deeper lines are not indented further, which keeps the text linear in size.
 */
#define INDENT_MAX 80

#define STEPS_PER_BREATH 65536u

#define ITEM_OFFSET (-4)

struct writer {
	struct buf out;
	struct buf moved; /* an item on its way to the next line */
	int level;
	int32_t width;
};

struct frame {
	const struct sql_phrase *phrase;
	uint32_t next;
	int level;
	/* Where the innermost list item starts. Its place is not decided yet,
	 * so its first line is measured from here. */
	size_t start;
	bool after_tall; /* the last item of this phrase took several lines */
};

static void
trim(struct writer *w, const struct frame *in)
{
	while (w->out.len > in->start && w->out.p[w->out.len - 1] == ' ')
		w->out.len--;
}

static void
new_line(struct writer *w, const struct frame *in, int offset)
{
	int spaces = w->level + offset;

	spaces = spaces < 0 ? 0 : spaces > INDENT_MAX ? INDENT_MAX : spaces;
	trim(w, in);
	buf_printf(&w->out, "\n%*s", spaces, "");
}

/* Decides the line of the item that has just been written from `start` on. */
static void
place_item(struct writer *w, struct frame *in, size_t start)
{
	const struct sql_piece *piece = &in->phrase->pieces[in->next - 1];
	size_t line = start, end = w->out.len;
	struct str item;

	if (piece->kind != ITEM || w->width < 0 || start == end)
		return;
	while (line > in->start && w->out.p[line - 1] != '\n')
		line--;
	buf_set(&w->moved, str_skip(buf_view(&w->out), start));
	item = buf_view(&w->moved);
	w->out.len = start;
	if (item.p[0] == '\n')
		trim(w, in);
	else if ((piece->place != SQL_FIRST_TARGET &&
		     end - line > (size_t)w->width) ||
		 (piece->place == SQL_NEXT_TARGET && in->after_tall))
		new_line(w, in, ITEM_OFFSET);
	buf_str(&w->out, item);
	in->after_tall = memchr(item.p + 1, '\n', item.len - 1);
}

static void
write_piece(
    struct writer *w, const struct frame *in, const struct sql_piece *piece)
{
	if (piece->kind == INDENT)
		w->level += piece->amount;
	else if (piece->kind == BREAK)
		new_line(w, in, piece->amount);
	else
		buf_str(&w->out, piece->text);
}

struct err *
sql_phrase_text(
    struct sql_printer *p, const struct sql_phrase *x, struct str *out)
{
	struct frame *stack = NEW(p->arena, struct frame);
	struct writer w = {.width = p->width};
	const struct ex_env *ex = p->session->ex;
	uint32_t n = 1, cap = 1, steps = 0;

	TRY(p->failure);
	buf_init(&w.out, p->arena);
	buf_init(&w.moved, p->arena);
	for (stack[0].phrase = x; n;) {
		struct frame *top = &stack[n - 1];
		const struct sql_piece *piece;

		/* BETWEEN and IN repeat an operand, so nesting multiplies. */
		if (w.out.len > SQL_TEXT_MAX)
			return ERR(p->arena, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
			    "definition is too long to be printed");
		if (++steps % STEPS_PER_BREATH == 0 && ex->breathe)
			TRY(ex->breathe(ex->arg, p->arena));
		if (top->next == top->phrase->n) {
			w.level = top->phrase->is_query ? top->level : w.level;
			if (--n)
				place_item(&w, top - 1, top->start);
			continue;
		}
		piece = &top->phrase->pieces[top->next++];
		if (!piece->phrase) {
			write_piece(&w, top, piece);
			continue;
		}
		stack = arena_more(p->arena, stack, n, &cap, sizeof *stack);
		stack[n] = (struct frame){.phrase = piece->phrase,
		    .level = w.level,
		    .start =
			piece->kind == ITEM ? w.out.len : stack[n - 1].start};
		n++;
	}
	*out = buf_view(&w.out);
	return NULL;
}
