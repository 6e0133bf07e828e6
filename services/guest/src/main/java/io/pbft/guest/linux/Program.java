package io.pbft.guest.linux;

import java.util.List;

/**
 * The command that a guest runs, and its limits.
 *
 * @param argv the arguments, of which the first is the path of the executable in the image
 * @param env the environment, as {@code NAME=value}
 * @param memoryBytesMax the limit in bytes for memory pages that hold data
 * @param fileBytesMax the limit in bytes for writable files
 * @param version the {@link KernelVersion} that the process sees until it ends
 */
public record Program(
        List<String> argv, List<String> env, long memoryBytesMax, long fileBytesMax, KernelVersion version) {
    /** Uses the latest version of the kernel. */
    public Program(List<String> argv, List<String> env, long memoryBytesMax, long fileBytesMax) {
        this(argv, env, memoryBytesMax, fileBytesMax, KernelVersion.LATEST);
    }

    public Program {
        argv = List.copyOf(argv);
        env = List.copyOf(env);
    }
}
