package io.pbft.benchmarks.steps;

import io.pbft.crypto.Bytes;
import java.math.BigDecimal;
import java.math.BigInteger;
import java.time.Duration;
import java.time.Instant;
import java.time.OffsetDateTime;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.StringJoiner;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Generates values of every type in the shapes that cost the most per byte. */
final class Inputs {
    record Cell(int x, int y) {}

    sealed interface Tree {}

    record Node(List<Tree> children) implements Tree {}

    record Value(
            Optional<List<String>> texts,
            Optional<List<Long>> longs,
            Optional<List<Double>> doubles,
            Optional<List<BigDecimal>> decimals,
            Optional<List<BigInteger>> integers,
            Optional<List<Instant>> instants,
            Optional<List<OffsetDateTime>> times,
            Optional<List<Duration>> durations,
            Optional<List<UUID>> uuids,
            Optional<List<Bytes>> bytes,
            Optional<List<Cell>> cells,
            Optional<List<Tree>> trees,
            Optional<Set<String>> set,
            Optional<List<Map<String, Long>>> maps) {}

    record Shape(String name, String field, IntFunction<String> element) {
        /** Returns a value whose field has elements of about this size together. */
        Bytes json(int size) {
            StringJoiner elements = new StringJoiner(",", "[", "]");
            for (int i = 0; elements.length() < size; i++) {
                elements.add(element.apply(i));
            }
            return Bytes.utf8(Stream.of(Value.class.getRecordComponents())
                    .map(each -> "'" + each.getName() + "':" + (each.getName().equals(field) ? elements : "null"))
                    .collect(Collectors.joining(",", "{", "}"))
                    .replace('\'', '"'));
        }
    }

    static final List<Shape> SHAPES = List.of(
            new Shape("empty texts", "texts", i -> "''"),
            new Shape("long texts", "texts", i -> "'" + "x".repeat(1_000) + "'"),
            new Shape("escapes", "texts", i -> "'" + "\\n".repeat(300) + "'"),
            new Shape("spaces", "texts", i -> "'" + " ".repeat(300) + "'"),
            new Shape("surrogates", "texts", i -> "'" + Character.toString(0x1F680) + "x".repeat(1_000) + "'"),
            new Shape("small numbers", "longs", i -> Integer.toString(i)),
            new Shape("tiny doubles", "doubles", i -> "2.2250738585072012e-308"),
            new Shape("short doubles", "doubles", i -> "3e-320"),
            new Shape("long doubles", "doubles", i -> "1." + "7".repeat(490) + "e-300"),
            new Shape("amounts", "decimals", i -> i + ".25"),
            new Shape("exponents of 30", "decimals", i -> i % 2 == 0 ? "1e30" : "0e-30"),
            new Shape("exponents of 999", "decimals", i -> i == 0 ? "1e999" : i == 1 ? "0e-999" : "1"),
            new Shape("long integers", "integers", i -> "7".repeat(499)),
            new Shape("instants", "instants", i -> "'2030-01-31T10:00:00Z'"),
            new Shape("offset times", "times", i -> "'2030-01-31T10:00:00.123456789+05:30'"),
            new Shape("durations", "durations", i -> "'P1DT1H1M1.1S'"),
            new Shape("UUIDs", "uuids", i -> "'" + new UUID(i, 0) + "'"),
            new Shape("bytes", "bytes", i -> "'" + "AAAA".repeat(100) + "'"),
            new Shape("records", "cells", i -> "{'x':" + i + ",'y':0}"),
            new Shape("colliding records", "cells", i -> "{'x':" + i + ",'y':" + -31 * (i % 9) + "}"),
            new Shape("deep records", "trees", i -> "{'children':[".repeat(60) + "],'type':'Node'}".repeat(60)),
            new Shape("sets", "set", i -> "'" + Integer.reverse(i) + "'"),
            new Shape("maps", "maps", i -> "{'':" + i + "}"));

    private Inputs() {}
}
