#include "base/text_file.h"

#include <ctype.h>
#include <fcntl.h>
#include <unistd.h>

#define PIECE_BYTES 4096
#define PIECES_MAX  16

struct str
text_without_bom(struct str text)
{
	const struct str bom = STR("\xef\xbb\xbf");

	return str_has_prefix(text, bom) ? str_skip(text, bom.len) : text;
}

struct str
text_next_line(struct str *rest)
{
	struct str line = {rest->p, 0};

	if (!rest->len)
		return line;
	while (line.len < rest->len && line.p[line.len] != '\n' &&
	       line.p[line.len] != '\r')
		line.len++;
	*rest = str_skip(*rest, line.len);
	*rest = str_skip(*rest, str_has_prefix(*rest, STR("\r\n")) ? 2 : 1);
	return line;
}

struct str
text_trimmed(struct str text)
{
	while (text.len && isspace((uint8_t)text.p[text.len - 1]))
		text.len--;
	while (text.len && isspace((uint8_t)text.p[0]))
		text = str_skip(text, 1);
	return text;
}

const char *
text_problem(struct str text)
{
	return text.len && memchr(text.p, 0, text.len)
		   ? "the file contains a zero byte: save it as UTF-8 text"
		   : NULL;
}

/* A file in DER format has zero bytes too, but no byte order mark. */
static const char *
pem_problem(struct str piece, bool is_first)
{
	if (is_first && (str_has_prefix(piece, STR("\xff\xfe")) ||
			    str_has_prefix(piece, STR("\xfe\xff"))))
		return text_problem(piece);
	for (size_t i = 1; i + 1 < piece.len; i++)
		if (piece.p[i - 1] == '-' && piece.p[i] == '\r' &&
		    piece.p[i + 1] != '\n' && piece.p[i + 1] != '\r')
			return "the lines of the PEM file end with a carriage "
			       "return: save it with LF or CR LF";
	return NULL;
}

const char *
text_pem_problem(const char *path)
{
	int fd = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
	const char *problem = NULL;
	char piece[PIECE_BYTES];
	ssize_t n;

	if (fd < 0)
		return NULL;
	for (int i = 0; !problem && i < PIECES_MAX &&
			(n = read(fd, piece, sizeof piece)) > 0;
	     i++)
		problem = pem_problem(str_of(piece, (size_t)n), i == 0);
	/* The file may hold a private key. */
	explicit_bzero(piece, sizeof piece);
	(void)close(fd);
	return problem;
}
