package io.pbft.audit.history;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.etcd.codec.KeyRange;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.message.client.LogBinding;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.protocol.service.Traced;
import io.pbft.support.text.Literal;
import io.pbft.zookeeper.tree.TreeRequest;
import java.util.List;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * The meaning of an operation, as far as its bytes reveal it. Different bytes always have different texts.
 *
 * @param text builds the description, which a filtered listing needs for few operations
 * @param resultDecoder describes a result, and throws if the result is malformed
 * @param keys the keys that the operation names
 * @param opaqueServices the services in which only a replay shows the operation's effect
 * @param housekeeping whether tools send the operation on their own, to read their state or to stay alive
 */
public record DecodedOperation(
        Supplier<String> text,
        Function<Bytes, String> resultDecoder,
        List<KeyRange> keys,
        List<String> opaqueServices,
        boolean housekeeping) {
    /** Stands for the unknown service of a timer in {@link #opaqueServices}. It is not a valid name. */
    public static final String TIMERS = "(timers)";

    /** Bounds the recursion. Any deeper layer is shown as plain data. */
    private static final int LAYERS_MAX = 8;

    /** Decodes the operation of a client that is not an administrator. */
    static DecodedOperation of(Bytes operation) {
        return LogBinding.decode(operation)
                .map(replaced -> "bind the sender's log"
                        + (replaced.equals(LogBinding.NONE) ? "" : " instead of " + replaced.name()))
                .map(text -> new DecodedOperation(() -> text, Literal::of, List.of(), List.of(), false))
                .orElseGet(() -> decode("", operation, LAYERS_MAX));
    }

    /** Decodes a {@link FiredTimer}, whose bytes are empty unless a replay has reproduced them. */
    static DecodedOperation ofTimer(Bytes operation) {
        if (operation.isEmpty()) {
            return opaque(TIMERS, operation).withText(() -> "(a timer fired)");
        }
        FiredTimer timer = FiredTimer.decode(operation);
        String service = timer.service().isEmpty() ? "" : " of service " + Literal.of(timer.service());
        return opaque(timer.service(), operation)
                .withText(() -> "fired " + Literal.of(timer.name()) + service + " " + Literal.of(timer.payload()));
    }

    String result(Bytes result) {
        try {
            return resultDecoder.apply(result);
        } catch (MalformedMessage | IllegalArgumentException e) {
            return Literal.of(result);
        }
    }

    private static DecodedOperation decode(String service, Bytes bytes, int layers) {
        try {
            if (bytes.isEmpty() || layers == 0) {
                return opaque(service, bytes);
            } else if (service.equals(EtcdMachine.SERVICE)) {
                return FrontEndOperations.etcd(bytes);
            } else if (service.equals(TreeRequest.SERVICE)) {
                return FrontEndOperations.zookeeper(bytes);
            } else if (Bundle.is(bytes)) {
                return bundle(Bundle.operations(bytes).stream()
                        .map(part -> decode(service, part, layers - 1))
                        .toList());
            } else if (Traced.is(bytes)) {
                return traced(service, bytes, layers);
            } else if (Timer.is(bytes)) {
                return timer(service, bytes, layers);
            } else if (!service.isEmpty()) {
                return opaque(service, bytes);
            }
            String name = serviceOf(bytes);
            if (name.isEmpty()) {
                return keyValue(KvOperation.view(bytes));
            }
            DecodedOperation inner = decode(name, Service.withoutPrefix(bytes), layers - 1);
            return inner.withText(() -> "service " + Literal.of(name) + " " + inner.text.get());
        } catch (MalformedMessage | IllegalArgumentException e) {
            return opaque(service, bytes);
        }
    }

    /** Returns the name in the prefix of an operation or a key, or an empty string if it has none. */
    public static String serviceOf(Bytes prefixed) {
        int end = prefixed.size() - Service.withoutPrefix(prefixed).size();
        return end == 0 ? "" : prefixed.view(2, end).toUtf8();
    }

    static KeyRange only(Bytes key) {
        return new KeyRange(key, KeyRange.keyPlusZeroByte(key));
    }

    /** Returns a suffix that identifies an operation whose text omits some of its bytes, such as signatures. */
    static String digestSuffix(Bytes operation) {
        return " (SHA-256 " + Digest.of(operation).toHex() + ")";
    }

    /** Returns a suffix if decoding has lost something, such as padding. */
    static String suffixIfInexact(Bytes operation, Bytes encodedAgain) {
        return operation.equals(encodedAgain) ? "" : digestSuffix(operation);
    }

    private DecodedOperation withText(Supplier<String> other) {
        return new DecodedOperation(other, resultDecoder, keys, opaqueServices, housekeeping);
    }

    private static DecodedOperation opaque(String service, Bytes bytes) {
        return new DecodedOperation(() -> Literal.of(bytes), Literal::of, List.of(), List.of(service), false);
    }

    private static DecodedOperation bundle(List<DecodedOperation> parts) {
        return new DecodedOperation(
                () -> parts.stream().map(part -> part.text.get()).collect(Collectors.joining("; ", "bundle (", ")")),
                result -> {
                    List<Bytes> results = Bundle.results(result);
                    return results.size() != parts.size()
                            ? Literal.of(result)
                            : IntStream.range(0, parts.size())
                                    .mapToObj(i -> parts.get(i).result(results.get(i)))
                                    .collect(Collectors.joining("; ", "bundle (", ")"));
                },
                parts.stream().flatMap(part -> part.keys.stream()).toList(),
                parts.stream()
                        .flatMap(part -> part.opaqueServices.stream())
                        .distinct()
                        .toList(),
                false);
    }

    private static DecodedOperation traced(String service, Bytes bytes, int layers) {
        Traced traced = Traced.decode(bytes);
        DecodedOperation inner = decode(service, traced.operation(), layers - 1);
        return inner.withText(() -> inner.text.get() + " (traced)" + digestSuffix(bytes));
    }

    private static DecodedOperation timer(String service, Bytes bytes, int layers) {
        Timer timer = Timer.SERVICE.operations().decode(bytes);
        String suffix = suffixIfInexact(bytes, Timer.SERVICE.encode(timer));
        if (!(timer instanceof Timer.Set set)) {
            return opaque(service, bytes).withText(() -> "timer " + RecordText.COMPLETE.of(timer) + suffix);
        }
        DecodedOperation later = decode(service, set.operation(), layers - 1);
        return new DecodedOperation(
                () -> "timer " + Literal.of(set.name()) + " after "
                        + set.after().toMillis() + " ms (" + later.text.get() + ")" + suffix,
                Literal::of,
                later.keys,
                List.of(service),
                false);
    }

    private static DecodedOperation keyValue(KvOperation operation) {
        return new DecodedOperation(
                () -> keyValueText(operation),
                result -> keyValueResult(KvResult.decode(result)),
                operation instanceof KvOperation.Scan ? List.of() : List.of(only(operation.covers())),
                List.of(),
                false);
    }

    private static String keyValueText(KvOperation operation) {
        String key = Literal.of(operation.covers());
        return switch (operation) {
            case KvOperation.Get _ -> "get " + key;
            case KvOperation.Delete _ -> "delete " + key;
            case KvOperation.Put put -> "put " + key + " " + Literal.of(put.value());
            case KvOperation.CompareAndSet cas ->
                "cas " + key + " " + cas.expected().map(Literal::of).orElse("(absent)") + " " + Literal.of(cas.value());
            case KvOperation.Increment increment -> "incr " + key + " " + increment.by();
            case KvOperation.Scan scan ->
                "scan " + key
                        + scan.after()
                                .map(after -> " after " + Literal.of(after))
                                .orElse("") + " limit " + scan.limit();
        };
    }

    private static String keyValueResult(KvResult result) {
        return switch (result) {
            case KvResult.Done _ -> "done";
            case KvResult.Value(var value) -> value.map(Literal::of).orElse("absent");
            case KvResult.Deleted(boolean existed) -> existed ? "deleted" : "there was none";
            case KvResult.Swapped(boolean done) -> done ? "swapped" : "not swapped";
            case KvResult.Incremented(long value) -> Long.toString(value);
            case KvResult.Entries entries -> RecordText.COMPLETE.of(entries);
        };
    }
}
