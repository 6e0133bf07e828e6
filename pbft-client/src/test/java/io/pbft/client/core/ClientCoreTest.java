package io.pbft.client.core;

import static io.pbft.client.testing.TestCluster.large;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Limits;
import io.pbft.protocol.message.Status;
import io.pbft.protocol.message.client.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;

/** Tests that the core as a whole is deterministic, and that it rejects or ignores invalid inputs. */
class ClientCoreTest extends ClientCoreFixture {
    @Test
    void invalidInputsThrow() {
        submit(5, OP);

        assertThatThrownBy(() -> submit(5, OP)).isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> submit(6, large(Limits.OPERATION_BYTES_MAX + 1, 0)))
                .isInstanceOf(IllegalArgumentException.class)
                .hasMessageContaining("262145");
        assertThatThrownBy(() -> step(new Input.SessionStarted(2_000))).isInstanceOf(IllegalArgumentException.class);
    }

    @Test
    void irrelevantMessageTypesAreIgnored() {
        assertThat(receive(1, new Status(0, false, 0, 0, true))).isEmpty();

        assertThat(core.report().ignored()).containsExactlyEntriesOf(java.util.Map.of(Ignored.WRONG_TYPE, 1L));
    }

    @Test
    void theSameInputsGiveTheSameEffects() {
        assertThat(run(11)).isEqualTo(run(11)).isNotEqualTo(run(12));
    }

    /**
     * Runs random inputs with a Byzantine replica. Each operation must complete once and correctly, and leak nothing.
     */
    private List<Effect> run(long seed) {
        java.util.SplittableRandom random = new java.util.SplittableRandom(seed);
        core = new ClientCore(withWindow(16), EPOCH);
        List<Effect> trace = new ArrayList<>();
        List<Request> sent = new ArrayList<>();
        int[] completions = new int[41];
        long ticket = 0;
        int liar = random.nextInt(4);
        for (int i = 0; i < 600 || core.report().pending() + core.report().queued() > 0; i++) {
            List<Effect> out;
            int choice = random.nextInt(10);
            if (choice == 0 && ticket < 40) {
                ticket++;
                out = submit(ticket, Bytes.utf8("operation " + ticket));
            } else if (choice < 3) {
                out = ticks(1);
            } else if (sent.isEmpty()) {
                continue;
            } else {
                int replica = random.nextInt(4);
                Request request = sent.get(random.nextInt(sent.size()));
                UnaryOperator<Bytes> machine = replica == liar ? operation -> Bytes.utf8("lie") : MACHINE;
                out = receive(
                        replica,
                        cluster.reply(replica, 0, request, request.firstNumber(), machine, random.nextBoolean()));
            }
            sent.addAll(requests(out));
            for (Effect effect : out) {
                if (effect instanceof Effect.CompleteOperation complete) {
                    completions[(int) complete.ticket()]++;
                    assertThat(complete.reply().result())
                            .isEqualTo(MACHINE.apply(Bytes.utf8("operation " + complete.ticket())));
                }
            }
            trace.addAll(out);
        }
        assertThat(Arrays.stream(completions).skip(1).limit(ticket)).containsOnly(1);
        assertThat(core.report().heldBytes()).isZero();
        assertThat(core.report().bundles()).isZero();
        return trace;
    }
}
