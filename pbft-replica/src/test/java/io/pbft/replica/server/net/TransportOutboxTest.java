package io.pbft.replica.server.net;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Digest;
import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.codec.Codec;
import io.pbft.protocol.membership.Members;
import io.pbft.protocol.message.Checkpoint;
import io.pbft.protocol.message.Commit;
import io.pbft.protocol.message.Message;
import io.pbft.replica.driver.DriverFixture;
import io.pbft.transport.Lane;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TransportOutboxTest {
    private final List<String> sent = new ArrayList<>();
    private final TransportOutbox outbox = new TransportOutbox(1, Members.initial(4), (to, lane, frame) -> {
        if (to.equals(NodeId.client(9))) {
            throw new IllegalArgumentException("too large for this client");
        }
        sent.add(to + " " + lane + " " + Codec.decode(frame).type());
        return true;
    });

    private static Message commit() {
        return DriverFixture.signed(new Commit(0, 1, Digest.ZERO, 1));
    }

    @Test
    void broadcastReachesAllPeersOnTheMessageLane() {
        outbox.broadcast(commit());
        assertThat(sent)
                .containsExactly("replica-0 PRIORITY COMMIT", "replica-2 PRIORITY COMMIT", "replica-3 PRIORITY COMMIT");
        sent.clear();
        outbox.send(NodeId.replica(3), DriverFixture.signed(new Checkpoint(128, Digest.ZERO, 1)));
        assertThat(sent).containsExactly("replica-3 " + Lane.PRIORITY + " CHECKPOINT");
        assertThat(TransportOutbox.lane(MessageType.OUTLINE))
                .as("a repeated outline must not overtake its proposal")
                .isEqualTo(TransportOutbox.lane(MessageType.PROPOSAL))
                .isEqualTo(Lane.BULK);
    }

    @Test
    void unsendableMessageDoesNotBlockLaterOnes() {
        outbox.send(NodeId.client(9), commit());
        outbox.send(NodeId.replica(0), commit());
        assertThat(sent).hasSize(1);
    }

    @Test
    void stoppedOutboxSendsNothing() {
        outbox.stop();
        outbox.broadcast(commit());
        outbox.send(NodeId.replica(0), commit());
        assertThat(sent).isEmpty();
    }
}
