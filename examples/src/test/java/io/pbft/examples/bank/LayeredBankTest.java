package io.pbft.examples.bank;

import static io.pbft.examples.bank.BankOperation.BANK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.PbftClient;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankOperation.Balance;
import io.pbft.examples.bank.BankOperation.Open;
import io.pbft.examples.bank.BankOperation.Transfer;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.service.Bundle;
import io.pbft.protocol.service.Service;
import io.pbft.protocol.service.Timer;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Bundles;
import io.pbft.replica.service.Guard;
import io.pbft.replica.service.Services;
import io.pbft.replica.service.Timers;
import io.pbft.simulator.junit.SimulatedCluster;
import io.pbft.testing.ClusterExtension;
import io.pbft.testing.TestCluster;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Runs the unmodified bank and the key-value service under the bundle, timer and guard layers. */
@Timeout(180)
class LayeredBankTest {
    private static final Service<BankOperation, Long> OURS = BANK.named("bank");
    private static final Bytes LOCK = Bytes.utf8("lock");

    private static StateMachine layers() {
        return Bundles.over(Timers.over(Services.of(new KvStateMachine()).with("bank", Guard.over(new BankLedger()))));
    }

    @RegisterExtension
    final ClusterExtension extension =
            ClusterExtension.of(TestCluster.of(LayeredBankTest::layers).withClients(2));

    @Test
    void bundleIsAtomicAcrossServices(PbftClient client) {
        ServiceClient<BankOperation, Long> bank = new ServiceClient<>(client, OURS);
        KvClient kv = new KvClient(client);
        assertThat(bank.callAll(List.of(new Open("alice", 600), new Open("bob", 0), new Transfer("alice", "bob", 5))))
                .containsExactly(600L, 0L, 595L);

        Bytes paid = new KvOperation.Put(Bytes.utf8("invoice/7"), Bytes.utf8("paid")).encode();
        assertThatThrownBy(() -> client.call(Bundle.of(List.of(paid, OURS.encode(new Transfer("bob", "alice", 9))))))
                .hasMessage("bob has too little");
        assertThat(kv.get(Bytes.utf8("invoice/7"))).isEmpty();
        client.call(Bundle.of(List.of(paid, OURS.encode(new Transfer("alice", "bob", 9)))));
        assertThat(kv.get(Bytes.utf8("invoice/7"))).isPresent();
        assertThat(bank.queryAll(List.of(new Balance("alice"), new Balance("bob"))))
                .containsExactly(586L, 14L);
    }

    /** Models a lease: the lock holder renews a timer, and the timer releases the lock when the renewals stop. */
    @Test
    void lockIsReleasedWhenItsLeaseExpires(TestCluster cluster) {
        ServiceClient<Timer, Timer.Standing> holder = new ServiceClient<>(cluster.client(0), Timer.SERVICE);
        Bytes free = new KvOperation.Delete(LOCK).encode();
        // This lease outlasts the test, so the lock is held for the next checks even on a slow machine.
        Timer lease = new Timer.Set("lock", Duration.ofHours(1), free);
        Bytes take = new KvOperation.Put(LOCK, Bytes.utf8("client 0")).encode();
        cluster.client(0).call(Bundle.of(List.of(take, Timer.SERVICE.encode(lease))));
        long first = holder.call(new Timer.Ask("lock")).timeMillis();
        assertThat(holder.call(lease).timeMillis()).isGreaterThan(first);

        KvClient other = new KvClient(cluster.client(1));
        BooleanSupplier acquire = () -> other.compareAndSet(LOCK, Optional.empty(), Bytes.utf8("client 1"));
        assertThat(acquire.getAsBoolean()).isFalse();
        assertThat(other.get(LOCK)).contains(Bytes.utf8("client 0"));

        holder.call(new Timer.Set("lock", Duration.ofMillis(500), free));
        while (!acquire.getAsBoolean()) {
            // Each attempt waits for the cluster, and the class's timeout ends the test if the lease never expires.
        }
        assertThat(other.get(LOCK)).contains(Bytes.utf8("client 1"));
        assertThat(holder.call(new Timer.Ask("lock"))).isEqualTo(Timer.Standing.NONE);
    }

    @Test
    @Tag("slow")
    void theLayersAreDeterministicUnderEveryFault() {
        SimulatedCluster.of(LayeredBankTest::layers)
                .operations((number, random) -> {
                    Bytes open = OURS.encode(new Open("a" + number, 10));
                    Bytes pay = OURS.encode(new Transfer("a" + random.nextInt(20), "a" + random.nextInt(20), 3));
                    Bytes later = Timer.SERVICE.encode(
                            new Timer.Set("t" + random.nextInt(3), Duration.ofMillis(random.nextInt(200)), pay));
                    return random.nextBoolean() ? Bundle.of(List.of(open, later)) : later;
                })
                .reads(0.2, (number, random) -> Timer.SERVICE.encode(new Timer.Ask("t" + random.nextInt(3))))
                .check(1, 5);
    }
}
