package io.pbft.support.text;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;

/** Describes key-value operations and results. The text is not escaped for a terminal. */
public final class KvText {
    private KvText() {}

    /** Formats an operation as a key-value command if possible, and in hexadecimal otherwise. */
    public static String operation(Bytes payload) {
        try {
            KvOperation operation = KvOperation.decode(payload);
            if (operation instanceof KvOperation.Put put) {
                return "put " + Json.quote(put.key()) + " " + Json.quote(put.value());
            }
            if (operation instanceof KvOperation.Get get) {
                return "get " + Json.quote(get.key());
            }
            if (operation instanceof KvOperation.Delete delete) {
                return "delete " + Json.quote(delete.key());
            }
            if (operation instanceof KvOperation.CompareAndSet cas) {
                return "cas " + Json.quote(cas.key()) + " "
                        + cas.expected().map(Json::quote).orElse("(absent)") + " " + Json.quote(cas.value());
            }
            if (operation instanceof KvOperation.Increment increment) {
                return "incr " + Json.quote(increment.key()) + " " + increment.by();
            }
            return "scan " + Json.quote(((KvOperation.Scan) operation).prefix());
        } catch (MalformedMessage e) {
            return "0x" + payload.toHex();
        }
    }

    public static String result(KvResult result) {
        if (result instanceof KvResult.Value value) {
            return value.value().map(Json::quote).orElse("absent");
        }
        if (result instanceof KvResult.Deleted deleted) {
            return deleted.existed() ? "deleted" : "there was none";
        }
        if (result instanceof KvResult.Swapped swapped) {
            return swapped.done() ? "swapped" : "not swapped";
        }
        if (result instanceof KvResult.Incremented incremented) {
            return Long.toString(incremented.value());
        }
        if (result instanceof KvResult.Entries entries) {
            return Phrases.pluralize(entries.entries().size(), "key");
        }
        return "done";
    }
}
