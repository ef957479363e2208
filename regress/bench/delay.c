/* Delays packets: reads each packet that is routed to a tun device, and writes
 * it back to that device after a fixed time. network.py sets up the routes.
 *
 * Usage: delay DEVICE
 *
 * Each line of the standard input sets the one-way delay in microseconds, and
 * is answered with an empty line. The program exits at the end of that input.
 * Packets leave in the order of their arrival, and never before they are due.
 */
#include <err.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <poll.h>
#include <sched.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#define NS_PER_US     1000
#define NS_PER_SECOND 1000000000
/* The largest IP packet, and room for the virtio header before it. */
#define PACKET_MAX (65536 + 64)
/* Above this many queued bytes, new packets wait in the kernel. */
#define QUEUE_MAX (64 << 20)
/* If a packet is due this soon, arrivals do not wake the program. Under load
 * this batches the work, and adds at most this time to a packet's delay. */
#define BATCH_NS 100000

struct packet {
	struct packet *next;
	int64_t due_ns;
	size_t len;
	char bytes[];
};

struct queue {
	struct packet *head, **tail;
	size_t bytes;
};

static int64_t
now_ns(void)
{
	struct timespec t;

	clock_gettime(CLOCK_MONOTONIC, &t);
	return (int64_t)t.tv_sec * NS_PER_SECOND + t.tv_nsec;
}

/* With the virtio header the kernel computes no checksums, as on loopback. */
static int
open_device(const char *name)
{
	struct ifreq request = {
	    .ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR};
	int fd = open("/dev/net/tun", O_RDWR | O_NONBLOCK);

	(void)snprintf(request.ifr_name, sizeof(request.ifr_name), "%s", name);
	if (fd < 0 || ioctl(fd, TUNSETIFF, &request) != 0 ||
	    ioctl(fd, TUNSETOFFLOAD, TUN_F_CSUM) != 0)
		err(1, "could not create the tun device %s", name);
	return fd;
}

/* Packets that are read together get one due time, and so leave together. */
static void
receive(int device, struct queue *q, int64_t delay_ns)
{
	static char buffer[PACKET_MAX];
	struct packet **first = q->tail;
	int64_t due_ns;

	while (q->bytes < QUEUE_MAX) {
		ssize_t len = read(device, buffer, sizeof(buffer));
		struct packet *p;

		if (len < 0 && errno == EAGAIN)
			break;
		if (len < 0)
			err(1, "could not read a packet");
		p = malloc(sizeof(*p) + (size_t)len);
		if (p == NULL)
			err(1, "could not queue a packet");
		p->next = NULL;
		p->len = (size_t)len;
		memcpy(p->bytes, buffer, p->len);
		*q->tail = p;
		q->tail = &p->next;
		q->bytes += p->len;
	}
	due_ns = now_ns() + delay_ns;
	for (struct packet *p = *first; p != NULL; p = p->next)
		p->due_ns = due_ns;
}

static void
deliver(int device, struct queue *q)
{
	while (q->head != NULL && q->head->due_ns <= now_ns()) {
		struct packet *p = q->head;

		if (write(device, p->bytes, p->len) < 0)
			err(1, "could not write a packet");
		q->head = p->next;
		if (q->head == NULL)
			q->tail = &q->head;
		q->bytes -= p->len;
		free(p);
	}
}

/* Waits until a packet arrives or is due. Returns true if a command came. */
static bool
await_work(int device, const struct queue *q)
{
	struct pollfd fds[] = {{.fd = STDIN_FILENO, .events = POLLIN},
	    {.fd = device, .events = POLLIN}};
	struct timespec timeout = {0};
	bool arrivals = true;

	if (q->head != NULL) {
		int64_t left = q->head->due_ns - now_ns();

		if (left > 0) {
			timeout.tv_sec = left / NS_PER_SECOND;
			timeout.tv_nsec = left % NS_PER_SECOND;
		}
		arrivals = left > BATCH_NS && q->bytes < QUEUE_MAX;
	}
	if (ppoll(fds, arrivals ? 2 : 1, q->head ? &timeout : NULL, NULL) < 0 &&
	    errno != EINTR)
		err(1, "could not wait for packets");
	return fds[0].revents != 0;
}

/* Returns the new delay. The caller sends one command at a time. */
static int64_t
read_command(void)
{
	char line[32], *end;
	long us;

	if (fgets(line, sizeof(line), stdin) == NULL)
		exit(0);
	us = strtol(line, &end, 10);
	if (end == line || *end != '\n' || us < 0 || us > INT32_MAX)
		errx(1, "a delay must be a number of microseconds");
	if (write(STDOUT_FILENO, "\n", 1) != 1)
		err(1, "could not answer");
	return (int64_t)us * NS_PER_US;
}

int
main(int argc, char **argv)
{
	static struct queue q = {.tail = &q.head};
	struct sched_param priority = {.sched_priority = 1};
	int64_t delay_ns = 0;
	int device;

	if (argc != 2)
		errx(2, "usage: delay DEVICE");
	device = open_device(argv[1]);
	/* A packet that is due must not wait for a processor. */
	if (sched_setscheduler(0, SCHED_FIFO, &priority) != 0)
		warn(
		    "no real-time priority, so the delay will grow under load");
	(void)prctl(PR_SET_TIMERSLACK, 1);
	for (;;) {
		if (await_work(device, &q))
			delay_ns = read_command();
		deliver(device, &q);
		receive(device, &q, delay_ns);
	}
}
