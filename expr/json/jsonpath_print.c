/* The normalized text of a path. */
#include "expr/json/json_int.h"
#include "expr/json/jsonpath.h"

static void print(struct buf *b, const struct jp_node *n, bool enclose);

static int
precedence(enum jp_kind k)
{
	if (k <= JP_AND)
		return (int)k;
	if (k <= JP_STARTS_WITH)
		return 2;
	if (k < JP_ADD || k > JP_MINUS)
		return 6;
	return k <= JP_SUB ? 3 : k <= JP_MOD ? 4 : 5;
}

static void
print_operand(struct buf *b, const struct jp_node *of, const struct jp_node *n)
{
	print(b, n, precedence(n->kind) <= precedence(of->kind));
}

static void
print_operator(struct buf *b, const struct jp_node *n)
{
	if (n->kind == JP_PLUS || n->kind == JP_MINUS) {
		buf_str(b, str_c(ex_jsonpath_name(n->kind)));
		print_operand(b, n, n->left);
		return;
	}
	print_operand(b, n, n->left);
	buf_printf(b, " %s ", ex_jsonpath_name(n->kind));
	if (n->right)
		print_operand(b, n, n->right);
	else
		json_quote(b, n->text);
	if (n->flags.len)
		buf_printf(b, " flag \"%.*s\"", STR_FMT(n->flags));
}

static void
print_between(
    struct buf *b, const char *open, const struct jp_node *n, const char *close)
{
	buf_str(b, str_c(open));
	print(b, n, false);
	buf_str(b, str_c(close));
}

static void
print_level(struct buf *b, const char *before, uint32_t level)
{
	if (level == JP_LAST)
		buf_printf(b, "%slast", before);
	else
		buf_printf(b, "%s%u", before, level);
}

static void
print_accessor(struct buf *b, const struct jp_node *n)
{
	if (n->kind >= JP_TYPE) {
		buf_printf(b, ".%s(", ex_jsonpath_name(n->kind));
		if (n->text.p)
			json_quote(b, n->text);
		if (n->left)
			print(b, n->left, false);
		if (n->right)
			print_between(b, ",", n->right, "");
		buf_u8(b, ')');
	} else if (n->kind == JP_MEMBER) {
		buf_u8(b, '.');
		json_quote(b, n->text);
	} else if (n->kind == JP_FILTER) {
		print_between(b, "?(", n->left, ")");
	} else if (n->kind == JP_ELEMENTS) {
		for (uint32_t i = 0; i < n->n; i++) {
			print_between(
			    b, i ? "," : "[", n->subscripts[i].from, "");
			if (n->subscripts[i].to)
				print_between(
				    b, " to ", n->subscripts[i].to, "");
		}
		buf_u8(b, ']');
	} else if (n->kind != JP_DESCENDANTS) {
		buf_str(b, n->kind == JP_ANY_MEMBER ? STR(".*") : STR("[*]"));
	} else if (n->first == 0 && n->last == JP_LAST) {
		buf_str(b, STR(".**"));
	} else {
		print_level(b, ".**{", n->first);
		if (n->last != n->first)
			print_level(b, " to ", n->last);
		buf_u8(b, '}');
	}
}

static void
print_head(struct buf *b, const struct jp_node *n)
{
	switch (n->kind) {
	case JP_NOT:
		print_between(b, "!(", n->left, ")");
		break;
	case JP_IS_UNKNOWN:
		print_between(b, "(", n->left, ") is unknown");
		break;
	case JP_EXISTS:
		print_between(b, "exists (", n->left, ")");
		break;
	case JP_LITERAL:
		buf_str(b, n->text);
		break;
	case JP_VARIABLE:
		buf_u8(b, '$');
		json_quote(b, n->text);
		break;
	case JP_ROOT:
	case JP_CURRENT:
		buf_u8(b, n->kind == JP_ROOT ? '$' : '@');
		break;
	case JP_LAST_INDEX:
		buf_str(b, STR("last"));
		break;
	default:
		print_operator(b, n);
	}
}

static void
print(struct buf *b, const struct jp_node *n, bool enclose)
{
	if (n->kind == JP_LITERAL)
		enclose = n->next && json_kind(n->text) == JSON_NUMBER;
	else if (n->kind > JP_LITERAL)
		enclose = false;
	else if (n->kind >= JP_NOT && n->kind <= JP_EXISTS)
		enclose = n->next != NULL;
	else
		enclose |= n->next != NULL;
	if (enclose)
		buf_u8(b, '(');
	print_head(b, n);
	if (enclose)
		buf_u8(b, ')');
	for (n = n->next; n; n = n->next)
		print_accessor(b, n);
}

void
ex_jsonpath_print(struct buf *b, const struct jp_path *path)
{
	if (path->strict)
		buf_str(b, STR("strict "));
	print(b, path->root, true);
}
