package io.pbft.cli.service;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.service.ServiceProvider;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;

/** The only class of the jars from {@link TestJars#pinned}. It returns the text that its own jar contains. */
public final class PinnedEcho implements ServiceProvider, StateMachine {
    /** The prefix of a system property that shows that a jar's code has run. */
    static final String RAN = "pbft.test.ran.";

    private static final Bytes LAST = Bytes.utf8("last");
    private static final Bytes ANSWER = readAnswer();

    private static Bytes readAnswer() {
        try (InputStream in = PinnedEcho.class.getResourceAsStream("/answer")) {
            Bytes answer = Bytes.wrap(in.readAllBytes());
            System.setProperty(RAN + answer.toUtf8(), "yes");
            return answer;
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    @Override
    public String name() {
        return "echo";
    }

    @Override
    public StateMachine create() {
        return this;
    }

    @Override
    public void migrate(State state) {
        state.put(Bytes.utf8("before " + ANSWER.toUtf8()), state.get(LAST).orElse(Bytes.EMPTY));
    }

    @Override
    public Bytes apply(Operation operation, State state) {
        state.put(LAST, ANSWER);
        return ANSWER;
    }

    @Override
    public Bytes query(Operation operation, StateView state) {
        return ANSWER;
    }
}
