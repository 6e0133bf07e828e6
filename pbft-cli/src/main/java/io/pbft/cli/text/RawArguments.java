package io.pbft.cli.text;

import io.pbft.crypto.Bytes;
import io.pbft.support.text.ArgumentBytes;
import java.io.IOException;
import java.nio.charset.Charset;
import java.nio.charset.IllegalCharsetNameException;
import java.nio.charset.StandardCharsets;
import java.nio.charset.UnsupportedCharsetException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;

/**
 * Recovers the exact bytes of the command-line arguments. The JVM decodes arguments according to the locale. Without a
 * locale, as under cron, systemd or in containers, every non-ASCII byte becomes the same replacement character. On
 * Linux, the original bytes are available in {@code /proc}.
 */
public final class RawArguments {
    private static final Path OWN_COMMAND_LINE = Path.of("/proc/self/cmdline");
    private static final String REPLACEMENT = "\uFFFD";

    private RawArguments() {}

    /**
     * Returns the original arguments in the format of {@link ArgumentBytes}.
     *
     * @param args the arguments as decoded by the JVM
     * @throws IllegalArgumentException if the original bytes cannot be recovered
     */
    public static String[] recover(String[] args) {
        if (Arrays.stream(args).allMatch(RawArguments::isLosslessAscii)) {
            return args;
        }
        List<Bytes> words = ownCommandLine();
        String[] exact = new String[args.length];
        int before = words.size() - args.length;
        for (int i = 0; i < args.length; i++) {
            exact[i] = before < 0 ? args[i] : ArgumentBytes.toEscapedString(words.get(before + i));
            if (before < 0 || !mayDecodeAs(exact[i], args[i])) {
                return requireLossless(args);
            }
        }
        return exact;
    }

    /**
     * Keeps picocli from splitting data into short options. Apart from -h and -V, an argument with a single dash is
     * data.
     */
    public static String[] escapeDataDashes(String[] args) {
        return Arrays.stream(args)
                .map(word -> word.matches("(?s)-[^-0-9.].*") && !word.equals("-h") && !word.equals("-V")
                        ? ArgumentBytes.escapeDash(word)
                        : word)
                .toArray(String[]::new);
    }

    private static boolean isLosslessAscii(String word) {
        return word.chars().allMatch(c -> c < 0x80 && c != '?');
    }

    /** Returns whether the JVM could have decoded {@code exact} as {@code argument}. */
    private static boolean mayDecodeAs(String exact, String argument) {
        return isLosslessAscii(argument) ? exact.equals(argument) : !exact.isEmpty();
    }

    private static List<Bytes> ownCommandLine() {
        List<Bytes> words = new ArrayList<>();
        try {
            byte[] all = Files.readAllBytes(OWN_COMMAND_LINE);
            int from = 0;
            for (int i = 0; i < all.length; i++) {
                if (all[i] == 0) {
                    words.add(Bytes.copyOf(all, from, i));
                    from = i + 1;
                }
            }
        } catch (IOException e) {
            // Not on Linux.
            return List.of();
        }
        return words;
    }

    /** Falls back to the JVM's decoding, which is reliable only in a UTF-8 locale. */
    private static String[] requireLossless(String[] args) {
        boolean utf8 = isUtf8(System.getProperty("sun.jnu.encoding", ""));
        for (String word : args) {
            if (!isLosslessAscii(word) && (!utf8 || word.contains(REPLACEMENT))) {
                throw new IllegalArgumentException("the current locale cannot represent the argument \"" + word
                        + "\". Set LC_ALL to a UTF-8 locale, such as C.UTF-8. Nothing was sent");
            }
        }
        return args;
    }

    private static boolean isUtf8(String name) {
        try {
            return Charset.forName(name).equals(StandardCharsets.UTF_8);
        } catch (IllegalCharsetNameException | UnsupportedCharsetException e) {
            return false;
        }
    }
}
