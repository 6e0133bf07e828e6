package io.pbft.examples.bank;

import static io.pbft.examples.bank.BankOperation.BANK;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.client.OperationFailedException;
import io.pbft.client.PbftClient;
import io.pbft.client.ReadMode;
import io.pbft.client.Receipt;
import io.pbft.client.kv.KvClient;
import io.pbft.client.service.Answer;
import io.pbft.client.service.ServiceClient;
import io.pbft.crypto.Bytes;
import io.pbft.examples.bank.BankOperation.Balance;
import io.pbft.examples.bank.BankOperation.Open;
import io.pbft.examples.bank.BankOperation.Transfer;
import io.pbft.protocol.kv.KvResult;
import io.pbft.replica.StateMachine;
import io.pbft.replica.kv.KvStateMachine;
import io.pbft.replica.service.Services;
import io.pbft.testing.TestCluster;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests a service of the older API on four in-process replicas with real connections and signatures. */
@Timeout(180)
class BankTest {
    @Test
    void transfersConserveMoney() {
        try (TestCluster cluster = TestCluster.start(BankLedger::new)) {
            ServiceClient<BankOperation, Long> bank = new ServiceClient<>(cluster.client(), BANK);
            bank.call(new Open("alice", 600));
            bank.call(new Open("bob", 0));

            List<CompletableFuture<Answer<Long>>> transfers = new ArrayList<>();
            for (int i = 0; i < 100; i++) {
                transfers.add(bank.submit(new Transfer("alice", "bob", 5)));
            }
            for (CompletableFuture<Answer<Long>> transfer : transfers) {
                Receipt receipt = ServiceClient.await(transfer).receipt().orElseThrow();
                assertThat(receipt.verify(cluster.config()).valid()).isTrue();
            }
            assertThat(bank.query(new Balance("alice"))).isEqualTo(100);
            assertThat(bank.query(new Balance("bob"))).isEqualTo(500);

            assertThatThrownBy(() -> bank.call(new Transfer("alice", "bob", 101)))
                    .isInstanceOf(OperationFailedException.class)
                    .hasMessage("alice has too little");
            assertThatThrownBy(() -> bank.call(new Open("bob", 7))).hasMessageContaining("already");
            assertThatThrownBy(() -> bank.query(new Balance("carol"))).hasMessageContaining("no account carol");
            assertThatThrownBy(() -> cluster.client().call(Bytes.utf8("rob a bank")))
                    .hasMessage("this is no BankOperation");
            Bytes negative = Bytes.utf8("{\"type\":\"Transfer\",\"from\":\"bob\",\"to\":\"alice\",\"amount\":-5}");
            assertThatThrownBy(() -> cluster.client().call(negative)).hasMessage("an amount is 0 or more, not -5");
            assertThat(bank.query(new Balance("alice"))).isEqualTo(100);
        }
    }

    @Test
    @Tag("slow")
    void dailyLimitUsesTheAgreedTime() {
        try (TestCluster cluster = TestCluster.start(BankLedger::new)) {
            ServiceClient<BankOperation, Long> bank = new ServiceClient<>(cluster.client(), BANK);
            bank.call(new Open("alice", 10_000));
            bank.call(new Open("bob", 0));
            assertThatThrownBy(() -> bank.call(new Transfer("alice", "bob", BankLedger.DAILY_LIMIT + 1)))
                    .hasMessageContaining("at most 1000 a day");
            Answer<Long> left = ServiceClient.await(bank.submit(new Transfer("alice", "bob", BankLedger.DAILY_LIMIT)));
            assertThat(left.value()).isEqualTo(9_000);
            assertThat(left.receipt().orElseThrow().leaf().timeMillis()).isEqualTo(left.timeMillis());
        }
    }

    @Test
    void primaryFailureIsTransparentToTheClient() {
        try (TestCluster cluster = TestCluster.start(BankLedger::new)) {
            ServiceClient<BankOperation, Long> bank = new ServiceClient<>(cluster.client(), BANK);
            bank.call(new Open("alice", 600));
            bank.call(new Open("bob", 0));

            cluster.stop(0);

            assertThat(bank.call(new Transfer("alice", "bob", 5))).isEqualTo(595);
            assertThat(bank.query(new Balance("bob"))).isEqualTo(5);
        }
    }

    /** The bank and the key-value service cannot see each other's keys. */
    @Test
    void bankSharesAClusterWithAnotherService() {
        StateMachine both = Services.of(new KvStateMachine()).with("bank", new BankLedger());
        try (TestCluster cluster = TestCluster.start(() -> both)) {
            ServiceClient<BankOperation, Long> bank = new ServiceClient<>(cluster.client(), BANK.named("bank"));
            KvClient kv = new KvClient(cluster.client());
            kv.put(Bytes.utf8("balance/alice"), Bytes.utf8("a million"));
            bank.call(new Open("alice", 600));
            assertThat(bank.query(new Balance("alice"))).isEqualTo(600);
            assertThat(kv.scan(Bytes.EMPTY, Optional.empty(), 10).entries()).hasSize(1);
            assertThatThrownBy(() -> new ServiceClient<>(cluster.client(), BANK.named("shop")).call(new Balance("x")))
                    .hasMessage("this cluster has no service of that name");
        }
    }

    @Test
    void theBuiltInKeyValueServiceHasItsOwnClient() {
        try (TestCluster cluster =
                TestCluster.of(KvStateMachine::new).withClients(2).start()) {
            PbftClient client = cluster.client(0);
            PbftClient other = cluster.client(1);
            KvClient kv = new KvClient(client);
            Bytes key = Bytes.utf8("key");
            kv.put(key, Bytes.utf8("1"));
            assertThat(new KvClient(other).increment(key, 41)).isEqualTo(42);
            assertThat(kv.get(key)).contains(Bytes.utf8("42"));
            assertThat(KvClient.await(kv.getAsync(key, ReadMode.ORDERED)).receipt())
                    .isPresent();
            assertThat(kv.compareAndSet(key, Optional.of(Bytes.utf8("41")), Bytes.utf8("x")))
                    .isFalse();
            assertThat(kv.compareAndSet(key, Optional.of(Bytes.utf8("42")), Bytes.utf8("x")))
                    .isTrue();
            assertThatThrownBy(() -> kv.increment(key, 1)).isInstanceOf(OperationFailedException.class);

            Bytes large = Bytes.wrap(new byte[100_000]);
            for (int i = 0; i < 8; i++) {
                kv.put(Bytes.utf8("large/" + i), large);
                assertThat(kv.get(Bytes.utf8("large/" + i))).contains(large);
                assertThat(KvClient.await(kv.getAsync(Bytes.utf8("large/" + i), ReadMode.ORDERED))
                                .value())
                        .contains(large);
            }
            cluster.stop(2);
            for (int i = 0; i < 8; i++) {
                assertThat(KvClient.await(kv.getAsync(Bytes.utf8("large/" + i), ReadMode.ORDERED))
                                .value())
                        .contains(large);
            }
            KvResult.Entries page = kv.scan(Bytes.utf8("large/"), Optional.empty(), 10);
            assertThat(page.entries()).hasSize(2);
            assertThat(page.more()).isTrue();
            assertThat(kv.delete(key)).isTrue();
            assertThat(kv.get(key)).isEmpty();
            assertThatThrownBy(() -> kv.put(Bytes.EMPTY, large)).isInstanceOf(IllegalArgumentException.class);
        }
    }
}
