package io.pbft.cli.support;

import io.pbft.support.CliException;
import java.net.InetSocketAddress;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Parses address arguments: {@code host:7000}, {@code 10.0.0.1}, {@code [::1]:7000}, {@code ::1} or {@code :7000}. */
public final class HostPort {
    private static final Pattern ADDRESS_PATTERN = Pattern.compile("\\[(?<six>[^\\]]+)](:(?<p1>\\d{1,5}))?"
            + "|(?<bare>[^:\\s]*:[^\\s]*:[^\\s]*)|(?<host>[^:\\s\\[\\]]*)(:(?<p2>\\d{1,5}))?");
    private static final int PORT_MAX = 65_535;

    private HostPort() {}

    /**
     * @param port the default port, or 0 if the text must include a port
     * @return an unresolved address; an omitted host becomes the wildcard address
     */
    public static InetSocketAddress parse(String option, String text, int port) {
        Matcher form = ADDRESS_PATTERN.matcher(text);
        if (!form.matches() || text.isEmpty()) {
            throw usageError(option, text);
        }
        String six = form.group("six") != null ? form.group("six") : form.group("bare");
        String typed = form.group("p1") != null ? form.group("p1") : form.group("p2");
        int chosen = typed == null ? port : Integer.parseInt(typed);
        if (chosen < 1 || chosen > PORT_MAX) {
            throw usageError(option, text);
        }
        String host = six != null ? six : form.group("host");
        return InetSocketAddress.createUnresolved(host == null || host.isEmpty() ? "0.0.0.0" : host, chosen);
    }

    private static CliException usageError(String option, String text) {
        return CliException.usage(
                option + ": expected HOST:PORT, such as 10.0.0.1:7000 or [::1]:7000, found \"" + text + "\"");
    }
}
