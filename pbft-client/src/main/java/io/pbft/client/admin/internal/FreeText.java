package io.pbft.client.admin.internal;

import io.pbft.protocol.governance.Action;
import java.util.IdentityHashMap;
import java.util.Locale;
import java.util.function.Function;

/**
 * Remembers the text of an administrator's change that its action cannot contain. An action restricts names and hosts, so that
 * they cannot disguise a proposal, but administrators may name a client {@code "Billing (EU)"}. Such an action contains a
 * stand-in, and {@link SignedChanges} signs the original. Not thread-safe.
 */
public final class FreeText {
    /** The length of a service's name, which is the shortest limit among the actions. */
    private static final int STAND_IN_LENGTH_MAX = 32;

    private final IdentityHashMap<Action, String> originals = new IdentityHashMap<>();

    /**
     * Builds an action from text that the action may reject.
     *
     * @throws IllegalArgumentException if the action rejects a different value
     */
    public Action action(String text, Function<String, Action> builder) {
        // A host keeps its meaning in lower case, so the review can still check it.
        String lowerCase = text.toLowerCase(Locale.ROOT);
        for (String candidate : new String[] {text, lowerCase}) {
            try {
                return remember(builder.apply(candidate), text);
            } catch (IllegalArgumentException _) {
                // The last attempt reports any problem that the text has not caused.
            }
        }
        String plain = lowerCase.replaceAll("[^a-z0-9]", "-") + "-";
        return remember(builder.apply(plain.substring(0, Math.min(plain.length(), STAND_IN_LENGTH_MAX))), text);
    }

    private Action remember(Action action, String text) {
        originals.put(action, text);
        return action;
    }

    /** Returns the original text of an action, which is {@code contained} unless {@link #action} has built it. */
    String of(Action action, String contained) {
        return originals.getOrDefault(action, contained);
    }
}
