package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The nodes that have repeatedly burdened a replica, most recently within the last minute. None of this proves that
 * they are faulty.
 *
 * @param greedy clients that were throttled for sending too many requests
 * @param deaf clients that did not read their replies
 * @param strangers addresses that occupied handshake slots while new connections were rejected
 * @param expensive clients whose calls took seconds to execute
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record AbuseReport(List<Integer> greedy, List<Integer> deaf, List<String> strangers, List<Integer> expensive) {
    /** The maximum length of each list. */
    static final int LIST_SIZE_MAX = 16;

    private static final Pattern ADDRESS = Pattern.compile("[0-9a-f.:]{2,45}(%[\\w.-]{1,16})?");

    public static final AbuseReport NONE = new AbuseReport(List.of(), List.of(), List.of(), List.of());

    /** Sanitizes the lists, because they may come from a faulty replica and are shown to operators. */
    public AbuseReport {
        greedy = sanitize(greedy);
        deaf = sanitize(deaf);
        expensive = sanitize(expensive);
        strangers =
                sanitize(strangers).stream().filter(ADDRESS.asMatchPredicate()).toList();
    }

    private static <T> List<T> sanitize(@Nullable List<T> all) {
        return all == null
                ? List.of()
                : all.stream()
                        .filter(Objects::nonNull)
                        .distinct()
                        .limit(LIST_SIZE_MAX)
                        .toList();
    }
}
