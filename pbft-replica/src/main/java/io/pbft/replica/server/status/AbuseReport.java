package io.pbft.replica.server.status;

import com.fasterxml.jackson.annotation.JsonIgnoreProperties;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Who has burdened a replica again and again, and last did within a minute. None of them has lied.
 *
 * @param greedy clients that asked for so much that they were not read from
 * @param deaf clients that left their answers unread
 * @param strangers addresses that held places for handshakes while newcomers found none
 */
@JsonIgnoreProperties(ignoreUnknown = true)
public record AbuseReport(List<Integer> greedy, List<Integer> deaf, List<String> strangers) {
    /** Of each kind. */
    static final int NAMED_MAX = 16;

    private static final Pattern ADDRESS = Pattern.compile("[0-9a-f.:]{2,45}(%[\\w.-]{1,16})?");

    public static final AbuseReport NONE = new AbuseReport(List.of(), List.of(), List.of());

    /** A faulty replica may have said it, and an operator reads it: what is no address is left out. */
    public AbuseReport {
        greedy = some(greedy);
        deaf = some(deaf);
        strangers = some(strangers).stream().filter(ADDRESS.asMatchPredicate()).toList();
    }

    private static <T> List<T> some(@Nullable List<T> all) {
        return all == null
                ? List.of()
                : all.stream()
                        .filter(Objects::nonNull)
                        .distinct()
                        .limit(NAMED_MAX)
                        .toList();
    }
}
