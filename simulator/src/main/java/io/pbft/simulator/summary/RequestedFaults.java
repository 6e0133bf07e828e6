package io.pbft.simulator.summary;

import io.pbft.protocol.MessageType;
import io.pbft.protocol.NodeId;
import io.pbft.simulator.BehaviourSpec;
import io.pbft.simulator.NodeFault;
import io.pbft.simulator.OptionText;
import io.pbft.simulator.SimOptions;
import io.pbft.simulator.byzantine.AttackCode;
import io.pbft.simulator.node.World;
import io.pbft.simulator.world.FaultCounts;
import io.pbft.simulator.world.LinkCut;
import io.pbft.simulator.world.Partition;
import io.pbft.simulator.world.RandomDecisionKind;
import io.pbft.simulator.world.Reactions;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** Lists the faults that a finished run requested, and explains why a fault never acted. */
public final class RequestedFaults {
    private final World world;
    private final SimOptions options;
    private final List<RequestedFault> faults = new ArrayList<>();

    private RequestedFaults(World world) {
        this.world = world;
        this.options = world.options();
    }

    /** Omits latencies and constant clock errors, which apply throughout a run. */
    public static List<RequestedFault> of(World world) {
        RequestedFaults list = new RequestedFaults(world);
        list.options.byzantineReplicas().forEach((id, specs) -> list.addBehaviours(NodeId.replica(id), specs));
        list.options.byzantineClients().forEach((id, specs) -> list.addBehaviours(NodeId.client(id), specs));
        list.addNetworkFaults(list.options.net());
        for (NodeFault fault : list.options.faults()) {
            list.add(fault.kind().option(), fault.toString(), fault, list.ifEndedBefore(fault.atMicros()));
        }
        return list.faults.stream().distinct().toList();
    }

    private void addBehaviours(NodeId node, List<BehaviourSpec> specs) {
        for (BehaviourSpec spec : specs) {
            if (spec.isUserAttack()) {
                addUserAttack(node, spec);
                continue;
            }
            String key = (node.isReplica() ? "--byzantine " : "--byzantine-client ") + spec.name();
            if (spec.name().equals("equivocate") && !spec.recipients().isEmpty()) {
                key += "=IDS";
            }
            String cause = ifEndedBefore(spec.fromMicros());
            if (spec.name().equals("censor") && Integer.parseInt(spec.argument()) >= options.clients()) {
                cause = "the run has no client " + spec.argument();
            } else if (FaultExample.of(key).needsPrimary() && !world.reactions().wasPrimary(node.index())) {
                cause = "replica " + node.index() + " was never the primary"
                        + (spec.name().equals("equivocate") ? " (with equivocate=IDS, a backup votes twice)" : "");
            } else if (cause.isEmpty() && spec.toMicros() != Long.MAX_VALUE) {
                cause = "it acts only during its interval, and only "
                        + FaultExample.of(key).condition();
            }
            add(key, node.index() + "=" + spec, new FaultCounts.NodeBehaviour(node, spec), cause);
        }
    }

    /** Guesses the trigger of an attack from the parts of the API that it uses, and suggests a run that provides it. */
    private void addUserAttack(NodeId node, BehaviourSpec spec) {
        String name = spec.name();
        boolean wasPrimary = world.reactions().wasPrimary(node.index());
        boolean hadViewChange = world.reactions().all().stream().anyMatch(r -> r.kind() == Reactions.Kind.NEW_PRIMARY);
        String awaited = "";
        if (AttackCode.uses(name, "NEW_VIEW") && !(hadViewChange && wasPrimary && node.index() != 0)) {
            awaited = " new view";
        } else if (AttackCode.uses(name, "VIEW_CHANGE") && !hadViewChange) {
            awaited = " view change";
        } else if (AttackCode.uses(name, "PRE_PREPARE") && !wasPrimary) {
            awaited = " primary";
        } else if (AttackCode.uses(name, "PREPARE") && node.index() == 0 && !hadViewChange) {
            awaited = " backup";
        } else if (AttackCode.uses(name, "view") && !hadViewChange) {
            awaited = " view change";
        } else if (AttackCode.uses(name, "elapsed", "seq", "CHECKPOINT")) {
            awaited = " later";
        }
        String cause = ifEndedBefore(spec.fromMicros());
        if (world.faultCounts().of(new FaultCounts.Misaddressed(node, spec)).actions() > 0) {
            awaited = "";
            cause = "it sent its own messages only to itself or to nodes that do not exist";
        }
        FaultExample example =
                FaultExample.of("--byzantine FILE.java" + awaited).forAttack(node.index(), spec);
        if (cause.isEmpty() && spec.toMicros() != Long.MAX_VALUE) {
            cause = "it acts only during its interval, and only " + example.condition();
        }
        add("--byzantine " + node.index() + "=" + spec, example, new FaultCounts.NodeBehaviour(node, spec), cause);
    }

    private void addNetworkFaults(SimOptions.Net net) {
        addRate(RandomDecisionKind.DROP, net.dropRate());
        addRate(RandomDecisionKind.DUPLICATE, net.duplicateRate());
        addRate(RandomDecisionKind.REORDER, net.reorderRate());
        addRate(RandomDecisionKind.TAIL, net.tailLatencyRate());
        addRate(RandomDecisionKind.FLIP, options.bitFlipRate());
        net.dropRateByType().forEach((type, rate) -> {
            String name = type.name().toLowerCase(Locale.ROOT);
            String cause = rate <= net.dropRate() ? "its rate does not exceed that of --drop" : ifStableAt(0);
            if (cause.isEmpty() && world.network().traffic().containsKey(type)) {
                cause = "it acts only at random, and only before the network stabilizes (--gst)";
            }
            add("--drop-type " + name, name + "=" + OptionText.probability(rate), type, cause);
        });
        net.partitions().forEach(split -> add("--partition", split.toString(), split, ifStableAt(split.fromMicros())));
        net.linkCuts().forEach(cut -> add("--cut", cut.toString(), cut, ifStableAt(cut.fromMicros())));
    }

    private void addRate(RandomDecisionKind kind, double rate) {
        if (rate > 0) {
            String cause = kind == RandomDecisionKind.FLIP ? "" : ifStableAt(0);
            add("--" + kind.name().toLowerCase(Locale.ROOT), OptionText.probability(rate), kind, cause);
        }
    }

    private String ifEndedBefore(long micros) {
        return world.now() < micros ? "the run ended at " + world.now() / 1_000 + " ms" : "";
    }

    private String ifStableAt(long micros) {
        long gst = options.net().gstMicros();
        return gst <= micros ? "the network is stable from " + gst / 1_000 + " ms on (--gst)" : ifEndedBefore(micros);
    }

    private void add(String exampleKey, String value, Object fault, String cause) {
        add(exampleKey.split(" ")[0] + " " + value, FaultExample.of(exampleKey), fault, cause);
    }

    /** @param cause a property of this run that keeps the fault from acting, or an empty string if none is known */
    private void add(String option, FaultExample example, Object fault, String cause) {
        FaultCounts.Count count = world.faultCounts().of(fault);
        boolean isFiltered = options.allowedFaultIds().isPresent()
                || !options.suppressedFaultIds().isEmpty();
        String reason = cause.isEmpty()
                ? "it acts only " + example.condition() + (isFiltered ? ", and if --only and --without allow it" : "")
                : cause;
        boolean acted = count.actions() > 0;
        faults.add(new RequestedFault(
                option, count, acted ? "" : reason, example.options(), acted && isEndedByGst(fault)));
    }

    /** A random fault ends early if more work remains than each client's last operation, which always waits for GST. */
    private boolean isEndedByGst(Object fault) {
        long gst = options.net().gstMicros();
        if (fault instanceof Partition partition) {
            return gst < Math.min(partition.toMicros(), world.now());
        } else if (fault instanceof LinkCut cut) {
            return gst < Math.min(cut.toMicros(), world.now());
        }
        boolean isRandom = fault instanceof MessageType || fault instanceof RandomDecisionKind;
        return isRandom && fault != RandomDecisionKind.FLIP && world.repliesAfterGst() > options.clients();
    }
}
