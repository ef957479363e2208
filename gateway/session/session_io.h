/* The client's connection and encoding, as far as COPY needs them. */
#ifndef GATEWAY_SESSION_SESSION_IO_H
#define GATEWAY_SESSION_SESSION_IO_H

#include "expr/text/charset.h"
#include "gateway/session/portal.h"
#include "wire/msg.h"

struct gw_copy_input {
	struct str data;     /* may be empty */
	struct arena *arena; /* holds it until the next message */
	bool last;
};
/* Waits for the client's next message during COPY FROM STDIN. */
struct err *gw_session_copy_read(
    struct gw_portal *p, struct gw_copy_input *out);
/* The buffer that gathers messages for the client. */
struct buf *gw_session_output(struct gw_session *s);
/* For a caller that has flushed that buffer and speaks for the session. */
struct stream *gw_session_stream(struct gw_session *s);
/* Hands gathered output to the stream; waits for a slow client. */
void gw_session_flush(struct gw_session *s);
/* The same once GW_OUT_CHUNK has gathered: 57014 or 08006 when the client went
 * away or cancelled while it had to be waited for. What the client took is
 * progress of the statement. */
struct err *gw_session_push(struct gw_session *s, struct arena *a);
/* As gw_session_notice. Returns false if the statement will restart and must
 * give the notice again. */
bool gw_session_try_notice(struct gw_session *s, const struct err *e);

/* The client's encoding; UTF-8 until the startup parameters are applied. */
const struct ex_charset *gw_session_charset(const struct gw_session *s);
/* As ex_recv, for bytes whose text is in the encoding `c`. */
struct err *gw_charset_recv(struct arena *a, const struct ex_charset *c,
    uint32_t type, struct str bytes, struct val *out);
/* Appends a value that is not NULL in the encoding `c`, in binary form or as
 * text. `a` is for errors and scratch memory. */
struct err *gw_charset_put(struct buf *b, struct arena *a,
    const struct ex_charset *c, const struct ex_env *env, struct val v,
    bool binary);
/* Appends an ErrorResponse or NoticeResponse in the encoding `c`. */
void gw_charset_error(
    struct buf *b, const struct ex_charset *c, const struct err *e);

#endif
