/* The grammar of the SQL/JSON path language, by recursive descent. After an
 * error the lexer gives only JP_T_END, so the parser unwinds by itself. */
#include "expr/json/json_int.h"
#include "expr/json/jsonpath.h"
#include "expr/numeric/digits.h"
#include "expr/numeric/numeric.h"
#include "expr/text/are.h"
#include "expr/text/text_int.h"

struct parser {
	struct jp_lexer l;
	int depth, filters, subscripts;
	const char *misplaced; /* reported if the syntax is right */
	bool newer;
};

const char *
ex_jsonpath_name(enum jp_kind kind)
{
	static const char *const names[JP_KINDS] = {"||", "&&", "==", "!=", "<",
	    "<=", ">", ">=", "starts with", "like_regex", [JP_ADD] = "+", "-",
	    "*", "/", "%", "+", "-", [JP_TYPE] = "type", "size", "abs", "floor",
	    "ceiling", "double", "keyvalue", "datetime", "date", "time",
	    "time_tz", "timestamp", "timestamp_tz", "bigint", "boolean",
	    "decimal", "integer", "number", "string"};

	ASSERT(names[kind]);
	return names[kind];
}

static void
syntax_error(struct parser *p)
{
	ex_jsonpath_refuse(&p->l, "syntax error");
}

static void
too_deep(struct parser *p)
{
	ex_jsonpath_fail(&p->l, ERR(p->l.arena, ERRCODE_STATEMENT_TOO_COMPLEX,
				    "stack depth limit exceeded"));
}

/* Whether the token is this symbol or keyword. */
static bool
sees(const struct parser *p, const char *text)
{
	bool word = text[0] >= 'a' && text[0] <= 'z';

	return p->l.token == (word ? JP_T_WORD : JP_T_SYMBOL) &&
	       str_ieq(p->l.value, str_c(text));
}

static bool
eat(struct parser *p, const char *text)
{
	if (!sees(p, text))
		return false;
	ex_jsonpath_next(&p->l);
	return true;
}

static void
expect(struct parser *p, const char *text)
{
	if (!eat(p, text))
		syntax_error(p);
}

static struct str
take(struct parser *p, enum jp_token token)
{
	struct str value = p->l.token == token ? p->l.value : STR("");

	if (p->l.token != token)
		syntax_error(p);
	ex_jsonpath_next(&p->l);
	return value;
}

/* Takes the operator if it is one of the kinds first to last. */
static bool
eat_operator(
    struct parser *p, enum jp_kind first, enum jp_kind last, enum jp_kind *out)
{
	for (*out = first; *out <= last; ++*out)
		if (eat(p, ex_jsonpath_name(*out)) ||
		    (*out == JP_NE && eat(p, "<>")))
			return true;
	return false;
}

static struct jp_node *
node(struct parser *p, enum jp_kind kind, struct jp_node *left,
    struct jp_node *right)
{
	struct jp_node *n = NEW(p->l.arena, struct jp_node);
	struct err *err = arena_check(p->l.arena);

	*n = (struct jp_node){.kind = kind, .left = left, .right = right};
	n->height = left ? left->height + 1 : 0;
	if (right && right->height >= n->height)
		n->height = right->height + 1;
	if (n->height > JP_DEPTH_MAX)
		too_deep(p);
	if (err)
		ex_jsonpath_fail(&p->l, err);
	return n;
}

static bool
is_predicate(const struct jp_node *n)
{
	return n->kind <= JP_EXISTS && !n->next;
}

/* Checks that n, which has just been read, is or is not a predicate. */
static struct jp_node *
checked(struct parser *p, struct jp_node *n, bool predicate)
{
	if (is_predicate(n) != predicate)
		syntax_error(p);
	return n;
}

static struct jp_node *disjunction(struct parser *p);
static struct jp_node *sum(struct parser *p);

static struct jp_node *
nested(struct parser *p, struct jp_node *(*rule)(struct parser *p))
{
	struct jp_node *n;

	/* One level here is a descent through all the rules. */
	if (++p->depth > JP_DEPTH_MAX / 2)
		too_deep(p);
	n = rule(p);
	p->depth--;
	return n;
}

static struct jp_node *
parenthesized(struct parser *p, bool predicate)
{
	struct jp_node *n;

	expect(p, "(");
	n = checked(p, nested(p, predicate ? disjunction : sum), predicate);
	expect(p, ")");
	return n;
}

/* ---- accessors ---- */

static struct jp_node *
subscript(struct parser *p, struct jp_node *list)
{
	struct jp_node *n = checked(p, nested(p, sum), false);

	if (n->height >= list->height)
		list->height = n->height + 1;
	return n;
}

static struct jp_node *
subscripts(struct parser *p)
{
	bool all = eat(p, "*");
	struct jp_node *n =
	    node(p, all ? JP_ANY_ELEMENT : JP_ELEMENTS, NULL, NULL);

	p->subscripts++;
	while (!all && (!n->n || eat(p, ","))) {
		struct jp_subscript s = {subscript(p, n), NULL};

		if (eat(p, "to"))
			s.to = subscript(p, n);
		n->subscripts = arena_more(
		    p->l.arena, n->subscripts, n->n, &n->cap, sizeof s);
		n->subscripts[n->n++] = s;
	}
	p->subscripts--;
	expect(p, "]");
	return n;
}

static void set_number(
    struct parser *p, struct jp_node *n, struct str text, bool negate);

static struct jp_node *
integer(struct parser *p, bool negate)
{
	struct jp_node *n = node(p, JP_LITERAL, NULL, NULL);
	struct str v = p->l.value;
	int radix = num_radix(v);

	if (p->l.token != JP_T_NUMBER ||
	    num_digits_end(v, radix == 10 ? 0 : 2, radix) < v.len)
		syntax_error(p);
	else
		set_number(p, n, v, negate);
	ex_jsonpath_next(&p->l);
	return n;
}

static uint32_t
level(struct parser *p)
{
	struct str near = p->l.near;
	uint64_t v = 0;

	if (eat(p, "last"))
		return JP_LAST;
	if (!str_u64(integer(p, false)->text, &v) || v > INT32_MAX) {
		p->l.near = near;
		syntax_error(p);
	}
	return (uint32_t)v;
}

static struct jp_node *
descendants(struct parser *p)
{
	struct jp_node *n = node(p, JP_DESCENDANTS, NULL, NULL);

	n->last = JP_LAST;
	if (eat(p, "{")) {
		n->first = level(p);
		n->last = eat(p, "to") ? level(p) : n->first;
		expect(p, "}");
	}
	return n;
}

static struct jp_node *
signed_integer(struct parser *p)
{
	return integer(p, !eat(p, "+") && eat(p, "-"));
}

static void
decimal_arguments(struct parser *p, struct jp_node *n)
{
	n->left = signed_integer(p);
	if (eat(p, ","))
		n->right = signed_integer(p);
	if (sees(p, ","))
		ex_jsonpath_fail(&p->l,
		    err_detail(ERR(p->l.arena, ERRCODE_SYNTAX_ERROR,
				   "invalid input syntax for type jsonpath"),
			".decimal() can only have an optional "
			"precision[,scale]."));
}

/* Reads what follows a method's opening parenthesis. */
static void
arguments(struct parser *p, struct jp_node *n)
{
	n->text = STR_NONE;
	if (n->kind == JP_DATETIME && p->l.token == JP_T_STRING)
		n->text = take(p, JP_T_STRING);
	else if (n->kind == JP_DECIMAL && !sees(p, ")"))
		decimal_arguments(p, n);
	else if (n->kind >= JP_TIME && n->kind <= JP_TIMESTAMP_TZ &&
		 !sees(p, ")"))
		n->left = integer(p, false);
	expect(p, ")");
	p->newer |= n->kind > JP_DATETIME || ex_jsonpath_names_zone(n->text);
}

/* Reads what follows a dot. */
static struct jp_node *
member(struct parser *p)
{
	struct jp_node *n;
	bool word;

	if (eat(p, "*"))
		return node(p, JP_ANY_MEMBER, NULL, NULL);
	if (eat(p, "**"))
		return descendants(p);
	ex_jsonpath_expect_key(&p->l);
	word = p->l.token == JP_T_WORD;
	n = node(p, JP_MEMBER, NULL, NULL);
	n->text = take(p, word ? JP_T_WORD : JP_T_STRING);
	for (enum jp_kind k = JP_TYPE; word && k < JP_KINDS; k++) {
		if (!str_ieq(n->text, str_c(ex_jsonpath_name(k))) ||
		    !eat(p, "("))
			continue;
		n->kind = k;
		arguments(p, n);
		break;
	}
	return n;
}

static struct jp_node *
accessors(struct parser *p, struct jp_node *head)
{
	struct jp_node *tail = head;

	while (tail->next)
		tail = tail->next;
	for (;; tail = tail->next) {
		if (eat(p, ".")) {
			tail->next = member(p);
		} else if (eat(p, "[")) {
			tail->next = subscripts(p);
		} else if (eat(p, "?")) {
			p->filters++;
			tail->next =
			    node(p, JP_FILTER, parenthesized(p, true), NULL);
			p->filters--;
		} else {
			return head;
		}
		if (tail->next->height > head->height)
			head->height = tail->next->height;
	}
}

/* ---- operands ---- */

/* Sets the literal n to a number, negated or not. */
static void
set_number(struct parser *p, struct jp_node *n, struct str text, bool negate)
{
	struct str x;
	struct err *err = num_parse_spelled(p->l.arena, text, &x);
	struct buf b;

	p->newer |= p->l.token == JP_T_NUMBER && p->l.spelled;
	if (err) {
		ex_jsonpath_fail(&p->l, err);
		return;
	}
	buf_init(&b, p->l.arena);
	num_text(&b, negate ? num_neg(p->l.arena, x) : x);
	n->text = buf_view(&b);
}

static struct jp_node *
primary(struct parser *p)
{
	struct jp_node *n = node(p, JP_LITERAL, NULL, NULL);
	struct str v = p->l.value;
	struct buf b;

	if (p->l.token == JP_T_NUMBER) {
		set_number(p, n, v, false);
	} else if (p->l.token == JP_T_STRING) {
		buf_init(&b, p->l.arena);
		json_quote(&b, v);
		n->text = buf_view(&b);
	} else if (p->l.token == JP_T_VARIABLE) {
		n->kind = JP_VARIABLE;
		n->text = v;
	} else if (sees(p, "$")) {
		n->kind = JP_ROOT;
	} else if (sees(p, "@")) {
		n->kind = JP_CURRENT;
		if (!p->filters && !p->misplaced)
			p->misplaced = "@ is not allowed in root expressions";
	} else if (sees(p, "last")) {
		n->kind = JP_LAST_INDEX;
		if (!p->subscripts && !p->misplaced)
			p->misplaced =
			    "LAST is allowed only in array subscripts";
	} else if (p->l.token == JP_T_WORD &&
		   (str_eq(v, STR("null")) || str_eq(v, STR("true")) ||
		       str_eq(v, STR("false")))) {
		n->text = v;
	} else {
		syntax_error(p);
	}
	ex_jsonpath_next(&p->l);
	return n;
}

static struct jp_node *
operand(struct parser *p)
{
	struct jp_node *n;

	if (!eat(p, "("))
		return accessors(p, primary(p));
	n = nested(p, disjunction);
	expect(p, ")");
	if (!is_predicate(n) || !eat(p, "is"))
		return accessors(p, n);
	expect(p, "unknown");
	return node(p, JP_IS_UNKNOWN, n, NULL);
}

static struct jp_node *
signed_operand(struct parser *p)
{
	enum jp_kind sign;
	struct jp_node *n;

	if (!eat_operator(p, JP_PLUS, JP_MINUS, &sign))
		return operand(p);
	n = checked(p, nested(p, signed_operand), false);
	if (n->kind != JP_LITERAL || n->next ||
	    json_kind(n->text) != JSON_NUMBER)
		return node(p, sign, n, NULL);
	set_number(p, n, n->text, sign == JP_MINUS);
	return n;
}

/* ---- operators ---- */

/* Operands joined from the left by the operators first to last. */
static struct jp_node *
chain(struct parser *p, struct jp_node *(*rule)(struct parser *p),
    enum jp_kind first, enum jp_kind last)
{
	bool logical = first <= JP_AND;
	struct jp_node *n = rule(p);
	enum jp_kind op;

	while (is_predicate(n) == logical && eat_operator(p, first, last, &op))
		n = node(p, op, n, checked(p, rule(p), logical));
	return n;
}

static struct jp_node *
product(struct parser *p)
{
	return chain(p, signed_operand, JP_MUL, JP_MOD);
}

static struct jp_node *
sum(struct parser *p)
{
	return chain(p, product, JP_ADD, JP_SUB);
}

static bool
has_flag(struct str flags, char letter)
{
	return flags.len && memchr(flags.p, letter, flags.len);
}

unsigned
ex_jsonpath_regex_flags(const struct jp_node *n)
{
	unsigned flags = has_flag(n->flags, 'i') ? EX_ARE_ICASE : 0;

	if (has_flag(n->flags, 'q'))
		return flags | EX_ARE_LITERAL;
	return flags | (has_flag(n->flags, 's') ? 0 : EX_ARE_NEWLINE_STOP) |
	       (has_flag(n->flags, 'm') ? EX_ARE_NEWLINE_ANCHOR : 0);
}

static struct err *
check_regex(struct arena *a, struct jp_node *n, struct str flags)
{
	static const char letters[] = "ismxq";
	struct ex_ctx ctx = {.arena = a};
	struct ex_are *re;
	struct buf b;

	for (struct str s = flags; s.len; s = str_skip(s, 1))
		if (!has_flag(str_c(letters), s.p[0]))
			return err_detail(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"invalid input syntax for type jsonpath"),
			    "Unrecognized flag character \"%.*s\" in "
			    "LIKE_REGEX predicate.",
			    (int)ex_char_len(s), s.p);
	if (has_flag(flags, 'x') && !has_flag(flags, 'q'))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "XQuery \"x\" flag (expanded regular expressions) is not "
		    "implemented");
	buf_init(&b, a);
	for (const char *c = letters; *c; c++)
		if (has_flag(flags, *c))
			buf_u8(&b, (uint8_t)*c);
	n->flags = buf_view(&b);
	TRY(ex_are_open(
	    &ctx, n->text, ex_jsonpath_regex_flags(n), STR(""), &re));
	ex_are_close(re);
	return NULL;
}

static struct jp_node *
like_regex(struct parser *p, struct jp_node *left)
{
	struct jp_node *n = node(p, JP_LIKE_REGEX, left, NULL);
	struct err *err;

	n->text = take(p, JP_T_STRING);
	err = check_regex(
	    p->l.arena, n, eat(p, "flag") ? take(p, JP_T_STRING) : STR(""));
	if (err)
		ex_jsonpath_fail(&p->l, err);
	return n;
}

static struct jp_node *
comparison(struct parser *p)
{
	bool negated = eat(p, "!");
	struct jp_node *n;
	enum jp_kind op;

	if (eat(p, "exists"))
		n = node(p, JP_EXISTS, parenthesized(p, false), NULL);
	else
		n = negated ? parenthesized(p, true) : sum(p);
	if (negated)
		return node(p, JP_NOT, n, NULL);
	if (is_predicate(n))
		return n;
	if (eat_operator(p, JP_EQ, JP_GE, &op))
		return node(p, op, n, checked(p, sum(p), false));
	if (eat(p, "like_regex"))
		return like_regex(p, n);
	if (!eat(p, "starts"))
		return n;
	expect(p, "with");
	if (p->l.token != JP_T_STRING && p->l.token != JP_T_VARIABLE)
		syntax_error(p);
	return node(p, JP_STARTS_WITH, n, primary(p));
}

static struct jp_node *
conjunction(struct parser *p)
{
	return chain(p, comparison, JP_AND, JP_AND);
}

static struct jp_node *
disjunction(struct parser *p)
{
	return chain(p, conjunction, JP_OR, JP_OR);
}

struct err *
ex_jsonpath_parse(struct arena *a, struct str text, struct jp_path *out)
{
	struct parser p = {.l = {.arena = a, .rest = text}};

	*out = (struct jp_path){0};
	ex_jsonpath_next(&p.l);
	if (p.l.token == JP_T_END && !p.l.err)
		return ERR(a, ERRCODE_INVALID_TEXT_REPRESENTATION,
		    "invalid input syntax for type jsonpath: \"%.*s\"",
		    STR_FMT(text));
	out->strict = !eat(&p, "lax") && eat(&p, "strict");
	out->root = disjunction(&p);
	take(&p, JP_T_END);
	out->newer = p.newer;
	if (!p.l.err && p.misplaced)
		return ERR(a, ERRCODE_SYNTAX_ERROR, "%s", p.misplaced);
	return p.l.err;
}
