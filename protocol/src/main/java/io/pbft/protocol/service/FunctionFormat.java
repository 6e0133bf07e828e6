package io.pbft.protocol.service;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.check.MachineErrors;
import io.pbft.protocol.service.rules.FormatMeter;

/** A format that consists of an encoding function and a decoding function. */
record FunctionFormat<T>(String typeName, Format.Step<T, Bytes> encoder, Format.Step<Bytes, T> decoder)
        implements Format<T> {
    @Override
    public Bytes encode(T value) {
        Bytes bytes = applyStep(encoder, value);
        FormatMeter.charge(bytes == null ? 0 : bytes.size() / 4);
        return bytes;
    }

    @Override
    public T decode(Bytes bytes) {
        FormatMeter.charge(bytes == null ? 0 : bytes.size() / 4);
        return applyStep(decoder, bytes);
    }

    private <A, B> B applyStep(Format.Step<A, B> step, A from) {
        try {
            return step.apply(from);
        } catch (Exception e) {
            MachineErrors.rethrow(e);
            // Omit the cause's message, because it may come from a library whose version differs between replicas.
            throw new IllegalArgumentException("this is no " + typeName, e);
        }
    }
}
