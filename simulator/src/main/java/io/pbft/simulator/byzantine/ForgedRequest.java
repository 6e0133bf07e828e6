package io.pbft.simulator.byzantine;

import io.pbft.crypto.PublicKey;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.message.client.Request;

/** A forged request and the key that is claimed to have signed it. */
record ForgedRequest(PublicKey key, Signed<Request> request) {}
