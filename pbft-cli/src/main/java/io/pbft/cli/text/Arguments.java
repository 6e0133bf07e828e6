package io.pbft.cli.text;

import io.pbft.support.text.ArgumentBytes;
import java.util.Arrays;
import java.util.Optional;
import java.util.stream.IntStream;

/** Prepares the command-line arguments for the parser. */
public final class Arguments {
    private Arguments() {}

    /**
     * Returns an error if the UTF-8 form of an argument may differ from the bytes that the user passed. The JVM decodes
     * arguments in the locale's encoding, and replaces invalid bytes with U+FFFD.
     */
    public static Optional<String> findDecodingError(String[] args) {
        boolean isUtf8 = "UTF-8".equals(System.getProperty("sun.jnu.encoding"));
        String problem = isUtf8
                ? "is not valid UTF-8, or contains the replacement character U+FFFD. Pass such a key or value with"
                        + " --encoding hex"
                : "is not ASCII, and the locale does not use UTF-8 or is not installed. Set LC_ALL=C.UTF-8";
        return IntStream.range(0, args.length)
                .filter(i -> args[i].chars().anyMatch(c -> isUtf8 ? c == 0xFFFD : c >= 0x80))
                .mapToObj(i -> "argument " + (i + 1) + " " + problem + ". Nothing was sent")
                .findFirst();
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
}
