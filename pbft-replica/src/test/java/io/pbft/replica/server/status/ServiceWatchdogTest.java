package io.pbft.replica.server.status;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.StateView;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.ledger.FiredTimer;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.Releases;
import io.pbft.replica.StateMachine;
import io.pbft.replica.StuckCall;
import io.pbft.replica.driver.TestRunner;
import io.pbft.replica.host.limits.ServiceCallTracker;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The service takes the samples itself, so that no test depends on time. */
class ServiceWatchdogTest {
    private static final Bytes SLOW = Bytes.utf8("slow secret");
    private static final Bytes SLOW_IN_BANK = Service.prefix("bank").concat(SLOW);

    private int notifications;
    private final ServiceWatchdog watchdog = new ServiceWatchdog(0, () -> notifications++);
    private final List<StuckCall> reports = new ArrayList<>();
    private Runnable slowWork = () -> sample(ServiceWatchdog.STUCK_SAMPLES + 1);

    private final StateMachine slow = new StateMachine() {
        @Override
        public Bytes apply(Operation operation, State state) {
            return query(operation, state);
        }

        @Override
        public Bytes query(Operation operation, StateView state) {
            if (operation.payload().equals(SLOW)) {
                slowWork.run();
            }
            return Bytes.EMPTY;
        }
    };

    private final Services services = Services.of(slow).with("bank", slow);

    @AfterEach
    void noReportOutlastsItsCall() {
        assertThat(watchdog.stuckCall()).isEmpty();
        watchdog.close();
    }

    private void sample(int count) {
        for (int i = 0; i < count; i++) {
            watchdog.sample(Thread.currentThread(), ServiceCallTracker.ofThisThread());
        }
        watchdog.stuckCall().ifPresent(reports::add);
    }

    private List<String> reported() {
        return reports.stream()
                .map(call -> call.kind() + " of " + call.client() + " in " + call.service())
                .toList();
    }

    private static Bytes timer(Bytes content) {
        return Timer.SERVICE.operations().encode(new Timer.Set("t", Duration.ZERO, content));
    }

    @Test
    void reportIdentifiesTheOperationWithoutItsPayload() {
        new TestRunner(services).apply(7, SLOW_IN_BANK);

        assertThat(reported()).containsExactly("operation of 7 in bank");
        StuckCall call = reports.get(0);
        assertThat(call.seq()).isEqualTo(1);
        assertThat(notifications).isOne();
        assertThat(call.bytes()).isEqualTo(SLOW_IN_BANK.size());
        assertThat(call.digest()).isEqualTo(Digest.of(SLOW_IN_BANK).toHex());
        assertThat(call.stack()).anyMatch(frame -> frame.contains("ServiceWatchdogTest$1.query"));
        assertThat(call.toString()).doesNotContain("secret");
    }

    @Test
    void queriesAndEmbeddedServicesAreReported() {
        new TestRunner(services).query(3, SLOW_IN_BANK);
        new TestRunner(slow).apply(4, SLOW);

        assertThat(reported()).containsExactly("query of 3 in bank", "operation of 4 in ");
    }

    @Test
    void bundleIsReportedAsItsRunningPart() {
        new TestRunner(Bundles.over(services)).apply(1, Bundle.of(List.of(Bytes.utf8("fast"), SLOW_IN_BANK)));

        assertThat(reported()).containsExactly("operation of 1 in bank");
        assertThat(reports.get(0).bytes()).isEqualTo(SLOW_IN_BANK.size());
    }

    @Test
    void timerIsReportedWithItsOwnClientAndService() {
        TestRunner around = new TestRunner(Timers.over(services));
        around.apply(1, timer(SLOW));
        around.apply(2, SLOW_IN_BANK);
        TestRunner inside = new TestRunner(services.with("shop", Timers.over(slow)));
        inside.apply(3, Service.prefix("shop").concat(timer(SLOW)));
        inside.apply(4, Service.prefix("shop"));

        assertThat(reported()).containsExactly("timer of 1 in ", "operation of 2 in bank", "timer of 3 in shop");
    }

    @Test
    void migrationIsReportedWithItsService() {
        Releases shop = Releases.of("shop", 1, slow).with(2, slow, state -> slowWork.run());
        new TestRunner(services.with("shop", shop)).activate("shop", 1, 2);

        assertThat(reports).singleElement().satisfies(call -> {
            assertThat(call.kind()).isEqualTo("migration");
            assertThat(call.service()).isEqualTo("shop");
        });
    }

    @Test
    void samplesOfDifferentCallsAndOfIdleTimeDoNotAddUp() {
        slowWork = () -> sample(ServiceWatchdog.STUCK_SAMPLES);
        TestRunner runner = new TestRunner(slow);
        runner.apply(1, SLOW);
        runner.apply(1, SLOW);
        sample(2 * ServiceWatchdog.STUCK_SAMPLES);

        assertThat(reports).isEmpty();
    }

    @Test
    void timerOfAServiceIsNotBlamedOnAClient() {
        StuckCall timer = new StuckCall("bank", "timer", FiredTimer.CLIENT, 7, 0, "", 5, "", List.of());

        assertThat(timer.describe()).startsWith("the service bank has been running one of its timers at");
    }

    @Test
    void callThatHaltsTheReplicaIsNotReported() {
        slowWork = () -> {
            throw new StackOverflowError();
        };
        assertThatThrownBy(() -> new TestRunner(slow).apply(1, SLOW)).isInstanceOf(StackOverflowError.class);
        sample(2 * ServiceWatchdog.STUCK_SAMPLES);

        assertThat(reports).isEmpty();
    }
}
