package io.pbft.crypto;

import io.pbft.crypto.KeyFiles.KeyFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;

/** Internal. Holds the default {@link Passphrase}, which is either configured or the first that the user typed. Thread-safe. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public final class ProcessPassphrase {
    public static final String VARIABLE = "PBFT_PASSPHRASE_FILE";
    private static final int QUESTIONS_MAX = 3;

    /** The default comes first. Later entries were typed for further keys, such as a second administrator's. */
    private static final List<Passphrase> KNOWN = new ArrayList<>();

    /** Only the command's own thread may ask, so the threads of a running server never wait for a terminal. */
    private static final ThreadLocal<Function<String, Passphrase>> TERMINAL = new ThreadLocal<>();

    private ProcessPassphrase() {}

    static synchronized void set(@Nullable Passphrase passphrase) {
        KNOWN.clear();
        if (passphrase != null) {
            KNOWN.add(passphrase);
        }
    }

    /** Returns the default passphrase. The variable's file is read only once, because it may be a pipe. */
    public static synchronized Optional<Passphrase> get() {
        String file = System.getenv(VARIABLE);
        if (KNOWN.isEmpty() && file != null && !file.isEmpty()) {
            try {
                KNOWN.add(Passphrase.read(Path.of(file)));
            } catch (KeyFileException e) {
                throw new KeyFileException(VARIABLE + ": " + e.getMessage(), e);
            }
        }
        return KNOWN.stream().findFirst();
    }

    /** Lets the calling thread ask for the passphrase of a key that it cannot open. The function receives the prompt. */
    public static void askWith(Function<String, Passphrase> terminal) {
        TERMINAL.set(terminal);
    }

    /** Ends the questions. A server that keeps reading keys on the command's thread calls this when it has started. */
    public static void stopAsking() {
        TERMINAL.remove();
    }

    /** Returns the passphrase that opens an encrypted key. */
    static Passphrase find(Bytes encrypted, String where) {
        Optional<Passphrase> configured = get();
        for (Passphrase each : known()) {
            if (each.decrypt(encrypted, where).isPresent()) {
                return each;
            }
        }
        Function<String, Passphrase> terminal = TERMINAL.get();
        if (terminal == null) {
            throw configured
                    .map(wrong -> wrong.mismatch(where))
                    .orElseGet(() -> new KeyFileException("cannot read " + where + ", because the key is encrypted and"
                            + " no passphrase is configured. Name the file that contains the passphrase in " + VARIABLE
                            + " or with --passphrase-file"));
        }
        for (int question = 1; ; question++) {
            Passphrase typed = terminal.apply((question > 1 ? "Incorrect. " : "") + "Passphrase for " + where + ": ");
            if (typed.decrypt(encrypted, where).isPresent()) {
                remember(typed);
                return typed;
            }
            if (question == QUESTIONS_MAX) {
                stopAsking();
                throw typed.mismatch(where);
            }
        }
    }

    private static synchronized List<Passphrase> known() {
        return List.copyOf(KNOWN);
    }

    private static synchronized void remember(Passphrase typed) {
        KNOWN.add(typed);
    }
}
