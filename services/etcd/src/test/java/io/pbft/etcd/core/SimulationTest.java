package io.pbft.etcd.core;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.etcd.api.EtcdError;
import io.pbft.etcd.codec.Result;
import io.pbft.etcd.codec.ResultCodec;
import io.pbft.etcd.store.EtcdMachine;
import io.pbft.protocol.wire.WireWriter;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.SimResult;
import io.pbft.simulator.Simulation;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs three front ends on the real replica and client cores in the simulator, under Byzantine faults. */
class SimulationTest {
    private static final List<String> FAULTS = List.of(
            "--byzantine 0=equivocate,lie-reply",
            "--byzantine 1=lie-read,lie-reply --drop 0.03 --reorder 0.2 --duplicate 0.05 --gst 1500",
            "--byzantine 0=twin --partition 300..900:{0,1}|{2,3}",
            "--byzantine 2=lie-read --crash 0@400 --restart 0@1200 --restart-client 1@600");

    private static SimulatedEtcd run(int seed, String faults, Consumer<SimulatedEtcd> prepare) {
        String line =
                "--seed " + seed + " --clients 3 --ops 1800 --think 30 --parameters resultBytesMax=16000000 " + faults;
        SimOptions options = SimOptions.parse(List.of(line.strip().split(" ")));
        SimulatedEtcd etcd = new SimulatedEtcd(options);
        prepare.accept(etcd);
        SimResult result = Simulation.run(options, false, keyed -> etcd);
        assertThat(result.violations()).as(line).isEmpty();
        assertThat(result.runEvents().faults()).as(line).allMatch(fault -> fault.acted());
        assertThat(etcd.history.completed()).as(line).isGreaterThan(100);
        assertThat(etcd.log.model.revision()).as(line).isGreaterThan(50);
        return etcd;
    }

    private static SimulatedEtcd runAndCheck(int seed) {
        SimulatedEtcd etcd = run(seed, FAULTS.get(seed % FAULTS.size()), unchanged -> {});
        etcd.history.checkLinearizable(etcd.log.model);
        etcd.history.checkWatches(etcd.log.model);
        assertThat(etcd.history.errors)
                .isSubsetOf(
                        EtcdError.KEY_NOT_FOUND,
                        EtcdError.FUTURE_REVISION,
                        EtcdError.TIMEOUT,
                        EtcdError.LEASE_NOT_FOUND,
                        EtcdError.COMPACTED);
        return etcd;
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 2})
    void historiesAreLinearizableAndWatchesAreOrderedCompleteAndResumable(int seed) {
        SimulatedEtcd etcd = runAndCheck(seed);
        assertThat(etcd.history.errors).contains(EtcdError.LEASE_NOT_FOUND, EtcdError.COMPACTED);
        assertThat(etcd.log.expiredKeys).isPositive();
    }

    @Test
    @Tag("slow")
    @Tag("seeded")
    void furtherSeedsPassTheSameChecks() {
        for (int seed = 3; seed < (Boolean.getBoolean("tests.long") ? 17 : 6); seed++) {
            runAndCheck(seed);
        }
    }

    @Test
    void checksDetectAStaleReadAndALostEvent() {
        LocalCluster empty = new LocalCluster(new EtcdMachine(), LocalCluster.settings(9, 1, 1));
        SimulatedEtcd etcd = run(
                1,
                "",
                tampered -> tampered.tamper = (command, result) -> {
                    List<Result> results = ResultCodec.decode(result);
                    if (command.mode() == Effects.Mode.FAST
                            && results.size() == 1
                            && results.get(0) instanceof Result.TxnResult) {
                        return empty.execute(command);
                    }
                    return results.get(0) instanceof Result.Changes page
                                    && page.changes().size() > 3
                            ? withoutFirst(page)
                            : result;
                });
        assertThatThrownBy(() -> etcd.history.checkLinearizable(etcd.log.model)).hasMessageContaining("stale response");
        assertThatThrownBy(() -> etcd.history.checkWatches(etcd.log.model)).hasMessageContaining("wrong events");
    }

    private static Bytes withoutFirst(Result.Changes page) {
        WireWriter out = new WireWriter();
        ResultCodec.write(
                out, new Result.Changes(page.changes().subList(1, page.changes().size()), page.nextPosition()));
        return out.toBytes();
    }
}
