package io.pbft.replica;

import io.pbft.crypto.Bytes;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;

/** Internal. The values of a key before and after an operation that wrote it. A value is empty if the key is absent. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record StateWrite(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {}
