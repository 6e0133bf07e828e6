package io.pbft.protocol.governance;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.PublicKey;
import io.pbft.crypto.Signature;
import io.pbft.crypto.SignatureScheme;
import io.pbft.crypto.Signer;
import io.pbft.protocol.ClusterConfig;
import io.pbft.protocol.ClusterConfig.ReplicaInfo;
import io.pbft.protocol.Limits;
import io.pbft.protocol.membership.Approvals;
import io.pbft.protocol.membership.Registration;
import io.pbft.protocol.wire.WireReader;
import io.pbft.protocol.wire.WireWriter;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.jetbrains.annotations.ApiStatus;

/** The public keys and addresses with which an organization founds or joins a cluster. */
@ApiStatus.Internal
@SuppressWarnings("exports")
public record Descriptor(String name, PublicKey approvalKey, PublicKey operatorKey, List<Replica> replicas) {
    /** A replica that has no ID yet. */
    public record Replica(String host, int port, PublicKey key) {
        public Replica {
            Fields.requireAddress(host, port);
        }

        ReplicaInfo withId(int id) {
            return new ReplicaInfo(id, host, port, key);
        }
    }

    /** A descriptor with a signature by its own approval key, which reveals damage but does not prove the sender. */
    public record Signed(Descriptor descriptor, Signature signature) {
        /** Returns whether the signature and all keys are valid. */
        public boolean isSigned(SignatureScheme scheme) {
            Stream<PublicKey> keys = Stream.concat(
                    Stream.of(descriptor.approvalKey(), descriptor.operatorKey()),
                    descriptor.replicas().stream().map(Replica::key));
            return keys.allMatch(key -> Registration.isValidKey(key, scheme))
                    && scheme.verify(descriptor.approvalKey(), descriptor.signingPayload(), signature);
        }

        public Bytes encode() {
            return Fields.encode(descriptor::put).concat(Fields.encode(out -> out.signature(signature)));
        }

        /**
         * Decodes a descriptor without verifying its signature.
         *
         * @throws io.pbft.protocol.MalformedMessage if {@code encoding} is invalid
         */
        public static Signed decode(Bytes encoding) {
            return Fields.decode(encoding, in -> new Signed(read(in), in.signature("signature")));
        }
    }

    public Descriptor {
        Fields.requireOrganizationName(name);
        replicas = List.copyOf(replicas);
        Fields.requireRange("number of replicas", replicas.size(), 0, Limits.REPLICAS_MAX);
    }

    /** Returns the bytes that the approval key signs. */
    public byte[] signingPayload() {
        return Approvals.signingPayload(
                "pbft.descriptor.v1".getBytes(StandardCharsets.US_ASCII), Digest.ZERO, this::put);
    }

    public Signed sign(Signer approver) {
        return new Signed(this, approver.sign(signingPayload()));
    }

    /** Returns the actions that admit this organization. Its replicas get the lowest IDs that are free in {@code now}. */
    public List<Action> admission(ClusterConfig now) {
        List<Action> actions = new ArrayList<>(List.of(new Action.Admit(name, approvalKey, operatorKey)));
        int id = 0;
        for (Replica replica : replicas) {
            while (now.replica(id).isPresent()) {
                id++;
            }
            actions.add(new Action.AddReplica(name, replica.withId(id++)));
        }
        return actions;
    }

    private void put(WireWriter out) {
        Fields.put(out, name, approvalKey, operatorKey, replicas.size());
        replicas.forEach(replica -> Fields.put(out, replica.host(), replica.port(), replica.key()));
    }

    private static Descriptor read(WireReader in) {
        return new Descriptor(
                Fields.text(in),
                Fields.key(in),
                Fields.key(in),
                Fields.list(
                        in,
                        Limits.REPLICAS_MAX,
                        each -> new Replica(Fields.text(each), Fields.number(each), Fields.key(each))));
    }
}
