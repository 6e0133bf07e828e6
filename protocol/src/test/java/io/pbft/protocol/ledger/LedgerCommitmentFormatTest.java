package io.pbft.protocol.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.MerkleTree;
import io.pbft.crypto.Signature;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Signed;
import io.pbft.protocol.wire.WireReader;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class LedgerCommitmentFormatTest {
    private static final Digest DIGEST = Digest.of(Bytes.utf8("x"));

    @Test
    void frontierHasTheRootOfTheWholeTree() {
        LedgerFrontier frontier = LedgerFrontier.EMPTY;
        List<Digest> leaves = new ArrayList<>();
        for (int size = 0; size < 70; size++) {
            assertThat(frontier.head())
                    .isEqualTo(new LedgerHead(size, MerkleTree.of(leaves).root()));
            leaves.add(new LedgerEntry(size, 7, DIGEST, DIGEST, 1).leafHash());
            frontier = LedgerFrontier.decode(frontier.append(leaves.get(size)).encode());
        }
    }

    @Test
    void entryHasFixedSize() {
        LedgerEntry entry = new LedgerEntry(1, 2, DIGEST, Digest.ZERO, 3);
        assertThat(entry.encode().size()).isEqualTo(LedgerEntry.BYTES).isEqualTo(84);
        assertThat(LedgerEntry.read(new WireReader(entry.encode()))).isEqualTo(entry);
    }

    @Test
    void checkpointCarriesTheHeadInEveryEra() {
        for (long era = 0; era < 2; era++) {
            Checkpoint without = new Checkpoint(64, DIGEST, 30, era, Optional.empty());
            Checkpoint with =
                    new Checkpoint(64, DIGEST, 30, era, Optional.empty(), Optional.of(new LedgerHead(5, DIGEST)));
            Signature signature = Signature.copyOf(Bytes.wrap(new byte[Signature.SIZE]), 0);
            byte[] frame = Codec.encode(new Signed<>(with, signature));
            assertThat(frame).hasSize(Codec.encode(new Signed<>(without, signature)).length + LedgerHead.BYTES);
            assertThat(Codec.decode(frame)).isEqualTo(new Signed<>(with, signature));
            assertThat(with.matches(without)).isFalse();
        }
    }
}
