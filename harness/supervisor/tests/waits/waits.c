/* Makes every timed system call wait for argv[1] milliseconds, and prints how long each took on the program's clock. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <linux/futex.h>
#include <mqueue.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/sem.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <sys/uio.h>
#include <unistd.h>

#define BILLION 1000000000L
/* The C library may be older than these calls. */
#define IO_PGETEVENTS 333
#define EPOLL_PWAIT2 441
#define FUTEX_WAITV 449

static long ms;

static long now(int clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec * BILLION + time.tv_nsec;
}
static struct timespec split(long ns) { return (struct timespec){ns / BILLION, ns % BILLION}; }

static struct timespec *span(void) {
    static struct timespec time;
    time = split(ms * 1000000);
    return &time;
}
static struct timeval *span_us(void) {
    static struct timeval time;
    time = (struct timeval){ms / 1000, ms % 1000 * 1000};
    return &time;
}
static struct timespec *deadline(int clock) {
    static struct timespec time;
    time = split(now(clock) + ms * 1000000);
    return &time;
}

/* Runs a call that must return `expected`, which is negative for an error. A call that the kernel lacks is left out. */
#define WAIT(name, expected, call)                                                  \
    do {                                                                            \
        long start = now(CLOCK_MONOTONIC), result = (call);                         \
        if (result == -1) result = -errno;                                          \
        if (result == -ENOSYS) break;                                               \
        if (result != (expected)) exit(fprintf(stderr, "%s: %ld\n", name, result)); \
        printf("%s %ld\n", name, (now(CLOCK_MONOTONIC) - start + 999999) / 1000000); \
    } while (0)

static void sleeps(void) {
    WAIT("nanosleep", 0, syscall(SYS_nanosleep, span(), 0));
    WAIT("clock_nanosleep", 0, syscall(SYS_clock_nanosleep, CLOCK_REALTIME, 0, span(), 0));
    int clocks[] = {CLOCK_REALTIME, CLOCK_MONOTONIC, CLOCK_BOOTTIME, CLOCK_TAI};
    for (int i = 0; i < 4; i++)
        WAIT("clock_nanosleep:absolute", 0, syscall(SYS_clock_nanosleep, clocks[i], TIMER_ABSTIME, deadline(clocks[i]), 0));
    sigset_t signals;
    sigemptyset(&signals);
    WAIT("rt_sigtimedwait", -EAGAIN, syscall(SYS_rt_sigtimedwait, &signals, 0, span(), 8));
}

static void polls(void) {
    int ends[2], epoll = epoll_create1(0);
    assert(pipe(ends) == 0);
    struct pollfd entry = {ends[0], POLLIN};
    struct epoll_event event;
    WAIT("poll", 0, syscall(SYS_poll, &entry, 1, ms));
    WAIT("ppoll", 0, syscall(SYS_ppoll, &entry, 1, span(), 0, 8));
    WAIT("epoll_wait", 0, syscall(SYS_epoll_wait, epoll, &event, 1, ms));
    WAIT("epoll_pwait", 0, syscall(SYS_epoll_pwait, epoll, &event, 1, ms, 0, 8));
    WAIT("epoll_pwait2", 0, syscall(EPOLL_PWAIT2, epoll, &event, 1, span(), 0, 8));
    fd_set set = {0};
    FD_SET(ends[0], &set);
    WAIT("select", 0, syscall(SYS_select, ends[0] + 1, &set, 0, 0, span_us()));
    WAIT("pselect6", 0, syscall(SYS_pselect6, 0, 0, 0, 0, span(), 0));

    /* The set must survive the slices that pass before the descriptor is ready. */
    int timer = timerfd_create(CLOCK_MONOTONIC, 0);
    FD_SET(timer, &set);
    WAIT("select:ready", 1,
         (timerfd_settime(timer, 0, &(struct itimerspec){{0}, *span()}, 0), select(timer + 1, &set, 0, 0, &(struct timeval){3600})));
}

static void *own_for_ever(void *word) {
    *(volatile int *)word = gettid();
    for (;;) pause();
}

static void futexes(void) {
    int word = 0, other = 0;
    WAIT("futex:wait", -ETIMEDOUT, syscall(SYS_futex, &word, FUTEX_WAIT_PRIVATE, 0, span()));
    WAIT("futex:bitset", -ETIMEDOUT, syscall(SYS_futex, &word, FUTEX_WAIT_BITSET, 0, deadline(CLOCK_MONOTONIC), 0, -1));
    WAIT("futex:bitset:realtime", -ETIMEDOUT,
         syscall(SYS_futex, &word, FUTEX_WAIT_BITSET | FUTEX_CLOCK_REALTIME, 0, deadline(CLOCK_REALTIME), 0, -1));
    WAIT("futex:requeue_pi", -ETIMEDOUT, syscall(SYS_futex, &word, FUTEX_WAIT_REQUEUE_PI, 0, deadline(CLOCK_MONOTONIC), &other));
    uint64_t waiter[3] = {0, (uint64_t)&word, 2};
    WAIT("futex_waitv", -ETIMEDOUT, syscall(FUTEX_WAITV, waiter, 1, 0, deadline(CLOCK_MONOTONIC), CLOCK_MONOTONIC));

    static volatile int lock;
    pthread_t owner;
    pthread_create(&owner, 0, own_for_ever, (void *)&lock);
    while (!lock) sched_yield();
    WAIT("futex:lock_pi", -ETIMEDOUT, syscall(SYS_futex, &lock, FUTEX_LOCK_PI, 0, deadline(CLOCK_REALTIME)));
    WAIT("futex:lock_pi2", -ETIMEDOUT, syscall(SYS_futex, &lock, 13, 0, deadline(CLOCK_MONOTONIC)));
}

static void queues(void) {
    int semaphore = semget(IPC_PRIVATE, 1, 0600);
    WAIT("semtimedop", -EAGAIN, syscall(SYS_semtimedop, semaphore, &(struct sembuf){0, -1}, 1, span()));
    semctl(semaphore, 0, IPC_RMID);

    char name[32], byte = 0;
    sprintf(name, "waits-%d", getpid());
    int queue = syscall(SYS_mq_open, name, O_RDWR | O_CREAT, 0600, &(struct mq_attr){0, 1, 1});
    syscall(SYS_mq_unlink, name);
    WAIT("mq_timedreceive", -ETIMEDOUT, syscall(SYS_mq_timedreceive, queue, &byte, 1, 0, deadline(CLOCK_REALTIME)));
    syscall(SYS_mq_timedsend, queue, &byte, 1, 0, 0);
    WAIT("mq_timedsend", -ETIMEDOUT, syscall(SYS_mq_timedsend, queue, &byte, 1, 0, deadline(CLOCK_REALTIME)));

    aio_context_t context = 0;
    struct io_event event;
    syscall(SYS_io_setup, 1, &context);
    WAIT("io_getevents", 0, syscall(SYS_io_getevents, context, 1, 1, &event, span()));
    WAIT("io_pgetevents", 0, syscall(IO_PGETEVENTS, context, 1, 1, &event, span(), 0));
}

static void timers(void) {
    sigset_t signals;
    siginfo_t info;
    sigemptyset(&signals);
    sigaddset(&signals, SIGALRM);
    sigprocmask(SIG_BLOCK, &signals, 0);
    WAIT("setitimer", SIGALRM, (setitimer(ITIMER_REAL, &(struct itimerval){{0}, *span_us()}, 0), sigwaitinfo(&signals, &info)));
    if (ms % 1000 == 0) WAIT("alarm", SIGALRM, (alarm(ms / 1000), sigwaitinfo(&signals, &info)));
    assert(alarm(3600) == 0 && alarm(0) > 3000);

    timer_t timer;
    struct itimerspec left;
    timer_create(CLOCK_REALTIME, &(struct sigevent){{7}, SIGALRM, SIGEV_SIGNAL}, &timer);
    WAIT("timer_settime", 7,
         (timer_settime(timer, 0, &(struct itimerspec){{0}, *span()}, 0), sigwaitinfo(&signals, &info), info.si_value.sival_int));
    assert(info.si_code == SI_TIMER);
    WAIT("timer_settime:absolute", SIGALRM,
         (timer_settime(timer, TIMER_ABSTIME, &(struct itimerspec){{0}, *deadline(CLOCK_REALTIME)}, 0), sigwaitinfo(&signals, &info)));

    uint64_t ticks;
    int descriptor = timerfd_create(CLOCK_REALTIME, 0);
    WAIT("timerfd_settime:absolute", 8,
         (timerfd_settime(descriptor, TFD_TIMER_ABSTIME, &(struct itimerspec){{0}, *deadline(CLOCK_REALTIME)}, 0),
          read(descriptor, &ticks, 8)));

    /* An event loop postpones and disarms its timer all the time. */
    struct itimerspec whole = {{0}, *span()}, half = {{0}, split(ms * 500000)}, hour = {{0}, {3600}}, never = {{0}};
    timerfd_settime(descriptor, 0, &half, 0);
    WAIT("timerfd_settime:postponed", 8, (timerfd_settime(descriptor, 0, &whole, 0), read(descriptor, &ticks, 8)));
    timerfd_settime(descriptor, 0, &hour, 0);
    WAIT("timerfd_settime:advanced", 8, (timerfd_settime(descriptor, 0, &whole, 0), read(descriptor, &ticks, 8)));
    timerfd_settime(descriptor, 0, &half, 0);
    timerfd_settime(descriptor, 0, &never, 0);
    WAIT("timerfd_settime:disarmed", 0, poll(&(struct pollfd){descriptor, POLLIN}, 1, ms));

    /* Expiries that nobody reads add up. */
    struct timespec quarter = split(ms * 250000);
    timerfd_settime(descriptor, 0, &(struct itimerspec){quarter, quarter}, 0);
    WAIT("timerfd_settime:periodic", 0, nanosleep(span(), 0));
    assert(read(descriptor, &ticks, 8) == 8);
    while (ticks < 4) {
        uint64_t more;
        assert(read(descriptor, &more, 8) == 8);
        ticks += more;
    }
    timerfd_settime(descriptor, 0, &(struct itimerspec){{0}, {3600}}, 0);
    assert(timerfd_gettime(descriptor, &left) == 0 && left.it_value.tv_sec > 3000);
}

static int with_timeouts(int socket) {
    setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, span_us(), sizeof(struct timeval));
    setsockopt(socket, SOL_SOCKET, SO_SNDTIMEO, span_us(), sizeof(struct timeval));
    return socket;
}

static void sockets(void) {
    static char data[1 << 16];
    struct iovec part = {data, sizeof data};
    struct mmsghdr message = {{.msg_iov = &part, .msg_iovlen = 1}};
    int ends[2];
    socketpair(AF_UNIX, SOCK_STREAM, 0, ends);
    int end = with_timeouts(ends[0]);
    WAIT("read", -EAGAIN, read(end, data, 1));
    WAIT("readv", -EAGAIN, readv(end, &part, 1));
    WAIT("recvfrom", -EAGAIN, recv(end, data, 1, 0));
    WAIT("recvmsg", -EAGAIN, recvmsg(end, &message.msg_hdr, 0));
    WAIT("recvmmsg", -EAGAIN, recvmmsg(end, &message, 1, 0, 0));
    while (send(end, data, sizeof data, MSG_DONTWAIT) > 0) {}
    WAIT("write", -EAGAIN, write(end, data, 1));
    WAIT("writev", -EAGAIN, writev(end, &part, 1));
    WAIT("sendto", -EAGAIN, send(end, data, 1, 0));
    WAIT("sendmsg", -EAGAIN, sendmsg(end, &message.msg_hdr, 0));
    WAIT("sendmmsg", -EAGAIN, sendmmsg(end, &message, 1, 0));

    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}};
    struct sockaddr *any = (struct sockaddr *)&address;
    socklen_t length = sizeof address;
    int listener = with_timeouts(socket(AF_INET, SOCK_STREAM, 0));
    assert(bind(listener, any, length) == 0 && listen(listener, 0) == 0 && getsockname(listener, any, &length) == 0);
    WAIT("accept", -EAGAIN, accept(listener, 0, 0));
    WAIT("accept4", -EAGAIN, accept4(listener, 0, 0, 0));
    assert(connect(with_timeouts(socket(AF_INET, SOCK_STREAM, 0)), any, length) == 0);
    /* The listener's queue is now full. */
    WAIT("connect", -EINPROGRESS, connect(with_timeouts(socket(AF_INET, SOCK_STREAM, 0)), any, length));
    WAIT("read:inherited", -EAGAIN, read(accept(listener, 0, 0), data, 1));
}

int main(int count, char **arguments) {
    ms = atol(arguments[1]);
    setlinebuf(stdout);
    /* A process gets shortcuts after some calls. */
    for (int i = 0; i < 100; i++) close(open("/dev/null", O_RDONLY));
    puts("ready");
    /* The last function starts a thread, which must inherit the blocked signal. */
    sleeps(), polls(), queues(), timers(), sockets(), futexes();
    return 0;
}
