package io.pbft.simulator.byzantine;

import io.pbft.simulator.BehaviourSpec;
import java.util.Optional;
import java.util.TreeSet;

/** Creates behaviours by name. */
final class Behaviours {
    private Behaviours() {}

    /** Creates a behaviour. Returns empty for {@code twin}, which is implemented as two replicas that share a key. */
    static Optional<Behaviour> create(BehaviourSpec spec, ByzantineHost host) {
        if (spec.isUserAttack()) {
            return Optional.of(new UserAttack(spec, host));
        }
        return switch (spec.name()) {
            case "twin" -> Optional.empty();
            case "silent" -> Optional.of(new PrimaryBehaviours.WithholdPrePrepares());
            case "equivocate" ->
                Optional.of(
                        spec.recipients().isEmpty()
                                ? new PrimaryBehaviours.Equivocate()
                                : new TargetedEquivocation(spec.recipients()));
            case "wrong-digest" -> Optional.of(new PrimaryBehaviours.WrongDigest());
            case "delay" -> Optional.of(new PrimaryBehaviours.Delay(spec.delayMicros()));
            case "censor" -> Optional.of(new PrimaryBehaviours.Censor(Integer.parseInt(spec.argument())));
            case "reorder" -> Optional.of(new PrimaryBehaviours.Reorder());
            case "withhold-bodies" -> Optional.of(new PrimaryBehaviours.WithholdBodies());
            case "false-outlines" -> Optional.of(new FalseOutlines());
            case "sequence-jump" -> Optional.of(new PrimaryBehaviours.SequenceJump());
            case "bad-time" -> Optional.of(new PrimaryBehaviours.BadTimestamp());
            case "stale-view" -> Optional.of(new PrimaryBehaviours.ProposeInWrongView());
            case "old-requests" -> Optional.of(new PrimaryBehaviours.ReproposeOldRequests());
            case "own-keys" -> Optional.of(new ForgeClientRequests());
            case "beyond-border" -> Optional.of(new PrimaryBehaviours.ProposeBeyondBoundary());
            case "mute" -> Optional.of(new ReplicaBehaviours.Mute());
            case "crash" -> Optional.of(new ReplicaBehaviours.Crash());
            case "lie-reply" -> Optional.of(new ReplicaBehaviours.FalseReply());
            case "lie-read" -> Optional.of(new ReplicaBehaviours.StaleRead());
            case "lie-events" -> Optional.of(new FalseEvents());
            case "lie-outcome" -> Optional.of(new FalseOutcomes());
            case "forge-signature" -> Optional.of(new ReplicaBehaviours.ForgeSignature());
            case "bad-checkpoint" -> Optional.of(new ReplicaBehaviours.BadCheckpoint());
            case "bad-boundary" -> Optional.of(new BoundaryBehaviours.BadBoundary());
            case "alter-proofs" -> Optional.of(new BoundaryBehaviours.AlterProofs());
            case "bad-state-chunk" -> Optional.of(new ReplicaBehaviours.BadStateChunk());
            case "deny-state" -> Optional.of(new ReplicaBehaviours.DenyState(spec.delayMicros()));
            case "conflicting-view-change" -> Optional.of(new ViewChangeBehaviours.ConflictingViewChange());
            case "view-change-spam" -> Optional.of(new ViewChangeBehaviours.ViewChangeSpam());
            case "bad-new-view" -> Optional.of(new ViewChangeBehaviours.BadNewView());
            case "replay" -> Optional.of(new ReplicaBehaviours.Replay());
            case "flood" -> Optional.of(new ReplicaBehaviours.Flood());
            case "selective" -> Optional.of(new ReplicaBehaviours.SelectiveSend(new TreeSet<>(spec.recipients())));
            case "random" -> Optional.of(new RandomMutations());
            case "collude" -> {
                host.collusionState().addColluder(host.self());
                yield Optional.of(new Collusion(host.collusionState()));
            }
            case "other-cluster" -> Optional.of(new AttacksOnClients.SignForOtherCluster());
            case "false-view" -> Optional.of(new AttacksOnClients.FalseView());
            case "refuse" -> Optional.of(new AttacksOnClients.RejectRequests());
            case "flood-clients" -> Optional.of(new AttacksOnClients.FloodClients());
            default -> throw new IllegalArgumentException("unknown replica behaviour: " + spec.name());
        };
    }
}
