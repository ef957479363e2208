#include "storage/runtime/frames.h"

struct err *
st_frame_decode(
    struct arena *a, struct str bytes, struct cl_frame *f, void **msg)
{
	TRY(cl_frame_read(a, bytes, f));
	if (cl_msg_decode(a, f->kind, f->body, msg))
		*msg = NULL;
	return NULL;
}

void
st_send_stamped(struct st_node *n, struct net_conn *to, struct arena *a,
    struct cl_frame head, const void *msg)
{
	size_t body = cl_msg_size(head.kind, msg);
	size_t len = CL_FRAME_HEADER + body + CL_FRAME_TRAILER;
	uint8_t *frame = net_reserve(n->world, to, a, len);

	head.catalog = cl_catalog_version(n->catalog.snap);
	head.slots = n->catalog.slots_version;
	cl_frame_write_header(frame, &head);
	cl_msg_write(frame + CL_FRAME_HEADER, body, head.kind, msg);
	net_send_reserved(n->world, to, frame, len, cl_frame_seal);
}

void
st_send(struct st_node *n, struct net_conn *to, struct arena *a,
    uint64_t request, uint8_t flags, enum cl_msg_kind kind, const void *msg)
{
	struct cl_frame head = {.kind = (uint16_t)kind,
	    .flags = flags,
	    .request = request,
	    .stamp = st_now(n)};

	st_send_stamped(n, to, a, head, msg);
}
