package io.pbft.replica.host.limits;

import io.pbft.replica.limits.CallWork;
import java.util.Map;
import java.util.TreeMap;
import java.util.function.LongSupplier;

/**
 * Shares the work of one batch among its clients, of which the timers together are one (rule: batch budget). A client's calls
 * are deferred once the batch has used up the budget and the client has used up its equal share. Its first call therefore
 * runs unless the outcome is full. The constants decide replicated results, so a change needs a new feature.
 * Not thread-safe.
 */
public final class WorkBudget {
    public static final long STEPS = CallWork.BATCH_STEPS;

    /** A call is free up to this many steps, plus those for its operation. The size of a batch bounds such calls. */
    public static final long FREE_STEPS = 1 << 14;

    /** Covers storing and emitting the bytes of the operation itself. */
    private static final long FREE_STEPS_PER_OPERATION_BYTE = 4;

    private static final class Usage {
        long agreedSteps;
        long localSteps;
    }

    private final CallWork work = CallWork.ofThisThread();
    private final TreeMap<Integer, Usage> usageByClient = new TreeMap<>();
    private final LongSupplier countClients;
    private long shareSteps = Long.MAX_VALUE;
    private long agreedSteps;
    private long remainingOutcomeBytes;
    private Usage running = new Usage();
    private int runningClient = Integer.MIN_VALUE;

    /** @param countClients is called only if the batch uses up the budget */
    public WorkBudget(LongSupplier countClients, long outcomeBytes) {
        this.remainingOutcomeBytes = outcomeBytes;
        this.countClients = countClients;
    }

    /** Starts a call, or returns false if it must wait for a later batch. All later calls of that client must then wait too. */
    public boolean tryBegin(int client) {
        if (remainingOutcomeBytes <= 0) {
            return false;
        }
        if (client != runningClient) {
            runningClient = client;
            running = usageByClient.computeIfAbsent(client, unused -> new Usage());
        }
        work.reset();
        if (agreedSteps >= STEPS && shareSteps == Long.MAX_VALUE) {
            shareSteps = STEPS / countClients.getAsLong();
        }
        return running.agreedSteps < shareSteps;
    }

    /** Charges a part of the batch's outcome (rule: outcome budget). */
    public void addOutcomeBytes(long bytes) {
        remainingOutcomeBytes -= bytes;
    }

    /** Charges the call that has just ended. */
    public void end(int operationBytes) {
        long steps = work.agreedSteps() - FREE_STEPS_PER_OPERATION_BYTE * operationBytes;
        long price = Math.max(round(steps), work.minSteps());
        agreedSteps += price;
        running.agreedSteps += price;
        running.localSteps += Math.max(steps, work.localSteps());
    }

    /** Rounds up to a power of four, so that small differences in the counts of a faulty jar do not add up. */
    private static long round(long steps) {
        long rounded = FREE_STEPS;
        while (rounded < steps) {
            rounded *= 4;
        }
        return rounded == FREE_STEPS ? 0 : rounded;
    }

    /** Returns the local steps of each client that has at least {@code stepsMin}. */
    public Map<Integer, Long> localSteps(long stepsMin) {
        Map<Integer, Long> steps = new TreeMap<>();
        usageByClient.forEach((client, usage) -> {
            if (usage.localSteps >= stepsMin) {
                steps.put(client, usage.localSteps);
            }
        });
        return steps;
    }
}
