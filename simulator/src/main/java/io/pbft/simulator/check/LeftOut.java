package io.pbft.simulator.check;

import io.pbft.crypto.Digest;
import io.pbft.protocol.message.Held;
import io.pbft.replica.core.Effect;
import io.pbft.replica.core.Promise;
import java.util.HashSet;
import java.util.Set;

/**
 * Checks that a correct primary omits a broadcast request from a proposal to a correct backup only if the backup has
 * acknowledged the request. Not thread-safe.
 */
final class LeftOut {
    private record Holding(int backup, Digest request) {}

    private final Findings findings;
    private final Set<Integer> faulty;

    /** Used only for lookups, so the iteration order cannot affect a run. */
    private final Set<Holding> said = new HashSet<>();

    LeftOut(Findings findings, Set<Integer> faulty) {
        this.findings = findings;
        this.faulty = faulty;
    }

    void wanted(int replica, Effect effect) {
        if (effect instanceof Effect.Send send && send.message() instanceof Held held) {
            said.add(new Holding(replica, held.request()));
        } else if (effect instanceof Effect.Bind bind && bind.promise() instanceof Promise.Propose propose) {
            propose.held().forEach((backup, requests) -> requests.forEach(one -> leaves(replica, backup, one)));
        }
    }

    private void leaves(int primary, int backup, Digest request) {
        if (!faulty.contains(backup) && !said.contains(new Holding(backup, request))) {
            findings.report(
                    Check.ROBUSTNESS,
                    "replica " + primary + " leaves out a request that replica " + backup + " never said it holds");
        }
    }
}
