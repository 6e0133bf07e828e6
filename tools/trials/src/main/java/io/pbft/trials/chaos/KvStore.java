package io.pbft.trials.chaos;

import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftException;
import io.pbft.client.ReadMode;
import io.pbft.client.WrongServiceException;
import io.pbft.client.kv.KvClient;
import io.pbft.crypto.Bytes;
import java.time.Instant;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** Calls the key-value service. To keep histories small, a value {@code ID*N;} stands for N copies of itself. */
record KvStore(KvClient client) implements Store {
    private static final Pattern REPEATED = Pattern.compile("[\\w.]+\\*(\\d{1,5});");

    @Override
    public Optional<String> execute(String name, Call call) {
        Bytes key = Bytes.utf8(name);
        try {
            return Optional.of(
                    switch (call.kind()) {
                        case ORDERED_READ -> read(key, ReadMode.ORDERED);
                        case FAST_READ -> read(key, ReadMode.FAST);
                        case PUT -> {
                            client.put(key, expand(call.value()));
                            yield "";
                        }
                        case DELETE -> Boolean.toString(client.delete(key));
                        case COMPARE_AND_SET ->
                            Boolean.toString(client.compareAndSet(
                                    key,
                                    Optional.of(expand(call.expected())).filter(value -> !value.isEmpty()),
                                    expand(call.value())));
                        case INCREMENT -> Long.toString(client.increment(key, 1));
                    });
        } catch (OperationFailedException | WrongServiceException e) {
            throw new Violation(Violation.Check.LINEARIZABILITY, call + " on " + name + " failed: " + e.getMessage());
        } catch (PbftException e) {
            System.err.println(Instant.now() + " " + call + " on " + name + ": " + e);
            return Optional.empty();
        }
    }

    private String read(Bytes key, ReadMode mode) {
        return KvClient.await(client.getAsync(key, mode))
                .value()
                .map(KvStore::abbreviate)
                .orElse("");
    }

    static Bytes expand(String value) {
        Matcher repeated = REPEATED.matcher(value);
        return Bytes.utf8(repeated.matches() ? value.repeat(Integer.parseInt(repeated.group(1))) : value);
    }

    /** Reverses {@link #expand}. A corrupt value yields a string that no client has written. */
    static String abbreviate(Bytes stored) {
        String text = stored.toUtf8();
        Matcher repeated = REPEATED.matcher(text);
        String value = repeated.lookingAt() ? repeated.group() : text;
        return !value.isEmpty() && expand(value).equals(stored)
                ? value
                : "corrupt value of " + stored.size() + " bytes";
    }
}
