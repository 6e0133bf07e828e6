package io.pbft.replica.host.timer;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.checkpoint.State;
import io.pbft.checkpoint.store.MemoryStateStore;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.membership.AdminResult;
import io.pbft.protocol.membership.TimerCancellation;
import io.pbft.protocol.membership.TimerInfo;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.Operation;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.replica.timer.TimerTable;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class TimerAdministrationTest {
    private static final Bytes PUT = new KvOperation.Put(Bytes.utf8("key"), Bytes.utf8("value")).encode();

    private final State state = new MemoryStateStore(new MemoryStateStore.Disk()).state();
    private final StateMachine machine = Timers.over(Services.of(new KvStateMachine())
            .with("inner", Timers.over(new KvStateMachine()))
            .with("kv", new KvStateMachine()));

    private void set(Bytes service, int client, String name) {
        Bytes set = Timer.SERVICE.encode(new Timer.Set(name, Duration.ofSeconds(1), PUT));
        machine.apply(Operation.of(service.concat(set)).withClient(client), state);
    }

    private List<TimerInfo> list(int pageBytes) {
        List<TimerInfo> all = new ArrayList<>();
        Bytes from = Bytes.EMPTY;
        do {
            AdminResult.TimerPage page = new TimerAdministration(machine, state).list(from, pageBytes);
            if (page.timers().size() > 1) {
                assertThat(page.encode().size()).isLessThan(pageBytes + 50);
            }
            assertThat(AdminResult.decode(page.encode())).isEqualTo(page);
            all.addAll(page.timers());
            from = page.nextKey();
        } while (!from.isEmpty());
        return all;
    }

    private int cancel(int client, String name) {
        return new TimerAdministration(machine, state).cancel(new TimerCancellation(client, name, 0));
    }

    @Test
    void listsAndCancelsTimersAroundAndInsideNamedServices() {
        set(Bytes.EMPTY, 1, "outer");
        set(Service.prefix("inner"), 1, "nested");
        assertThat(list(1))
                .containsExactly(
                        new TimerInfo("inner", 1, "nested", false, 1_000), new TimerInfo("", 1, "outer", false, 1_000));
        assertThat(cancel(1, "")).isEqualTo(2);
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10)).isEmpty();
    }

    @Test
    void cancellingByNameSparesLongerNamesAndOtherClients() {
        set(Bytes.EMPTY, 1, "rent");
        set(Bytes.EMPTY, 1, "rental");
        set(Bytes.EMPTY, 2, "rent");
        assertThat(cancel(1, "ren")).isZero();
        assertThat(cancel(1, "rent")).isOne();
        assertThat(list(1_000))
                .extracting(timer -> timer.client() + timer.name())
                .containsExactly("1rental", "2rent");
    }

    @Test
    void ownersAreFoundInEveryTableButNotInHashedKeys() {
        set(Bytes.EMPTY, 1, "outer");
        set(Service.prefix("inner"), 2, "nested");
        Bytes hash = Bytes.utf8("d0123456789abcdef");
        state.put(Service.prefix("kv").concat(TimerTable.KEY_PREFIX).concat(hash), Bytes.EMPTY);

        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10).stream()
                        .flatMapToInt(entry -> TimerTable.owningClient(entry.key(), entry::value).stream()))
                .containsExactlyInAnyOrder(1, 1, 2, 2);
    }

    @Test
    void manyTimersAreHandledInBoundedSteps() {
        for (int i = 0; i < 1_500; i++) {
            set(Bytes.EMPTY, 1, "timer" + i);
        }
        assertThat(list(4_000)).hasSize(1_500).doesNotHaveDuplicates();
        assertThat(List.of(cancel(1, ""), cancel(1, ""), cancel(1, ""))).containsExactly(1_024, 476, 0);
    }

    @Test
    void applicationKeysThatLookLikeTimersAreLeftAlone() {
        Bytes lookalike = new KvOperation.Put(TimerTable.key(1, "mine"), Bytes.utf8("data")).encode();
        machine.apply(Operation.of(Service.prefix("kv").concat(lookalike)), state);
        assertThat(list(1_000)).isEmpty();
        assertThat(cancel(1, "")).isZero();

        StateMachine plain = new KvStateMachine();
        plain.apply(Operation.of(lookalike), state);
        assertThat(new TimerAdministration(plain, state).cancel(new TimerCancellation(1, "", 0)))
                .isZero();
        assertThat(state.scan(Bytes.EMPTY, Bytes.EMPTY, 10)).hasSize(2);
    }
}
