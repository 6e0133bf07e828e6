package io.pbft.replica.driver;

import io.pbft.crypto.Bytes;
import java.util.Optional;

/** Internal. The values of a key before and after an operation that wrote it. A value is empty if the key is absent. */
public record StateWrite(Bytes key, Optional<Bytes> before, Optional<Bytes> after) {}
