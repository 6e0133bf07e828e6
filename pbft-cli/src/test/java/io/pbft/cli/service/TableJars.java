package io.pbft.cli.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.replica.service.PinnedJar;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;
import javax.tools.ToolProvider;

/** Compiles versions of one service, because an index's digest needs different code under the same class name. */
final class TableJars {
    private static final String SOURCE = """
            import io.pbft.checkpoint.*;
            import io.pbft.crypto.Bytes;
            import io.pbft.replica.*;
            import io.pbft.replica.service.*;
            import io.pbft.replica.table.*;
            import java.util.*;
            public class Shop implements ServiceProvider, StateMachine {
                /*members*/
                record Old(int id, int n) {}
                record Row(int id, int n) {}
                static Row row(int id, int n) { return new Row(id, n); }
                static int group(int n) { return n % 7; }
                static int trap(int n) {
                    if (n == -1) throw new ArithmeticException();
                    if (n == -2) throw new AssertionError();
                    while (n == -3) {}
                    for (int i = 0; n == -4 && i < 100_000; i++) {}
                    return n;
                }
                static final Index<Row> A = Index.of("a", Integer.class, r -> group(r.n()));
                static final Index<Row> B = Index.of("b", Integer.class, Row::id);
                static final Table<Integer, Row> T = Table.of("t", Row.class, Integer.class, Row::id, A, B)/*table*/;
                public String name() { return "shop"; }
                public Tables tables() { return Tables.of(T); }
                public StateMachine create() { return this; }
                public void migrate(State state) { /*migration*/ }
                public Bytes apply(Operation op, State state) {
                    String[] words = op.payload().toUtf8().split(" ");
                    int[] n = Arrays.stream(words).skip(1).mapToInt(Integer::parseInt).toArray();
                    switch (words[0].charAt(0)) {
                        case 'p' -> T.put(state, row(n[0], n[1]));
                        case 'f' -> { for (int i = n[0]; i < n[1]; i++) T.insert(state, row(i, i)); }
                        case 't' -> state.timers().set("sweep", 0, Bytes.utf8("sweep"));
                        case 's' -> T.delete(state, T.rowsBy(A, 3).list(state).get(0).id());
                        case 'd' -> T.delete(state, n[0]);
                        case 'b' -> T.buildIndexes(state, n[0]);
                        default -> state.timers().cancel("table changes");
                    }
                    return Bytes.EMPTY;
                }
                public Bytes query(Operation op, StateView view) {
                    String[] words = op.payload().toUtf8().split(" ");
                    int key = Integer.parseInt(words[1]);
                    var range = words[0].equals("row") ? T.rows(key) : T.rowsBy(words[0].equals("a") ? A : B, key);
                    if (words.length > 2) {
                        var cursor = Optional.of(words[2]).filter(word -> !word.equals("first"));
                        var page = (words[0].equals("row") ? T.rows() : range).page(view, cursor, 10);
                        return Bytes.utf8(page.next().orElse(page.rows().toString()));
                    }
                    return Bytes.utf8(range.list(view).stream().map(r -> r.id() + "=" + r.n()).toList().toString());
                }
            }
            """;

    private static final Map<String, Map<String, String>> COMPILED = new TreeMap<>();

    private TableJars() {}

    /** @param edits pairs of a text in the source and its replacement */
    static PinnedJar of(Path directory, int version, String... edits) throws IOException {
        return PinnedJar.read(write(directory, version, edits));
    }

    static synchronized Path write(Path directory, int version, String... edits) throws IOException {
        String source = SOURCE;
        for (int i = 0; i < edits.length; i += 2) {
            assertThat(source).contains(edits[i]);
            source = source.replace(edits[i], edits[i + 1]);
        }
        if (!COMPILED.containsKey(source)) {
            COMPILED.put(source, compile(Files.createTempDirectory(directory, "classes"), source));
        }
        Map<String, String> entries = new TreeMap<>(COMPILED.get(source));
        entries.put("META-INF/MANIFEST.MF", "Pbft-Service: shop\nPbft-Service-Version: " + version + "\n");
        entries.put(TestJars.PROVIDERS, "Shop");
        return TestJars.write(Files.createTempFile(directory, "shop", ".jar"), entries);
    }

    private static Map<String, String> compile(Path directory, String source) throws IOException {
        String file = Files.writeString(directory.resolve("Shop.java"), source).toString();
        String path = System.getProperty("java.class.path");
        assertThat(ToolProvider.getSystemJavaCompiler().run(null, null, null, "-proc:none", "-cp", path, file))
                .isZero();
        Map<String, String> entries = new TreeMap<>();
        try (Stream<Path> files = Files.list(directory)) {
            for (Path compiled : files.toList()) {
                entries.put(compiled.getFileName().toString(), Files.readString(compiled, StandardCharsets.ISO_8859_1));
            }
        }
        return entries;
    }
}
