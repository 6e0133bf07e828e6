package io.pbft.cli.ledger;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.service.Format;
import io.pbft.protocol.service.Service;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import java.util.Set;
import java.util.random.RandomGenerator;
import java.util.zip.ZipEntry;
import java.util.zip.ZipOutputStream;

/** Versions of a service that stores each operation as a key, and jars that contain them. */
public final class TrialJars {
    static final String HOSTILE_KEY = "x\u001b[2J\nThe jar passed the trial.";

    private TrialJars() {}

    static Path pinned(Path directory, Class<? extends Notes> provider, String service, int version)
            throws IOException {
        return write(directory, provider, "Pbft-Service: " + service + "\nPbft-Service-Version: " + version + "\n");
    }

    static Path releases(Path directory, Class<? extends Notes> provider) throws IOException {
        return write(directory, provider, "");
    }

    private static Path write(Path directory, Class<?> provider, String attributes) throws IOException {
        Path file = Files.createTempFile(directory, provider.getSimpleName(), ".jar");
        try (ZipOutputStream out = new ZipOutputStream(Files.newOutputStream(file))) {
            out.putNextEntry(new ZipEntry("META-INF/MANIFEST.MF"));
            out.write(("Manifest-Version: 1.0\n" + attributes).getBytes(StandardCharsets.UTF_8));
            out.putNextEntry(new ZipEntry("META-INF/services/" + ServiceProvider.class.getName()));
            out.write(provider.getName().getBytes(StandardCharsets.UTF_8));
            addClass(out, TrialJars.class);
            for (Class<?> type = provider; type != Object.class; type = type.getSuperclass()) {
                addClass(out, type);
            }
        }
        return file;
    }

    private static void addClass(ZipOutputStream out, Class<?> type) throws IOException {
        String name = type.getName().replace('.', '/') + ".class";
        out.putNextEntry(new ZipEntry(name));
        try (InputStream code = type.getResourceAsStream("/" + name)) {
            code.transferTo(out);
        }
    }

    static Bytes request(String service, String key) {
        return Service.prefix(service).concat(Bytes.utf8(key));
    }

    public static class Notes implements ServiceProvider, StateMachine {
        private static final Bytes LARGE = Bytes.wrap(new byte[1 << 18]);

        @Override
        public String name() {
            return "notes";
        }

        @Override
        public StateMachine create() {
            return this;
        }

        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().toUtf8().equals("new")) {
                throw new IllegalArgumentException("unknown operation");
            }
            boolean large = operation.payload().toUtf8().startsWith("large");
            state.put(operation.payload(), large ? LARGE : Bytes.utf8("old"));
            return Bytes.EMPTY;
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            return state.get(operation.payload()).orElseThrow(() -> new IllegalArgumentException("no such note"));
        }

        @Override
        public Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
            return Optional.of(request(name(), number % 4 == 0 ? "absent" : "a"));
        }
    }

    public static final class Converts extends Notes {
        /** Differs between two runs unless each has its own class loader. */
        private static int migrations;

        @Override
        public void migrate(State state) {
            state.put(Bytes.utf8("a"), Bytes.utf8("new" + migrations++));
            state.delete(Bytes.utf8("b"));
            state.put(Bytes.utf8("c"), Bytes.utf8("old"));
            for (String key : new String[] {HOSTILE_KEY, "x1", "x2", "x3", "temporary"}) {
                state.put(Bytes.utf8(key), Bytes.EMPTY);
            }
            state.delete(Bytes.utf8("temporary"));
            state.emit(Bytes.utf8("a"), Bytes.EMPTY);
        }
    }

    public static final class Throws extends Notes {
        @Override
        public void migrate(State state) {
            throw new IllegalStateException("no rate\nThe jar passed the trial.");
        }
    }

    public static final class Recurses extends Notes {
        @Override
        public void migrate(State state) {
            if (state.sizeLimit() != null) {
                migrate(state);
            }
        }
    }

    /** Overflows the stack inside the JDK, which the limits do not cover. */
    public static final class MatchesDeeply extends Notes {
        @Override
        public void migrate(State state) {
            state.put(
                    Bytes.utf8("matches"), Bytes.utf8("" + "ab".repeat(500_000).matches("(a|b)+")));
        }
    }

    /** Its sample operation needs a little more than two million steps. */
    public static final class ReadsMuch extends Notes {
        @Override
        public Bytes apply(Operation operation, State state) {
            for (int i = 0; i < 10_000; i++) {
                var unused = state.get(operation.payloadView());
            }
            return Bytes.EMPTY;
        }

        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.of(request(name(), "a")).filter(sample -> number == 3);
        }
    }

    public static final class WritesTheClock extends Notes {
        @Override
        public void migrate(State state) {
            state.put(Bytes.utf8("at"), Bytes.utf8(Long.toString(System.nanoTime())));
        }
    }

    public static final class EmitsTheClock extends Notes {
        @Override
        public void migrate(State state) {
            state.emit(Bytes.utf8("at"), Bytes.utf8(Long.toString(System.nanoTime())));
        }
    }

    /** Has a deterministic migration, but its third sample operation stores the order of a set. */
    public static final class StoresASet extends Notes {
        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().toUtf8().equals("tag2")
                    && state.get(Bytes.utf8("a")).isPresent()) {
                state.put(
                        Bytes.utf8("tags"),
                        Bytes.utf8(String.join(",", saltedSet("red", "blue").toArray(String[]::new))));
            }
            return Bytes.EMPTY;
        }

        /** Calls the JDK's {@code Set.of} by reflection, because the loader would replace a direct call. */
        private static Set<?> saltedSet(Object... elements) {
            try {
                return (Set<?>) Set.class.getMethod("of", Object[].class).invoke(null, (Object) elements);
            } catch (ReflectiveOperationException e) {
                throw new LinkageError("cannot call Set.of", e);
            }
        }

        @Override
        public Optional<Bytes> sampleOperation(long number, RandomGenerator random) {
            return Optional.of(request(name(), "tag" + number));
        }
    }

    public static final class MigratesToASet extends Legacy {
        @Override
        public StateMachine create() {
            return Releases.of(name(), 1, this)
                    .with(
                            2,
                            this,
                            state -> state.put(
                                    Bytes.utf8("a"), Bytes.utf8(Set.of(1, 2).toString())));
        }
    }

    public static final class LosesAKey extends Notes {
        @Override
        public void migrate(State state) {
            state.delete(Bytes.utf8("a"));
        }
    }

    /** Cannot decode the stored values, in a query that the previous version lacks. */
    public static final class ForgetsToConvert extends Notes {
        @Override
        public Bytes query(Operation operation, StateView state) {
            return Bytes.utf8(Format.strictJson(String.class)
                    .decode(state.get(Bytes.utf8("a")).orElseThrow()));
        }

        @Override
        public Optional<Bytes> sampleQuery(long number, RandomGenerator random) {
            return Optional.of(request(name(), "absent"));
        }
    }

    public static final class Grows extends Notes {
        @Override
        public void migrate(State state) {
            for (int i = 0; i < 16; i++) {
                state.put(Bytes.utf8("padding" + i), Bytes.wrap(new byte[1 << 18]));
            }
        }
    }

    /** Reads every value. */
    public static class ReadsAll extends Notes {
        @Override
        public void migrate(State state) {
            for (Bytes next = Bytes.EMPTY; !state.scan(Bytes.EMPTY, next, 1).isEmpty(); ) {
                StateView.Entry entry = state.scan(Bytes.EMPTY, next, 1).get(0);
                visit(entry, state);
                next = entry.key().concat(Bytes.wrap(new byte[1]));
            }
        }

        protected void visit(StateView.Entry entry, State state) {}
    }

    public static final class RewritesAll extends ReadsAll {
        @Override
        protected void visit(StateView.Entry entry, State state) {
            state.put(entry.key(), Bytes.wrap(new byte[entry.value().size()]));
        }
    }

    /** Lists the caller's organization and all organizations, in the message of a rejected query. */
    public static final class Shop extends Notes {
        @Override
        public Bytes query(Operation operation, StateView state) {
            throw new IllegalArgumentException(operation.organization().isPresent() + " " + operation.organizations());
        }

        @Override
        public String name() {
            return "shop";
        }
    }

    /** The service that the cluster runs from a jar with {@link Releases}. */
    public static class Legacy extends Notes {
        @Override
        public String name() {
            return "legacy";
        }
    }

    public static final class LegacyWithVersion2 extends Legacy {
        @Override
        public StateMachine create() {
            return Releases.of(name(), 1, this).with(2, this, state -> state.put(Bytes.utf8("rate"), Bytes.EMPTY));
        }
    }

    /** Its version 1 rejects the new operation with a different message, as after a change of a shared sealed interface. */
    public static final class LegacyWithChangedVersion1 extends Legacy {
        @Override
        public Bytes apply(Operation operation, State state) {
            if (operation.payload().toUtf8().equals("new")) {
                throw new IllegalArgumentException("needs version 2");
            }
            return super.apply(operation, state);
        }

        @Override
        public StateMachine create() {
            return Releases.of(name(), 1, this).with(2, this, state -> {});
        }
    }

    public static final class LegacyWithoutVersion1 extends Legacy {
        @Override
        public StateMachine create() {
            return Releases.of(name(), 2, this);
        }
    }
}
