/* link PORT...: a network namespace that reaches these ports of the caller's 127.0.0.1 over a slow link.
 *
 *   far namespace -- TUN -- two packet queues -- TUN -- near namespace -- TCP relay -- caller's loopback
 *
 * This process creates both namespaces and changes nothing in the caller's. /proc/PID/ns/net is the far one.
 * Each input line, "ROUND_TRIP_MICROSECONDS MEGABITS_PER_SECOND", sets the link and is answered with "ok".
 * A rate of 0 drops all packets. The process exits at the end of its input. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <err.h>
#include <fcntl.h>
#include <linux/if_tun.h>
#include <net/if.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

/* Large packets save CPU time. A full queue leaves packets to the device, which drops the excess. */
enum { MTU = 9000, QUEUE_PACKETS = 2048 };
static const long SECOND = 1000000000;

struct direction { int from, to; };
struct packet { long due_ns; ssize_t length; char bytes[MTU]; };

static _Atomic long one_way_ns, megabits;
static int caller_namespace;

static int check(int result, const char *action) {
  if (result < 0) err(1, "cannot %s", action);
  return result;
}

static pthread_t spawn(void *(*function)(void *), void *argument) {
  pthread_t thread;
  if (pthread_create(&thread, NULL, function, argument)) errx(1, "cannot start a thread");
  return thread;
}

static long now_ns(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * SECOND + now.tv_nsec;
}

static void *carry_packets(void *argument) {
  const struct direction *direction = argument;
  struct packet *queue = calloc(QUEUE_PACKETS, sizeof *queue);
  if (!queue) err(1, "cannot allocate a queue");
  for (long head = 0, tail = 0, busy_until_ns = 0;;) {
    struct packet *first = &queue[head % QUEUE_PACKETS], *next = &queue[tail % QUEUE_PACKETS];
    long wait_ns = head == tail ? SECOND : first->due_ns - now_ns();
    if (wait_ns <= 0) {
      if (megabits && write(direction->to, first->bytes, first->length) < 0) warn("dropped a packet");
      head++;
      continue;
    }
    struct pollfd input = {.fd = direction->from, .events = POLLIN};
    struct timespec limit = {wait_ns / SECOND, wait_ns % SECOND};
    if (ppoll(&input, tail - head < QUEUE_PACKETS, &limit, NULL) <= 0) continue;
    next->length = check(read(direction->from, next->bytes, MTU), "read a packet");
    long rate = megabits, now = now_ns();
    if (rate) {
      busy_until_ns = (busy_until_ns > now ? busy_until_ns : now) + next->length * 8000 / rate;
      next->due_ns = busy_until_ns + one_way_ns;
      tail++;
    }
  }
  return NULL;
}

static void *copy_stream(void *argument) {
  const struct direction *direction = argument;
  char bytes[1 << 16];
  ssize_t length;
  setsockopt(direction->to, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
  do length = read(direction->from, bytes, sizeof bytes);
  while (length > 0 && send(direction->to, bytes, length, MSG_NOSIGNAL) == length);
  shutdown(direction->to, length == 0 ? SHUT_WR : SHUT_RDWR);
  return NULL;
}

static void *relay_connection(void *argument) {
  int client = (long)argument, server = check(socket(AF_INET, SOCK_STREAM, 0), "create a socket");
  struct sockaddr_in address;
  check(getsockname(client, &address, &(socklen_t){sizeof address}), "read an address");
  if (connect(server, &address, sizeof address) == 0) {
    struct direction up = {client, server}, down = {server, client};
    pthread_t upward = spawn(copy_stream, &up);
    copy_stream(&down);
    pthread_join(upward, NULL);
  }
  close(client);
  close(server);
  return NULL;
}

/* The listener stays in the near namespace, while this thread's new sockets are in the caller's. */
static void *accept_connections(void *listener) {
  check(setns(caller_namespace, CLONE_NEWNET), "return to the caller's namespace");
  for (;;) {
    long client = check(accept((long)listener, NULL, NULL), "accept a connection");
    pthread_detach(spawn(relay_connection, (void *)client));
  }
  return NULL;
}

static void relay_port(int port) {
  struct sockaddr_in address = {
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK)}};
  long listener = check(socket(AF_INET, SOCK_STREAM, 0), "create a socket");
  check(bind(listener, &address, sizeof address), "bind a port");
  check(listen(listener, SOMAXCONN), "listen");
  spawn(accept_connections, (void *)listener);
}

/* Moves this thread into a new namespace, and returns its end of the link. */
static int enter_namespace(const char *address, const char *last_command) {
  check(unshare(CLONE_NEWNET), "create a network namespace");
  int device = check(open("/dev/net/tun", O_RDWR), "open /dev/net/tun");
  struct ifreq request = {.ifr_name = "link0", .ifr_flags = IFF_TUN | IFF_NO_PI};
  check(ioctl(device, TUNSETIFF, &request), "create a TUN device");
  char script[512];
  snprintf(script, sizeof script,
           "echo 1 >/proc/sys/net/ipv4/conf/link0/route_localnet && ip address add %s/30 dev link0"
           " && ip link set link0 up mtu %d && %s", address, MTU, last_command);
  if (system(script)) errx(1, "failed: %s", script);
  return device;
}

int main(int count, char **arguments) {
  caller_namespace = check(open("/proc/self/ns/net", O_RDONLY), "open the network namespace");
  int near = enter_namespace("10.84.0.1", "ip link set lo up");
  for (int i = 1; i < count; i++) relay_port(atoi(arguments[i]));
  int far = enter_namespace("10.84.0.2", "ip route add 127.0.0.1 dev link0");
  struct direction up = {far, near}, down = {near, far};
  spawn(carry_packets, &up);
  spawn(carry_packets, &down);
  for (long round_trip_us, rate; scanf("%ld %ld", &round_trip_us, &rate) == 2;) {
    one_way_ns = round_trip_us * 500;
    megabits = rate;
    puts("ok");
    fflush(stdout);
  }
  exit(0);
}
