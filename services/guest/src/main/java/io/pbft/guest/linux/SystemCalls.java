package io.pbft.guest.linux;

import static io.pbft.guest.linux.Descriptors.singleIovec;

import io.pbft.guest.cpu.Fault;
import io.pbft.guest.cpu.Hart;
import io.pbft.guest.cpu.Trap;

/** Dispatches system calls by their riscv64 number. The arguments are named {@code a} to {@code f}. */
final class SystemCalls {
    /** The cost of entering the kernel. A call adds the cost of work that depends on its arguments. */
    private static final int ENTRY_COST = 200;

    private final Kernel kernel;
    private final Polling polling;

    SystemCalls(Kernel kernel) {
        this.kernel = kernel;
        this.polling = new Polling(kernel);
    }

    /** Starts or continues the call that the thread's registers describe. */
    void execute(Task task) {
        kernel.charge(ENTRY_COST);
        task.retrying = task.blocked;
        task.blocked = false;
        long result;
        try {
            result = dispatch(task, task.hart.get(Hart.A7));
        } catch (Errno e) {
            result = task.transferredBytes > 0 ? task.transferredBytes : -e.number;
        } catch (Fault e) {
            if (e.trap() == Trap.OUT_OF_MEMORY) {
                kernel.terminateOutOfMemory();
            }
            result = task.transferredBytes > 0 ? task.transferredBytes : -Errno.EFAULT;
        }
        if (!task.blocked) {
            task.completeSystemCall(result);
            task.signalMask = task.savedSignalMask;
        } else if (task.waitKind != Task.Wait.NONE) {
            kernel.signals.interruptSystemCall(task);
        }
    }

    private long dispatch(Task task, long number) {
        long a = task.systemCallArgument(0);
        long b = task.systemCallArgument(1);
        long c = task.systemCallArgument(2);
        long d = task.systemCallArgument(3);
        long e = task.systemCallArgument(4);
        long f = task.systemCallArgument(5);
        return number == (int) number
                ? descriptorCall(task, (int) number, a, b, c, d, e, f)
                : kernel.countUnsupportedCall(-1);
    }

    private long descriptorCall(Task task, int number, long a, long b, long c, long d, long e, long f) {
        Descriptors io = kernel.descriptors;
        Network network = kernel.network;
        int fd = (int) a;
        return switch (number) {
            case 19 -> io.eventfd((int) a, (int) b);
            case 20 -> polling.epollCreate((int) a);
            case 21 -> polling.epoll(fd).control((int) b, (int) c, d);
            case 22 -> polling.epollWait(task, fd, b, (int) c, (int) d * Kernel.NANOS_PER_MILLI, e);
            case 23 -> io.dup(fd, 0, 0);
            case 24 -> io.dup3(fd, (int) b, (int) c);
            case 25 -> io.fcntl(fd, (int) b, c);
            case 29 -> io.ioctl(fd, (int) b, c);
            case 57 -> io.close(fd);
            case 59 -> network.pipe(a, (int) b);
            case 63 -> io.read(task, io.get(fd), singleIovec(b, c), 0);
            case 64 -> io.write(task, io.get(fd), singleIovec(b, c), 0);
            case 65 -> io.read(task, io.get(fd), io.readIovecs(b, c), 0);
            case 66 -> io.write(task, io.get(fd), io.readIovecs(b, c), 0);
            case 67 -> io.read(task, io.fileAtPosition(task, fd, d), singleIovec(b, c), 0);
            case 68 -> io.write(task, io.fileAtPosition(task, fd, d), singleIovec(b, c), 0);
            case 69 -> io.read(task, io.fileAtPosition(task, fd, d), io.readIovecs(b, c), 0);
            case 70 -> io.write(task, io.fileAtPosition(task, fd, d), io.readIovecs(b, c), 0);
            case 71 -> io.sendfile(task, fd, (int) b, c, d);
            case 72 -> polling.pselect(task, (int) a, new long[] {b, c, d}, e, f);
            case 73 -> polling.ppoll(task, a, b, c, d);
            case 198 -> network.socket((int) a, (int) b, (int) c);
            case 199 -> network.socketpair((int) a, (int) b, (int) c, d);
            case 200 -> network.bind(fd, b, (int) c);
            case 201 -> network.listen(fd);
            case 202 -> network.accept(task, fd, b, c, 0);
            case 203 -> network.connect(fd, b, (int) c);
            case 204 -> network.socketName(fd, false, b, c);
            case 205 -> network.socketName(fd, true, b, c);
            case 206 -> network.sendto(task, fd, b, c, (int) d);
            case 207 -> network.recvfrom(task, fd, b, c, (int) d, e, f);
            case 208 -> network.setsockopt(fd, (int) b, (int) c, d, (int) e);
            case 209 -> network.getsockopt(fd, (int) b, (int) c, d, e);
            case 210 -> network.shutdown(fd, (int) b);
            case 211 -> network.sendmsg(task, fd, b, (int) c);
            case 212 -> network.recvmsg(task, fd, b, (int) c);
            case 242 -> network.accept(task, fd, b, c, (int) d);
            case 441 -> polling.epollWait(task, fd, b, (int) c, kernel.addressSpace.readTimeout(d), e);
            default -> threadCall(task, number, a, b, c, d, e, f);
        };
    }

    private long threadCall(Task task, int number, long a, long b, long c, long d, long e, long f) {
        Scheduler scheduler = kernel.scheduler;
        Signals signals = kernel.signals;
        AddressSpace space = kernel.addressSpace;
        return switch (number) {
            case 93 -> scheduler.exitThread(task, (int) a);
            case 94 -> scheduler.exitProcess((int) a);
            case 96 -> scheduler.setExitFutex(task, a);
            case 98 -> scheduler.futex(task, a, (int) b, (int) c, d, e, (int) f);
            case 101 -> scheduler.sleep(task, false, a, b);
            case 102 -> signals.itimer((int) a, 0, b);
            case 103 -> signals.itimer((int) a, b, c);
            case 115 -> scheduler.sleep(task, (b & 1) != 0, c, d);
            case 124 -> scheduler.endSlice();
            case 129 -> signals.kill((int) a, (int) b);
            case 130 -> signals.tgkill(Kernel.PROCESS_ID, (int) a, (int) b);
            case 131 -> signals.tgkill((int) a, (int) b, (int) c);
            case 132 -> signals.sigaltstack(task, a, b);
            case 133 -> signals.sigsuspend(task, a);
            case 134 -> signals.sigaction((int) a, b, c);
            case 135 -> signals.sigprocmask(task, (int) a, b, c);
            case 136 -> signals.sigpending(task, a);
            case 137 -> signals.sigtimedwait(task, a, b, c);
            case 139 -> signals.sigreturn(task);
            case 214 -> space.brk(a);
            case 215 -> space.munmap(a, b);
            case 216 -> space.mremap(a, b, c, (int) d);
            case 220 ->
                Scheduler.createsThread(a)
                        ? scheduler.createThread(task, a, b, c, d, e)
                        : kernel.countUnsupportedCall(number);
            case 222 -> space.mmap(a, b, (int) c, (int) d, (int) e, f);
            case 226 -> space.mprotect(a, b, (int) c);
            case 233 -> space.madvise(a, b, (int) c);
            default -> processCall(task, number, a, b, c, d, e);
        };
    }

    private long processCall(Task task, int number, long a, long b, long c, long d, long e) {
        ProcessCalls process = kernel.processCalls;
        return switch (number) {
            case 113 -> process.clockGettime((int) a, b);
            case 114 -> process.clockGetres((int) a, b);
            case 123 -> process.getAffinity((int) b, c);
            case 141 -> 20; // getpriority returns 20 minus the nice value.
            case 144, 146 -> (int) a == Kernel.USER_ID ? 0 : -Errno.EPERM; // setgid, setuid
            case 153 -> process.times(a);
            case 155, 156, 157, 172 -> Kernel.PROCESS_ID; // getpgid, getsid, setsid, getpid
            case 159 ->
                kernel.version.isAtLeast(KernelVersion.V3)
                        ? -Errno.EPERM
                        : kernel.countUnsupportedCall(number); // setgroups
            case 160 -> process.uname(a);
            case 163 -> process.prlimit(0, (int) a, 0, b);
            case 164 -> process.prlimit(0, (int) a, b, 0);
            case 165 -> process.getrusage((int) a, b);
            case 167 -> process.prctl(task, (int) a, b);
            case 168 -> process.getcpu(a, b);
            case 169 -> process.gettimeofday(a, b);
            case 173 -> 1; // getppid
            case 174, 175, 176, 177 -> Kernel.USER_ID; // getuid, geteuid, getgid, getegid
            case 178 -> task.id; // gettid
            case 179 -> process.sysinfo(a);
            case 260 -> -Errno.ECHILD; // wait4
            case 261 -> process.prlimit((int) a, (int) b, c, d);
            case 278 -> process.getrandom(a, b);
            // sync, sched_setaffinity, setpriority, getgroups, msync, the mlock family and riscv_flush_icache have no
            // effect.
            case 81, 122, 140, 158, 227, 228, 229, 230, 231, 259 -> 0;
            // The C library probes set_robust_list, riscv_hwprobe, rseq and clone3 and has fallbacks, so they are not
            // counted.
            case 99, 258, 293, 435 -> -Errno.ENOSYS;
            default -> fileCall(number, a, b, c, d, e);
        };
    }

    private long fileCall(int number, long a, long b, long c, long d, long e) {
        FileCalls files = kernel.fileCalls;
        int fd = (int) a;
        return switch (number) {
            case 17 -> files.getcwd(a, b);
            // flock, fsync, fdatasync, sync_file_range, readahead and fadvise64
            case 32, 82, 83, 84, 213, 223 -> files.requireDescriptor(fd);
            case 34 -> files.mkdirat(fd, b, (int) c);
            case 35 -> files.unlinkat(fd, b, (int) c);
            case 36 -> files.symlinkat(a, (int) b, c);
            case 37 -> files.linkat(fd, b, (int) c, d, (int) e);
            case 43 -> files.statfs(a, b);
            case 44 -> files.fstatfs(fd, b);
            case 45 -> files.truncate(a, b);
            case 46 -> files.ftruncate(fd, b);
            case 47 -> files.fallocate(fd, (int) b, c, d);
            case 48 -> files.faccessat(fd, b, (int) c, 0);
            case 49 -> files.chdir(a);
            case 50 -> files.fchdir(fd);
            case 52 -> files.chmod(fd, 0, (int) b);
            case 53 -> files.chmod(fd, b, (int) c);
            case 54 -> files.chown(fd, b, (int) c, (int) d, (int) e);
            case 55 -> files.chown(fd, 0, (int) b, (int) c, 0);
            case 56 -> files.openat(fd, b, (int) c, (int) d);
            case 61 -> files.getdents(fd, b, (int) c);
            case 62 -> files.lseek(fd, b, (int) c);
            case 78 -> files.readlinkat(fd, b, c, (int) d);
            case 79 -> files.fstatat(fd, b, c, (int) d);
            case 80 -> files.fstat(fd, b);
            case 88 -> files.utimensat(fd, b, c, (int) d);
            case 166 -> files.umask((int) a);
            case 276 -> files.renameat(fd, b, (int) c, d, (int) e);
            case 439 -> files.faccessat(fd, b, (int) c, (int) d);
            default -> kernel.countUnsupportedCall(number);
        };
    }
}
