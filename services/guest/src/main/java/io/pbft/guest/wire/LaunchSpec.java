package io.pbft.guest.wire;

import io.pbft.crypto.Digest;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.util.List;

/**
 * The program that a guest runs. In a restart, a zero or empty component keeps its previous value.
 *
 * @param image the digest under which the owner uploaded the image
 * @param argv the arguments, of which the first is the absolute path of the executable
 * @param env the environment variables, as {@code NAME=value}
 * @param memoryBytes the memory limit
 */
public record LaunchSpec(Digest image, List<String> argv, List<String> env, long memoryBytes) {
    /** Changes nothing in a restart. */
    public static final LaunchSpec UNCHANGED = new LaunchSpec(Digest.ZERO, List.of(), List.of(), 0);

    /** The total size of the arguments and environment variables. */
    private static final int CHARS_MAX = 16 << 10;

    public LaunchSpec {
        argv = List.copyOf(argv);
        env = List.copyOf(env);
        if (memoryBytes < 0 || memoryBytes > GuestLimits.MEMORY_BYTES_MAX) {
            throw new IllegalArgumentException(
                    "A guest may have at most " + (GuestLimits.MEMORY_BYTES_MAX >> 20) + " MiB of memory");
        }
        if (Math.max(argv.size(), env.size()) > GuestLimits.ARGUMENTS_MAX || length(argv) + length(env) > CHARS_MAX) {
            throw new IllegalArgumentException("A guest may have at most " + GuestLimits.ARGUMENTS_MAX
                    + " arguments and as many environment variables, with " + CHARS_MAX + " characters in total."
                    + " Put long settings into a configuration file in the image");
        }
    }

    private static int length(List<String> words) {
        return words.stream().mapToInt(String::length).sum();
    }

    /** Fills the zero and empty components from {@code previous}. */
    public LaunchSpec withDefaults(LaunchSpec previous) {
        return new LaunchSpec(
                image.equals(Digest.ZERO) ? previous.image : image,
                argv.isEmpty() ? previous.argv : argv,
                env.isEmpty() ? previous.env : env,
                memoryBytes == 0 ? previous.memoryBytes : memoryBytes);
    }

    public void put(WireWriter out) {
        out.digest(image);
        FieldCodec.putStrings(out, argv);
        FieldCodec.putStrings(out, env);
        out.i64(memoryBytes);
    }

    public static LaunchSpec read(WireReader in) {
        return new LaunchSpec(
                in.digest("image"),
                FieldCodec.readStrings(in, "argument"),
                FieldCodec.readStrings(in, "variable"),
                in.i64("memory"));
    }
}
