/*
 * Usage: calls SEED COUNT
 *
 * Makes COUNT random system calls in the new directory SEED and writes their results to SEED.out. Seed 0 runs fixed scenarios
 * for behavior that blocks. The output contains nothing that depends on addresses, timing or the host's file system.
 */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

#define COUNT(array) (sizeof(array) / sizeof(*(array)))
#define PICK(array) (array)[next(COUNT(array))]
#define SHOW(call) show(#call, (long) (call))
#define PAGE 4096
enum { FIRST = 5, FDS = 10, PAGES = 8 };

static FILE *out;
static unsigned long state;
static char data[16384], context[128], *arena;
static int epoll_fd;
static volatile int handled[NSIG], last_code;
static sigjmp_buf recovery;

static unsigned next(unsigned bound) {
    state = state * 6364136223846793005UL + 1442695040888963407UL;
    return (state >> 33) % bound;
}

static long show(const char *call, long result) {
    fprintf(out, "%s%s = %ld %s\n", context, call, result, result == -1 ? strerrorname_np(errno) : "");
    return result;
}

/* Replaces the result of a read by a checksum of the data. */
static long digest(long length) {
    unsigned sum = 0;
    for (long i = 0; i < length; i++) sum = sum * 31 + data[i];
    return length <= 0 ? length : length << 32 | sum;
}

static char *fill(int length) {
    for (int i = 0, first = next(256); i < length; i++) data[i] = first + i * 7;
    return data;
}

static long describe(int result, struct stat *s) {
    return result < 0 ? -1 : S_ISREG(s->st_mode) ? s->st_size << 24 | s->st_nlink << 16 | s->st_mode : s->st_mode & S_IFMT;
}

static int type_of(int fd) {
    struct stat s;
    return fstat(fd, &s) < 0 ? -1 : (s.st_mode & S_IFMT);
}

/* The guest kernel does not report ECONNRESET for unread data, and keeps one epoll registration per descriptor number. */
static void prepare_close(int fd) {
    while (recv(fd, data, sizeof data, MSG_DONTWAIT) > 0) {}
    epoll_ctl(epoll_fd, EPOLL_CTL_DEL, fd, NULL);
}

static long list(const char *path) {
    struct dirent **names;
    long sum = 0;
    int count = scandir(path, &names, NULL, alphasort);
    for (int i = 0; i < count; i++) sum = (sum * 31 + names[i]->d_name[0] + strlen(names[i]->d_name)) % 1000003;
    return count < 0 ? -1 : sum;
}

static void path_call(void) {
    static const char *paths[] = {"a", "b", "c", "d", "a", "b", "d/a", "d/b", "d/d", "d/d/a", "a/b", "./b", "d//a"};
    static const int modes[] = {O_RDONLY, O_WRONLY, O_RDWR, O_RDWR};
    static const int extras[] = {0, O_CREAT, O_CREAT, O_CREAT | O_EXCL, O_CREAT | O_TRUNC, O_APPEND, O_NOFOLLOW, O_DIRECTORY};
    const char *p = PICK(paths), *q = PICK(paths);
    int flags = PICK(modes) | PICK(extras), size = next(10000);
    struct stat s;
    sprintf(context, "p=%s q=%s flags=%o size=%d: ", p, q, flags, size);
    switch (next(15)) {
    case 0: SHOW(mkdir(p, 0777)); break;
    case 1: SHOW(rmdir(p)); break;
    case 2: case 3: SHOW(unlink(p)); break;
    case 4: SHOW(rename(p, q)); break;
    case 5: SHOW(link(p, q)); break;
    case 6: if (next(3) == 0) SHOW(symlink(p, q)); break;
    case 7: SHOW(digest(readlink(p, data, 100))); break;
    case 8: SHOW(describe(stat(p, &s), &s)); SHOW(describe(lstat(q, &s), &s)); break;
    case 9: SHOW(truncate(p, size)); break;
    case 10: SHOW(list(p)); break;
    case 11: SHOW(chmod(p, 0700 | size % 0100)); break;
    default: SHOW(open(p, flags, 0666));
    }
}

static void file_call(int fd) {
    int length = next(9000), offset = next(12000), whence = next(3), other = FIRST + next(FDS);
    struct stat s;
    sprintf(context, "fd=%d length=%d offset=%d whence=%d other=%d: ", fd, length, offset, whence, other);
    switch (next(8)) {
    case 0: SHOW(digest(read(fd, data, length))); break;
    case 1: SHOW(write(fd, fill(length), length)); break;
    case 2: SHOW(digest(pread(fd, data, length, offset))); break;
    case 3: SHOW(pwrite(fd, fill(length), length, offset)); break;
    case 4: SHOW(lseek(fd, offset - 4000, whence)); break;
    case 5: SHOW(ftruncate(fd, offset)); break;
    case 6: if (type_of(other) == S_IFSOCK) SHOW(sendfile(other, fd, NULL, 1 + length % 100)); break;
    default: SHOW(describe(fstat(fd, &s), &s));
    }
}

/* Transfers are small, because buffer sizes differ. QEMU itself rejects most writes to an eventfd, whose type is 0. */
static void stream_call(int fd) {
    int length = 1 + next(40), how = next(3), pair[2], available;
    struct iovec parts[] = {{data, length / 2}, {data + length / 2, length - length / 2}};
    sprintf(context, "fd=%d type=%o length=%d how=%d: ", fd, type_of(fd), length, how);
    switch (next(16)) {
    case 0: SHOW(pipe2(pair, O_NONBLOCK)); break;
    case 1: SHOW(socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair)); break;
    case 2: SHOW(eventfd(how, EFD_NONBLOCK | (length & 1 ? EFD_SEMAPHORE : 0))); break;
    case 3: SHOW(shutdown(fd, how)); break;
    case 4: SHOW(digest(recv(fd, data, length, how ? MSG_PEEK : 0))); break;
    case 5: if (type_of(fd) != 0) SHOW(send(fd, fill(length), length, how ? MSG_NOSIGNAL : 0)); break;
    case 6: if (type_of(fd) > 0 && type_of(fd) != S_IFDIR && poll(&(struct pollfd) {fd}, 1, 0) == 0)
                SHOW(ioctl(fd, FIONREAD, &available) ?: available); break;
    case 7: case 8: SHOW(digest(readv(fd, parts, 2))); break;
    case 9: SHOW(digest(read(fd, data, length))); break;
    case 10: fill(length); if (type_of(fd) != 0) SHOW(writev(fd, parts, 2)); break;
    default: SHOW(type_of(fd) == 0 ? eventfd_write(fd, length) : write(fd, fill(length), length));
    }
}

static void descriptor_call(int fd) {
    int other = FIRST + next(FDS), flags;
    sprintf(context, "fd=%d other=%d: ", fd, other);
    switch (next(8)) {
    case 0: SHOW(fcntl(fd, F_DUPFD_CLOEXEC, other)); break;
    case 1: prepare_close(other); SHOW(dup3(fd, other, 0)); break;
    case 2: SHOW(fcntl(fd, F_GETFD)); break;
    case 3: SHOW((flags = fcntl(fd, F_GETFL)) < 0 ? -1 : flags & (O_ACCMODE | O_APPEND | O_NONBLOCK)); break;
    default: prepare_close(fd); SHOW(close(fd));
    }
}

static void wait_call(int fd) {
    static const int interests[] = {EPOLLIN, EPOLLOUT, EPOLLIN | EPOLLOUT | EPOLLRDHUP, EPOLLIN | EPOLLONESHOT, 0};
    struct epoll_event event = {PICK(interests), {.u64 = fd}}, ready[FDS];
    struct pollfd one = {fd, event.events & 0xffff};
    struct timeval zero = {0, 0};
    fd_set reads, writes;
    int operation = 1 + next(3);
    long sum = 0;
    sprintf(context, "fd=%d type=%o events=%x operation=%d: ", fd, type_of(fd), event.events, operation);
    switch (next(5)) {
    case 0: SHOW(poll(&one, 1, 0) << 16 | one.revents); break;
    case 1:
        FD_ZERO(&reads);
        FD_SET(fd, &reads);
        writes = reads;
        SHOW(select(fd + 1, &reads, &writes, NULL, &zero) < 0 ? -1 : 2 * FD_ISSET(fd, &reads) + FD_ISSET(fd, &writes));
        break;
    case 2:
        for (int i = epoll_wait(epoll_fd, ready, FDS, 0) - 1; i >= 0; i--) sum += (long) ready[i].events << 3 * ready[i].data.u64;
        show("epoll_wait", sum);
        break;
    default: SHOW(epoll_ctl(epoll_fd, operation, fd, &event));
    }
}

static void on_signal(int signal, siginfo_t *info, void *unused) {
    handled[signal]++;
    last_code = info->si_code;
    if (signal == SIGSEGV) siglongjmp(recovery, 1);
}

static int handle(int signal, int flags) {
    struct sigaction action = {.sa_sigaction = on_signal, .sa_flags = SA_SIGINFO | flags};
    return sigaction(signal, &action, NULL);
}

static long touch(volatile char *address, int value) {
    if (sigsetjmp(recovery, 1)) return -2;
    if (value) *address = value;
    return *address;
}

static void memory_call(void) {
    static const int protections[] = {PROT_NONE, PROT_READ, PROT_READ | PROT_WRITE, PROT_READ | PROT_WRITE};
    int page = next(PAGES), length = PAGE * (1 + next(PAGES - page)), protection = PICK(protections), value = next(3);
    char *start = arena + page * PAGE;
    sprintf(context, "page=%d length=%d protection=%d value=%d: ", page, length, protection, value);
    switch (next(8)) {
    case 0: SHOW(mmap(start, length, protection, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, -1, 0) == start); break;
    case 1: SHOW(mprotect(start, length, protection)); break;
    case 2: if (touch(start, 1) == 1) SHOW(madvise(start, PAGE, MADV_DONTNEED)); break;
    default: SHOW(touch(start, value));
    }
}

static void signal_call(void) {
    int number = next(2) ? SIGUSR1 : SIGUSR2, how = next(2);
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    sprintf(context, "signal=%d how=%d: ", number, how);
    switch (next(4)) {
    case 0: SHOW(sigprocmask(how, &set, NULL)); break;
    case 1: SHOW(raise(number)); break;
    case 2: SHOW(sigpending(&set) ?: sigismember(&set, number)); break;
    default: SHOW(handled[number] * 1000 + handled[SIGPIPE]);
    }
}

static void random_calls(int count) {
    for (int i = 0; i < count; i++) {
        int fd = FIRST + next(FDS);
        switch (next(12)) {
        case 0: case 1: case 2: path_call(); break;
        case 3: case 4: if (type_of(fd) == S_IFREG) file_call(fd); break;
        case 5: case 6: stream_call(fd); break;
        case 7: descriptor_call(fd); break;
        case 8: case 9: wait_call(fd); break;
        case 10: memory_call(); break;
        default: signal_call();
        }
        for (fd = FIRST + FDS; fd < FIRST + FDS + 2; fd++) close(fd);
    }
}

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static pthread_cond_t changed = PTHREAD_COND_INITIALIZER;
static long counter;

/* Four threads increment the counter in strict rotation. */
static void *rotate(void *index) {
    for (int i = 0; i < 200; i++) {
        pthread_mutex_lock(&lock);
        while (counter % 4 != (long) index) pthread_cond_wait(&changed, &lock);
        counter++;
        pthread_cond_broadcast(&changed);
        pthread_mutex_unlock(&lock);
    }
    return index;
}

static void threads(void) {
    pthread_t ids[4];
    void *result;
    struct timespec past = {1, 0};
    for (long i = 0; i < 4; i++) SHOW(pthread_create(&ids[i], NULL, rotate, (void *) i));
    for (long i = 0; i < 4; i++) SHOW(pthread_join(ids[i], &result) ?: (long) result);
    SHOW(counter);
    pthread_mutex_lock(&lock);
    SHOW(pthread_cond_timedwait(&changed, &lock, &past));
}

static void *write_later(void *fd) {
    static char large[3 << 20];
    usleep(200000);
    return (void *) write((long) fd, large, sizeof large);
}

static void interruptions(void) {
    static char large[3 << 20], stack[65536];
    struct itimerval often = {{0, 20000}, {0, 20000}}, never = {0};
    struct timespec time = {100, 0}, brief = {0, 1000000};
    stack_t alternate = {stack, 0, sizeof stack};
    sigset_t alarms, none;
    pthread_t writer;
    void *written;
    int pair[2];
    sigemptyset(&none);
    sigemptyset(&alarms);
    sigaddset(&alarms, SIGALRM);
    SHOW(socketpair(AF_UNIX, SOCK_STREAM, 0, pair));
    SHOW(sigaltstack(&alternate, NULL));
    SHOW(handle(SIGALRM, SA_ONSTACK));
    SHOW(setitimer(ITIMER_REAL, &often, NULL));
    SHOW(read(pair[0], data, 1));
    SHOW(nanosleep(&time, &time));
    SHOW(time.tv_sec > 50 && time.tv_sec < 100);
    SHOW(handle(SIGALRM, SA_RESTART));
    SHOW(poll(NULL, 0, -1));
    SHOW(sigprocmask(SIG_BLOCK, &alarms, NULL));
    SHOW(sigsuspend(&none));
    SHOW(sigwaitinfo(&alarms, NULL));
    SHOW(pthread_create(&writer, NULL, write_later, (void *) (long) pair[1]));
    SHOW(sigprocmask(SIG_UNBLOCK, &alarms, NULL));
    SHOW(read(pair[0], data, 1));
    SHOW(setitimer(ITIMER_REAL, &never, NULL));
    SHOW(recv(pair[0], large, sizeof large - 1, MSG_WAITALL));
    SHOW(pthread_join(writer, &written) ?: (long) written);
    SHOW(sigtimedwait(&alarms, NULL, &brief));
    SHOW(raise(SIGUSR1) ?: last_code);
    SHOW(kill(getpid(), SIGUSR1) ?: last_code);
}

static void tcp(void) {
    struct sockaddr_in address = {AF_INET, 0, {htonl(INADDR_LOOPBACK)}}, peer;
    struct epoll_event event = {EPOLLIN | EPOLLRDHUP | EPOLLET};
    struct timeval brief = {0, 10000};
    socklen_t length = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), client = socket(AF_INET, SOCK_STREAM, 0), server;
    SHOW(bind(listener, (void *) &address, length));
    SHOW(getsockname(listener, (void *) &address, &length) ?: length);
    SHOW(bind(client, (void *) &address, length));
    SHOW(read(client, data, 1));
    SHOW(accept(listener, NULL, NULL));
    SHOW(listen(listener, 8));
    SHOW(connect(client, (void *) &address, length));
    SHOW(server = accept(listener, (void *) &peer, &length));
    SHOW(peer.sin_addr.s_addr);
    SHOW(setsockopt(client, SOL_SOCKET, SO_RCVTIMEO, &brief, sizeof brief));
    SHOW(read(client, data, 1));
    SHOW(epoll_ctl(epoll_fd, EPOLL_CTL_ADD, server, &event));
    for (int i = 0; i < 2; i++) {
        SHOW(write(client, "hello", 5));
        SHOW(epoll_wait(epoll_fd, &event, 1, -1) << 16 | event.events);
        SHOW(epoll_wait(epoll_fd, &event, 1, 10));
    }
    SHOW(shutdown(client, SHUT_WR));
    SHOW(epoll_wait(epoll_fd, &event, 1, -1) << 16 | event.events);
    SHOW(digest(read(server, data, 100)));
    SHOW(read(server, data, 100));
    SHOW(close(server));
    SHOW(epoll_wait(epoll_fd, &event, 1, 0));
}

static void mappings(void) {
    int fd = open("mapped", O_RDWR | O_CREAT, 0600);
    SHOW(write(fd, fill(6000), 6000));
    char *file = mmap(NULL, PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE, fd, PAGE);
    SHOW(touch(file + 100, 0) << 8 | touch(file + 3000, 0));
    SHOW(touch(file, 9) + digest(pread(fd, data, 10, PAGE)));
    SHOW(touch(arena, 7));
    char *moved = mremap(arena, PAGE, 64 * PAGE, MREMAP_MAYMOVE);
    SHOW(touch(moved, 0) << 8 | touch(moved + 63 * PAGE, 0));
    SHOW(munmap(moved, PAGE) ?: touch(moved, 0));
    SHOW(last_code);
}

int main(int argc, char **argv) {
    char name[32];
    for (int fd = 3; fd < 64; fd++) close(fd);
    state = atol(argv[1]);
    snprintf(name, sizeof name, "%lu.out", state);
    out = fopen(name, "w");
    epoll_fd = epoll_create1(0);
    umask(022);
    if (out == NULL || mkdir(argv[1], 0700) != 0 || chdir(argv[1]) != 0) return 1;
    arena = mmap(NULL, PAGES * PAGE, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
    handle(SIGSEGV, 0), handle(SIGPIPE, 0), handle(SIGUSR1, 0), handle(SIGUSR2, 0);
    if (state == 0) {
        threads(), interruptions(), tcp(), mappings();
    } else {
        random_calls(atoi(argv[2]));
    }
    return 0;
}
