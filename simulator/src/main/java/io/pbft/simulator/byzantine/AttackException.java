package io.pbft.simulator.byzantine;

import java.util.concurrent.TimeoutException;
import org.jspecify.annotations.Nullable;

/** Reports a mistake in a user's attack, which is never a fault of pbft. */
public final class AttackException extends IllegalArgumentException {
    private static final long serialVersionUID = 1L;

    AttackException(String message) {
        super(message);
    }

    public AttackException(String message, @Nullable Throwable cause) {
        super(message, cause);
    }

    /** Returns false if the failure depends on the machine's speed or memory. No result may depend on such a failure. */
    public boolean isReproducible() {
        return !(getCause() instanceof TimeoutException || getCause() instanceof OutOfMemoryError);
    }
}
