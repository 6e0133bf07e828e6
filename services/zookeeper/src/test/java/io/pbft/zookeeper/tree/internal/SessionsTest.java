package io.pbft.zookeeper.tree.internal;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signer;
import io.pbft.protocol.Rights;
import io.pbft.replica.Operation;
import io.pbft.zookeeper.tree.Acl;
import io.pbft.zookeeper.tree.TreeRequest;
import io.pbft.zookeeper.tree.Write;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Tests session expiry and ownership. */
class SessionsTest {
    private static final long OTHER = 8;
    private static final Write LOCK = new Write.Create(Write.CREATE, "/lock", Optional.empty(), Acl.OPEN, 1, -1);

    private final TreeDriver tree = new TreeDriver();

    /** Sends one heartbeat per second from both front ends, with all clocks running at the same speed. */
    private void beatBoth(int seconds) {
        for (int i = 0; i < seconds; i++) {
            tree.timeMillis += 1_000;
            tree.beat(TreeDriver.FRONT_END_ID, tree.timeMillis);
            tree.beat(OTHER, tree.timeMillis);
        }
    }

    private boolean isLocked() {
        return tree.load().find("/lock").isPresent();
    }

    @Test
    void sessionAndEphemeralsExpireAfterHeartbeatsStop() {
        beatBoth(3);
        long session = tree.open(TreeDriver.FRONT_END_ID, 4_000);
        tree.write(session, LOCK);
        beatBoth(20);
        assertThat(isLocked()).isTrue();
        for (int i = 0; i <= 6; i++) {
            assertThat(isLocked()).as("after %d s", i).isTrue();
            tree.timeMillis += 1_000;
            tree.beat(OTHER, tree.timeMillis);
        }
        assertThat(isLocked()).isFalse();
        assertThat(tree.write(session, LOCK).error()).isEqualTo(Errors.SESSION_EXPIRED);
    }

    @Test
    void heartbeatReadsOnlyTheSessionsThatItExpires() {
        beatBoth(3);
        for (int i = 0; i < 500; i++) {
            tree.open(TreeDriver.FRONT_END_ID, i < 50 ? 10_000 : 20_000);
        }
        List<Integer> expirations = new ArrayList<>();
        for (int second = 0; second < 30; second++) {
            tree.timeMillis += 1_000;
            tree.entriesScanned = 0;
            int expired = tree.beat(OTHER, tree.timeMillis).events().size();
            assertThat(tree.entriesScanned)
                    .as("two front ends and one more session")
                    .isLessThanOrEqualTo(expired + 3);
            expirations.add(expired);
        }
        assertThat(expirations).filteredOn(count -> count > 0).containsExactly(50, 200, 200, 50);
    }

    @Test
    void outageDoesNotExpireSessions() {
        beatBoth(3);
        tree.write(tree.open(TreeDriver.FRONT_END_ID, 4_000), LOCK);
        tree.timeMillis += 3_600_000;
        tree.beat(OTHER, tree.timeMillis);
        tree.beat(OTHER, tree.timeMillis);
        assertThat(isLocked()).isTrue();
    }

    @Test
    void singleFastClockCannotExpireSessions() {
        beatBoth(3);
        tree.write(tree.open(TreeDriver.FRONT_END_ID, 4_000), LOCK);
        long own = tree.timeMillis;
        for (int i = 0; i < 100; i++) {
            tree.timeMillis += 1_000;
            tree.beat(OTHER, own);
        }
        assertThat(isLocked()).as("only the agreed time advances").isTrue();
        for (int i = 0; i < 100; i++) {
            own += 1_000;
            tree.beat(OTHER, own);
        }
        assertThat(isLocked()).as("only the front end's clock advances").isTrue();
    }

    @Test
    void rejectsWritesFromOtherClientsAndFrontEnds() {
        beatBoth(1);
        tree.beat(1, 9, 0);
        long session = tree.open(TreeDriver.FRONT_END_ID, 4_000);
        assertThat(tree.write(1, 9, session, 1, List.of(), LOCK).error()).isEqualTo(Errors.SESSION_MOVED);
        assertThat(tree.write(1, TreeDriver.FRONT_END_ID, session, 1, List.of(), LOCK)
                        .error())
                .isEqualTo(Errors.SESSION_MOVED);
        assertThat(tree.write(0, OTHER, session, 1, List.of(), LOCK).error()).isEqualTo(Errors.SESSION_MOVED);
        assertThat(tree.write(session, LOCK).error()).isEqualTo(Errors.OK);
    }

    @Test
    void movingSessionRequiresProofOfPassword() {
        beatBoth(1);
        tree.beat(1, 9, 0);
        Signer key = Sessions.deriveSigner(Bytes.utf8("the password......"));
        Bytes shown = key.publicKey().encoded();
        long session = tree.write(0, TreeDriver.FRONT_END_ID, 0, 0, List.of(), new Write.OpenSession(4_000, shown))
                .session();
        Write forAnother = new Write.MoveSession(4_000, shown, key.sign(Sessions.movePayload(session, 2)));
        assertThat(tree.write(1, 9, session, 0, List.of(), forAnother).error()).isEqualTo(Errors.SESSION_EXPIRED);
        Write proven = new Write.MoveSession(4_000, shown, key.sign(Sessions.movePayload(session, 1)));
        assertThat(tree.write(1, 9, session, 0, List.of(), proven).error()).isEqualTo(Errors.OK);
        assertThat(tree.write(session, LOCK).error())
                .as("a write from the previous owner")
                .isEqualTo(Errors.SESSION_MOVED);
        assertThat(tree.write(1, 9, session, 2, List.of(), LOCK).error()).isEqualTo(Errors.OK);
    }

    /** The client reconnects to the same front end while a write from its old connection is still in flight. */
    @Test
    void rejectsWriteFromPreviousConnection() {
        beatBoth(1);
        Signer key = Sessions.deriveSigner(Bytes.utf8("the password......"));
        Bytes shown = key.publicKey().encoded();
        long session = tree.write(0, TreeDriver.FRONT_END_ID, 0, 0, List.of(), new Write.OpenSession(4_000, shown))
                .session();
        Write again = new Write.MoveSession(4_000, shown, key.sign(Sessions.movePayload(session, 0)));
        assertThat(tree.write(0, TreeDriver.FRONT_END_ID, session, 0, List.of(), again)
                        .error())
                .isEqualTo(Errors.OK);
        assertThat(tree.write(session, LOCK).error()).isEqualTo(Errors.SESSION_MOVED);
        assertThat(tree.write(0, TreeDriver.FRONT_END_ID, session, 2, List.of(), LOCK)
                        .error())
                .isEqualTo(Errors.OK);
    }

    @Test
    void rejectsClientWithRestrictedPermissions() {
        Bytes beat = new TreeRequest.Beat(1, 0).encode();
        for (Rights rights : List.of(new Rights(true, List.of()), new Rights(false, List.of(Bytes.utf8("a"))))) {
            assertThatThrownBy(() -> tree.machine.apply(new Operation(beat, 3, 1, 1, Digest.ZERO, rights), tree.state))
                    .hasMessageContaining("client 3 may only read, or only use some keys");
        }
    }
}
