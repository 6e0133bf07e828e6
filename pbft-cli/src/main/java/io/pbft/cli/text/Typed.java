package io.pbft.cli.text;

import io.pbft.crypto.Bytes;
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
 * The words of the command line as they were typed. The JVM decodes them by the locale, and without one, as under cron,
 * systemd and in containers, every byte beyond ASCII becomes the same question mark. Linux tells what they were.
 */
public final class Typed {
    private static final Path OWN_COMMAND_LINE = Path.of("/proc/self/cmdline");
    private static final String REPLACEMENT = "\uFFFD";

    private Typed() {}

    /**
     * What was typed, as {@link Words}.
     *
     * @param args as the JVM gave them
     * @throws IllegalArgumentException when nobody can tell what was typed
     */
    public static String[] exactly(String[] args) {
        if (Arrays.stream(args).allMatch(Typed::isCertain)) {
            return args;
        }
        List<Bytes> words = ownCommandLine();
        String[] exact = new String[args.length];
        int before = words.size() - args.length;
        for (int i = 0; i < args.length; i++) {
            exact[i] = before < 0 ? args[i] : Words.of(words.get(before + i));
            if (before < 0 || !agree(exact[i], args[i])) {
                return withoutProof(args);
            }
        }
        return exact;
    }

    /** Options have long names, but for -h and -V: any other word with one dash is data, and is not to be taken apart. */
    public static String[] withoutClusters(String[] args) {
        return Arrays.stream(args)
                .map(word -> word.matches("(?s)-[^-0-9.].*") && !word.equals("-h") && !word.equals("-V")
                        ? Words.hideDash(word)
                        : word)
                .toArray(String[]::new);
    }

    private static boolean isCertain(String word) {
        return word.chars().allMatch(c -> c < 0x80 && c != '?');
    }

    /** Whether the JVM may have made {@code given} of {@code exact}. */
    private static boolean agree(String exact, String given) {
        return isCertain(given) ? exact.equals(given) : !exact.isEmpty();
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

    /** The JVM's own reading is right where the locale is one of UTF-8. */
    private static String[] withoutProof(String[] args) {
        boolean utf8 = isUtf8(System.getProperty("sun.jnu.encoding", ""));
        for (String word : args) {
            if (!isCertain(word) && (!utf8 || word.contains(REPLACEMENT))) {
                throw new IllegalArgumentException("this locale cannot represent what was typed as \"" + word
                        + "\"; set LC_ALL to a UTF-8 locale, such as C.UTF-8; nothing was sent");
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
