package io.pbft.protocol.service;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.lang.reflect.Array;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.function.Consumer;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Generates inputs for all JSON formats from the edge cases in {@code json-samples.txt} and a seeded series of mutations.
 * It uses only the API of release 0.5.0, so {@link #main} can record a release's outcomes. Inputs are strings with one
 * character for each byte.
 */
final class JsonCorpus {
    /** The recorded number of mutations for each type. */
    static final int MUTATIONS = 100;

    /** The factories in {@link Format}, by the release whose outcomes are recorded for them. */
    static final Map<String, List<String>> FORMATS = Map.of(
            "0.5.0", List.of("json", "uncheckedJson", "canonicalJson", "strictJson", "tolerantJson"),
            "0.6.0", List.of("exactJson", "tolerantExactJson"));

    private static final List<String> FRAGMENTS = samples("Fragments").toList();

    private static final int OUTCOME_CHARS_MAX = 200;

    record Case(Class<?> type, String input) {
        @Override
        public String toString() {
            return type.getSimpleName() + " " + printable(input);
        }
    }

    private final Map<List<?>, Optional<Format<?>>> formats = new HashMap<>();

    private final List<String> factories;

    JsonCorpus(String release) {
        this.factories = FORMATS.get(release);
    }

    /**
     * Writes a line of outcomes for each case. The arguments are the release and the file. A third one sets the number of
     * mutations and adds the inputs.
     */
    public static void main(String[] args) throws IOException {
        JsonCorpus corpus = new JsonCorpus(args[0]);
        List<String> lines = corpus.cases(args.length == 2 ? MUTATIONS : Integer.parseInt(args[2])).stream()
                .map(next -> (args.length == 2 ? "" : next + "\t") + corpus.outcomes(next))
                .toList();
        Files.write(Path.of(args[1]), lines);
    }

    List<Case> cases(int mutations) {
        List<Case> cases = new ArrayList<>();
        samples("String").forEach(document -> cases.add(new Case(String.class, document)));
        List<Class<?>> parents = new ArrayList<>(List.of(
                CorpusTypes.Plain.class, CorpusTypes.Rich.class, CorpusTypes.Loose.class, CorpusTypes.Untyped.class));
        if (factories.contains("exactJson")) {
            parents.add(CorpusTypes.Exact.class);
        }
        for (Class<?> parent : parents) {
            Stream.of(parent.getPermittedSubclasses())
                    .sorted((a, b) -> a.getName().compareTo(b.getName()))
                    .forEach(type -> addCases(parent, type, mutations, cases::add));
        }
        return cases;
    }

    private static void addCases(Class<?> parent, Class<?> type, int mutations, Consumer<Case> cases) {
        String name = "\"type\":\"" + type.getSimpleName() + "\"";
        Class<?> component = type.getRecordComponents()[0].getType();
        List<Case> originals = new ArrayList<>();
        for (String value :
                Stream.concat(samples("*"), samples(type.getSimpleName())).toList()) {
            originals.add(new Case(type, "{\"v\":" + value + "}"));
            originals.add(new Case(parent, "{" + name + ",\"v\":" + value + "}"));
            // Jackson buffers the fields before the type, and converts buffered values with different code.
            originals.add(new Case(parent, "{\"v\":" + value + "," + name + "}"));
            if (component.getTypeParameters().length == 0) {
                originals.add(new Case(component, value));
            }
        }
        originals.forEach(cases);
        // Most general samples are invalid for a type, so their mutations would add little.
        originals.subList(0, originals.size() / 4).clear();
        originals.removeIf(original -> original.input().length() > OUTCOME_CHARS_MAX);
        Random random = new Random(type.getSimpleName().hashCode());
        for (int i = 0; i < mutations; i++) {
            Case original = originals.get(random.nextInt(originals.size()));
            cases.accept(new Case(original.type(), mutate(original.input(), random)));
        }
    }

    private static String mutate(String input, Random random) {
        int start = random.nextInt(input.length() + 1);
        int end = Math.min(input.length(), start + random.nextInt(2));
        String fragment = FRAGMENTS.get(random.nextInt(FRAGMENTS.size()));
        String mutated = switch (random.nextInt(10)) {
            case 0 -> input.substring(0, start) + input.substring(end);
            case 1 -> input + fragment;
            case 2 -> reencode(input, random);
            case 3, 4, 5 -> replaceDigits(input, random);
            default -> input.substring(0, start) + fragment + input.substring(end);
        };
        return random.nextInt(4) == 0 ? mutate(mutated, random) : mutated;
    }

    private static String replaceDigits(String input, Random random) {
        return Pattern.compile("[0-9]")
                .matcher(input)
                .replaceAll(digit -> random.nextInt(4) == 0 ? Integer.toString(random.nextInt(10)) : digit.group());
    }

    /** The older formats also detect UTF-16 and UTF-32. */
    private static String reencode(String input, Random random) {
        String text = (random.nextBoolean() ? "\uFEFF" : "") + new String(input.getBytes(ISO_8859_1), UTF_8);
        List<String> encodings = List.of("UTF-8", "UTF-16BE", "UTF-16LE", "UTF-32BE", "UTF-32LE");
        return new String(text.getBytes(Charset.forName(encodings.get(random.nextInt(encodings.size())))), ISO_8859_1);
    }

    private static Stream<String> samples(String type) {
        try (InputStream in = JsonCorpus.class.getResourceAsStream("json-samples.txt")) {
            return new String(in.readAllBytes(), UTF_8)
                    .lines()
                    .map(line -> List.of(line.split(" ")))
                    .filter(words -> List.of(words.get(0).split(",")).contains(type))
                    .flatMap(words -> words.stream().skip(1))
                    .map(JsonCorpus::expand);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    static String expand(String sample) {
        String bytes = Pattern.compile("%(..)")
                .matcher(sample.replace('\'', '"'))
                .replaceAll(hex -> Matcher.quoteReplacement(Character.toString(HexFormat.fromHexDigits(hex.group(1)))));
        return Pattern.compile("<([0-9]+)\\*([^>]+)>")
                .matcher(bytes)
                .replaceAll(run -> Matcher.quoteReplacement(run.group(2).repeat(Integer.parseInt(run.group(1)))));
    }

    /** Returns the outcome in each of the {@link #FORMATS}, separated by tabs. "=" repeats the previous outcome. */
    String outcomes(Case next) {
        List<String> outcomes = new ArrayList<>();
        String previous = "";
        for (String factory : factories) {
            boolean legacy = factory.equals("json") || factory.equals("uncheckedJson");
            String outcome = formats.computeIfAbsent(List.of(factory, next.type()), JsonCorpus::create)
                    .map(format -> printable(outcome(format, next.input(), legacy)))
                    .orElse("unsupported");
            outcomes.add(outcome.equals(previous) ? "=" : outcome);
            previous = outcome;
        }
        return String.join("\t", outcomes);
    }

    private static Optional<Format<?>> create(List<?> key) {
        try {
            Method factory = Format.class.getMethod((String) key.get(0), Class.class);
            return Optional.of((Format<?>) factory.invoke(null, key.get(1)));
        } catch (ReflectiveOperationException e) {
            if (e.getCause() instanceof IllegalArgumentException) {
                return Optional.empty();
            }
            throw new IllegalStateException(e);
        }
    }

    /** Returns the failure, or the decoded value and its encoding. */
    private static <T> String outcome(Format<T> format, String input, boolean legacy) {
        StringBuilder outcome = new StringBuilder();
        try {
            T value = format.decode(Bytes.wrap(input.getBytes(ISO_8859_1)));
            describe(value, outcome);
            // The legacy formats print floating-point numbers with the JDK, as their documentation warns.
            if (!legacy || outcome.indexOf("0x") < 0) {
                outcome.append(" > ").append(new String(format.encode(value).toByteArray(), ISO_8859_1));
            }
        } catch (RuntimeException e) {
            outcome.append('!').append(e.getClass() == IllegalArgumentException.class ? e.getMessage() : e.getClass());
        }
        return outcome.toString();
    }

    /** Describes a value without the format's help, and without recursion, because some values are very deep. */
    private static void describe(Object root, StringBuilder out) {
        List<Object> pending = new ArrayList<>();
        pending.add(root);
        for (int i = 0; i < pending.size(); i++) {
            Object value = pending.get(i);
            Collection<?> parts = parts(value);
            if (parts != null) {
                out.append(value instanceof Record ? value.getClass().getSimpleName() : "");
                out.append('/').append(parts.size());
                pending.addAll(parts);
            } else if (value instanceof Double || value instanceof Float) {
                out.append("0x").append(Long.toHexString(Double.doubleToLongBits(((Number) value).doubleValue())));
            } else {
                out.append(
                        value instanceof Bytes bytes ? bytes.toHex() : value instanceof String ? "'" + value : value);
            }
            out.append(' ');
        }
    }

    private static Collection<?> parts(Object value) {
        if (value instanceof Record) {
            return Stream.of(value.getClass().getRecordComponents())
                    .map(component -> read(component, value))
                    .toList();
        } else if (value instanceof Map<?, ?> map) {
            return map.entrySet().stream()
                    .flatMap(entry -> Stream.of(entry.getKey(), entry.getValue()))
                    .toList();
        } else if (value instanceof Optional<?> optional) {
            return optional.stream().toList();
        } else if (value != null && value.getClass().isArray()) {
            return IntStream.range(0, Array.getLength(value))
                    .mapToObj(i -> Array.get(value, i))
                    .toList();
        }
        return value instanceof Collection<?> elements ? elements : null;
    }

    private static Object read(RecordComponent component, Object record) {
        try {
            return component.getAccessor().invoke(record);
        } catch (ReflectiveOperationException e) {
            throw new IllegalStateException(e);
        }
    }

    /** Escapes a text as ASCII, and replaces the end of a long one with a digest. */
    private static String printable(String text) {
        StringBuilder out = new StringBuilder();
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c >= ' ' && c <= '~' && c != '%') {
                out.append(c);
            } else {
                out.append('%').append(Integer.toHexString(c)).append(';');
            }
        }
        return out.length() <= OUTCOME_CHARS_MAX
                ? out.toString()
                : out.substring(0, OUTCOME_CHARS_MAX / 2) + "... "
                        + Digest.of(Bytes.utf8(out.toString())).toHex().substring(0, 8);
    }
}
