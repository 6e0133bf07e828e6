package io.pbft.cli.sim;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.simulator.attack.AttackPlan;
import io.pbft.simulator.attack.AttackRun;
import io.pbft.simulator.attack.AttackSearch;
import io.pbft.simulator.world.Topology;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import io.pbft.support.text.Json;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code pbft sim attack}: searches for the attack that delays a correct client most. */
@Command(
        name = "attack",
        description = {
            "Search for the worst delay that one Byzantine replica of four can cause.",
            "Ranks attacks by short trials, and then runs the worst one in full. Exits with 1 if more than 1%% of a"
                    + " correct client's writes in 30 minutes take longer than 250 ms, or across sites five times as"
                    + " long as without the attack. Heavy load raises the bound. In a shorter run, 0.5%% of the writes"
                    + " plus those of nine seconds may be late. It also exits with 1 if clients get a correct primary"
                    + " replaced."
        },
        footer = {"Examples:", "  pbft sim attack --trials 300", "  pbft sim attack --plan replica=0,hold=480,clients=1"
        })
final class SimAttackCommand implements Callable<Integer> {
    @Spec
    private CommandSpec spec;

    @Option(names = "--topology", paramLabel = "lan|wan5", description = "The network topology (default: lan).")
    private String topology = "lan";

    @Option(names = "--minutes", paramLabel = "M", description = "The virtual duration of the final run (default: 30).")
    private int minutes = 30;

    @Option(names = "--trials", paramLabel = "N", description = "The number of attacks to try (default: 60).")
    private int trials = 60;

    @Option(names = "--seed", paramLabel = "S", description = "The seed of the first attack (default: 1).")
    private long seed = 1;

    @Option(names = "--plan", paramLabel = "NAME=NUMBER,...", description = "Run only this attack, without a search.")
    private @Nullable String plan;

    @Option(names = "--json", description = "Print one JSON document.")
    private boolean json;

    @Override
    public Integer call() {
        Topology network = SimArguments.parseTopology(topology);
        CliException.checkRange("--minutes", minutes, 1, 60);
        CliException.checkRange("--trials", trials, 1, 100_000);
        PrintWriter err = spec.commandLine().getErr();
        AttackPlan chosen = plan == null
                ? AttackSearch.findWorst(seed, trials, network, trial -> err.println("trial: " + trial))
                : SimArguments.parse(words -> AttackPlan.parse(words.get(0)), List.of(plan));
        AttackRun worst = AttackRun.of(chosen, network, 60 * minutes);
        PrintWriter out = spec.commandLine().getOut();
        if (json) {
            Json.print(out, toJson(worst));
        } else {
            out.println((worst.passed() ? "ok: " : "failed: ") + worst);
        }
        out.flush();
        return worst.passed() ? Exit.OK : Exit.NEGATIVE_RESULT;
    }

    private static ObjectNode toJson(AttackRun run) {
        return Json.object()
                .put("passed", run.passed())
                .put("plan", run.plan().toString())
                .put("boundMillis", run.boundMillis())
                .put("p99Millis", run.percentile99Millis())
                .put("maxMillis", run.maxMillis())
                .put("latePercent", run.latePercent())
                .put("allowedPercent", run.allowedPercent())
                .put("views", run.highestView())
                .put("halted", run.halted());
    }
}
