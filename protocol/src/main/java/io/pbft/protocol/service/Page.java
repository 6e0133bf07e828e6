package io.pbft.protocol.service;

import java.util.List;
import java.util.Optional;

/**
 * A part of a listing, which a service can return to its clients.
 *
 * @param <V> the type of the rows
 * @param next the cursor that requests the following page, or empty if this page is the last one
 */
public record Page<V>(List<V> rows, Optional<String> next) {
    public Page {
        rows = List.copyOf(rows);
    }
}
