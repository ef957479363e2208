/* Finds the syntax of version 18 in a text. Its keywords are not reserved, so
 * each counts only in a place where a name cannot stand. */
#include "sql/parse/grammar_18.h"

#include "sql/parse/lex.h"

enum command { OTHER, CREATE, CREATE_TABLE, ALTER_TABLE, VACUUM, DEFAULTS };

/* A column, a table constraint, or a sub-command of ALTER TABLE. */
struct element {
	uint32_t n_tokens;   /* so far, after ADD and CONSTRAINT name */
	bool has_constraint; /* of a kind that can take attributes */
	bool foreign, references;
	bool alters_constraint, has_deferral, has_enforcement;
};

struct scan {
	struct arena *arena;
	struct sql_notes *notes;
	struct sql_lexer x;
	char *copy;
	struct sql_token t, before;
	/* Of the current statement. */
	enum command command;
	uint32_t n_tokens, depth;
	struct element element;
};

/* ---- tokens ---- */

static bool
is_word(const struct scan *s, struct sql_token t, const char *word)
{
	return sql_token_is_word(s->x.text, t, word);
}

static bool
is_char(const struct scan *s, struct sql_token t, char c)
{
	return sql_token_is_char(s->x.text, t, c);
}

/* `words` is a list with commas. */
static bool
is_one_of(const struct scan *s, struct sql_token t, const char *words)
{
	struct str list = str_c(words), word;

	while (t.kind == SQL_TOK_WORD && (word = str_next_item(&list)).len)
		if (str_ieq(sql_token_text(s->x.text, t), word))
			return true;
	return false;
}

static bool
is_name(struct sql_token t)
{
	return t.kind == SQL_TOK_WORD || t.kind == SQL_TOK_QUOTED;
}

/* The n-th token after the current one. */
static struct sql_token
ahead(const struct scan *s, int n)
{
	struct sql_lexer x = s->x;
	struct sql_token t = s->t;

	while (n--)
		t = sql_lex_next(&x);
	return t;
}

static void
replace(struct scan *s, size_t start, size_t end, const char *with)
{
	ASSERT(strlen(with) <= end - start);
	if (start < s->notes->first)
		s->notes->first = start;
	memset(s->copy + start, ' ', end - start);
	memcpy(s->copy + start, with, strlen(with));
}

static void
note(struct scan *s, enum sql_note_kind kind, size_t offset, const char *name)
{
	struct sql_notes *all = s->notes;

	all->items = arena_more(
	    s->arena, all->items, all->n, &all->cap, sizeof *all->items);
	all->items[all->n++] = (struct sql_note){kind, offset, name, false};
}

/* Takes out the n tokens from the current one on, and leaves a note there. */
static void
lift(struct scan *s, int n, enum sql_note_kind kind)
{
	const struct sql_token last = ahead(s, n - 1);

	replace(s, s->t.start, last.end, "");
	note(s, kind, s->t.start, NULL);
	s->x.at = last.end;
}

/* ---- constraints ---- */

/* GENERATED ALWAYS AS (expression) [VIRTUAL] */
static void
lift_virtual(struct scan *s)
{
	const struct sql_token as = ahead(s, 2);
	struct sql_lexer x = {s->x.text, as.end};
	struct sql_token t = sql_lex_next(&x);

	if (!is_word(s, ahead(s, 1), "always") || !is_word(s, as, "as") ||
	    !is_char(s, t, '('))
		return;
	for (uint32_t depth = 1; depth && t.kind != SQL_TOK_END;) {
		t = sql_lex_next(&x);
		depth += (uint32_t)(is_char(s, t, '(') - is_char(s, t, ')'));
	}
	t = sql_lex_next(&x);
	if (is_word(s, t, "stored"))
		return;
	replace(s, s->t.start, as.end, "CHECK");
	if (is_word(s, t, "virtual"))
		replace(s, t.start, t.end, "");
	note(s, SQL_NOTE_VIRTUAL, s->t.start, NULL);
}

/* NOT NULL column, or the NOT NULL NO INHERIT of a column. */
static void
lift_not_null(struct scan *s)
{
	const struct sql_token next = ahead(s, 2);

	if (!s->element.n_tokens && is_name(next)) {
		replace(s, s->t.start, next.end, "CHECK(1)");
		note(s, SQL_NOTE_NOT_NULL, s->t.start,
		    sql_token_name(s->arena, s->x.text, next));
		s->x.at = next.end;
		s->element.has_constraint = true;
	} else if (is_word(s, next, "no") &&
		   is_word(s, ahead(s, 3), "inherit")) {
		s->t = next;
		s->x.at = next.end;
		lift(s, 2, SQL_NOTE_NO_INHERIT);
	}
}

static void
lift_enforcement(struct scan *s)
{
	const bool negated = is_word(s, s->t, "not");

	if (!s->element.has_constraint ||
	    !is_word(s, ahead(s, negated), "enforced") ||
	    is_char(s, s->before, '.') || is_char(s, s->before, ':') ||
	    is_one_of(s, s->before,
		"references, constraint, collate, tablespace, index"))
		return;
	s->element.has_enforcement = true;
	lift(s, 1 + negated,
	    negated ? SQL_NOTE_NOT_ENFORCED : SQL_NOTE_ENFORCED);
}

/* The last column in the list of a key. */
static void
lift_period(struct scan *s)
{
	if (!is_char(s, ahead(s, 2), ')'))
		return;
	if (is_word(s, s->t, "without") && is_word(s, ahead(s, 1), "overlaps"))
		lift(s, 2, SQL_NOTE_WITHOUT_OVERLAPS);
	else if (s->element.foreign && is_char(s, s->before, ',') &&
		 is_name(ahead(s, 1)))
		lift(s, 1,
		    s->element.references ? SQL_NOTE_REFERENCED_PERIOD
					  : SQL_NOTE_PERIOD);
}

static void
end_element(struct scan *s)
{
	const struct element *e = &s->element;

	if (e->alters_constraint && e->has_enforcement && !e->has_deferral)
		note(s, SQL_NOTE_KEEPS_DEFERRAL, s->before.start, NULL);
	s->element = (struct element){0};
}

static void
scan_element(struct scan *s)
{
	struct element *e = &s->element;

	if (is_char(s, s->t, ',')) {
		end_element(s);
		return;
	}
	if (s->command == ALTER_TABLE && is_word(s, s->t, "add")) {
		e->n_tokens = 0;
		return;
	}
	if (is_word(s, s->t, "constraint")) {
		e->alters_constraint = is_word(s, s->before, "alter");
		e->has_constraint |= e->alters_constraint;
		s->t = sql_lex_next(&s->x); /* the name */
		return;
	}
	e->foreign |= is_word(s, s->t, "foreign");
	e->references |= is_word(s, s->t, "references");
	e->has_constraint |=
	    is_one_of(s, s->t, "check, references, unique, primary, with");
	e->has_deferral |= is_one_of(s, s->t, "deferrable, initially");
	if (is_word(s, s->t, "generated"))
		lift_virtual(s);
	else if (is_word(s, s->t, "not") && is_word(s, ahead(s, 1), "null"))
		lift_not_null(s);
	else if (is_one_of(s, s->t, "not, enforced"))
		lift_enforcement(s);
	else if (e->alters_constraint && is_word(s, s->t, "inherit"))
		lift(s, 1, SQL_NOTE_INHERIT);
	else if (e->alters_constraint && is_word(s, s->t, "no") &&
		 is_word(s, ahead(s, 1), "inherit"))
		lift(s, 2, SQL_NOTE_DISINHERIT);
	e->n_tokens++;
}

static void
scan_table(struct scan *s)
{
	const uint32_t depth = s->command == CREATE_TABLE;

	if (s->depth == depth)
		scan_element(s);
	else if (s->depth == depth + 1 && is_one_of(s, s->t, "without, period"))
		lift_period(s);
}

/* ---- other statements ---- */

/* RETURNING WITH (OLD AS name, NEW AS name) */
static void
lift_row_names(struct scan *s)
{
	const uint32_t first = s->notes->n;
	struct scan rest = *s;
	struct sql_token t;

	rest.x.at = ahead(s, 1).end;
	do {
		const struct sql_token side = sql_lex_next(&rest.x),
				       as = sql_lex_next(&rest.x),
				       name = sql_lex_next(&rest.x);
		const enum sql_note_kind kind = is_word(s, side, "old")
						    ? SQL_NOTE_OLD_NAME
						    : SQL_NOTE_NEW_NAME;

		t = sql_lex_next(&rest.x);
		if (!is_one_of(s, side, "old, new") || !is_word(s, as, "as") ||
		    !is_name(name) ||
		    !(is_char(s, t, ',') || is_char(s, t, ')'))) {
			s->notes->n = first;
			return;
		}
		note(s, kind, 0, sql_token_name(s->arena, s->x.text, name));
	} while (is_char(s, t, ','));
	replace(s, s->t.start, t.end, "");
	s->x.at = t.end;
	for (uint32_t i = first; i < s->notes->n; i++)
		s->notes->items[i].offset = ahead(s, 1).start;
}

static void
find_command(struct scan *s)
{
	const struct sql_token t = s->t;

	if (!s->n_tokens && is_one_of(s, t, "vacuum, analyze, analyse"))
		s->command = VACUUM;
	else if (is_word(s, t, "create"))
		s->command = CREATE;
	else if (s->command == CREATE && is_word(s, t, "table"))
		s->command = CREATE_TABLE;
	else if (s->command == CREATE &&
		 !is_one_of(s, t, "global, local, temp, temporary, unlogged"))
		s->command = OTHER;
	else if (s->n_tokens == 1 && is_word(s, s->before, "alter"))
		s->command = is_word(s, t, "table")     ? ALTER_TABLE
			     : is_word(s, t, "default") ? DEFAULTS
							: OTHER;
}

static void
scan_token(struct scan *s)
{
	if (is_word(s, s->before, "returning") && is_word(s, s->t, "with") &&
	    is_char(s, ahead(s, 1), '(')) {
		lift_row_names(s);
	} else if (s->command == CREATE_TABLE || s->command == ALTER_TABLE) {
		scan_table(s);
	} else if (s->command == VACUUM && is_word(s, s->t, "only")) {
		replace(s, s->t.start, s->t.end, "");
		note(s, SQL_NOTE_ONLY, ahead(s, 1).start, NULL);
	} else if (s->command == DEFAULTS && is_word(s, s->before, "on") &&
		   is_word(s, s->t, "large") &&
		   is_word(s, ahead(s, 1), "objects")) {
		replace(s, s->t.start, ahead(s, 1).end, "TABLES");
		note(s, SQL_NOTE_LARGE_OBJECTS, s->t.start, NULL);
	}
}

const char *
sql_grammar_18_lift(struct arena *a, const char *sql, struct sql_notes *out)
{
	struct scan s = {a, out, {str_c(sql), 0}, .copy = arena_strdup(a, sql)};

	*out = (struct sql_notes){.first = SIZE_MAX};
	for (; (s.t = sql_lex_next(&s.x)).kind != SQL_TOK_END; s.before = s.t) {
		if (is_char(&s, s.t, ';')) {
			end_element(&s);
			s.command = OTHER;
			s.n_tokens = s.depth = 0;
		} else if (is_char(&s, s.t, '(') || is_char(&s, s.t, '[')) {
			if (!s.depth++ && s.command == CREATE_TABLE)
				end_element(&s);
		} else if (is_char(&s, s.t, ')') || is_char(&s, s.t, ']')) {
			s.depth -= s.depth > 0;
		} else {
			if (!s.depth)
				find_command(&s);
			scan_token(&s);
			s.n_tokens++;
		}
	}
	end_element(&s);
	return out->n ? s.copy : NULL;
}

const struct sql_note *
sql_note_take(struct sql_notes *notes, enum sql_note_kind kind, int offset)
{
	for (uint32_t i = 0; i < notes->n; i++) {
		struct sql_note *n = &notes->items[i];

		if (n->kind == kind && (int)n->offset == offset) {
			n->used = true;
			return n;
		}
	}
	return NULL;
}
