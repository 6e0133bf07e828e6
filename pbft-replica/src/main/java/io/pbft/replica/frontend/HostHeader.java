package io.pbft.replica.frontend;

import java.net.InetSocketAddress;
import java.util.Collection;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Protects HTTP servers on loopback against DNS rebinding. In that attack, a web page makes its own name resolve to this
 * machine. The browser then sends that name in the Host header.
 */
public final class HostHeader {
    private static final Pattern LOOPBACK = Pattern.compile("(?i)localhost|127(\\.[0-9]{1,3}){3}|\\[(::|(0:){7})1]");

    private HostHeader() {}

    /**
     * Returns whether the header names this machine, the host in {@code address} or one of {@code otherNames}, with any
     * port. A request without the header does not come from a browser, so it passes too.
     */
    public static boolean isOwn(@Nullable String header, InetSocketAddress address, Collection<String> otherNames) {
        if (header == null) {
            return true;
        }
        String name = header.replaceFirst(":[0-9]+$", "");
        return LOOPBACK.matcher(name).matches()
                || name.equalsIgnoreCase(address.getHostString())
                || otherNames.stream().anyMatch(name::equalsIgnoreCase);
    }
}
