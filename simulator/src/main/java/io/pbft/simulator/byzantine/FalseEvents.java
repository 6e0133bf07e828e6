package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Availability;
import io.pbft.protocol.message.client.Events.ChainMark;
import io.pbft.protocol.proof.EventChain;
import io.pbft.simulator.world.MessageHash;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Sends false event streams to subscribers. It omits or invents events, claims that there are none or that they were
 * evicted, or overstates its progress. If possible, it keeps the digests consistent with the false events.
 */
final class FalseEvents extends Behaviour {
    private static final int FAR_SEQ_OFFSET = 1_000;

    @Override
    void onSend(NodeId to, Message message, BehaviourContext context) {
        if (!(message instanceof Events events)
                || !context.shouldMisbehave(0.6, to, MessageHash.decisionKey(message))) {
            context.forward(to, message);
            return;
        }
        int kind = (int) (context.randomBits(MessageHash.decisionKey(message), to.index()) & 7);
        if (kind == 0) {
            context.withhold(to, message);
        } else {
            context.sendForged(to, falsify(events, kind));
        }
    }

    private static Events falsify(Events honest, int kind) {
        Place upTo = honest.upTo();
        return switch (kind) {
            case 1 ->
                forgedEvents(
                        honest,
                        Availability.GONE,
                        Place.endOf(upTo.seq() + FAR_SEQ_OFFSET),
                        List.of(),
                        Optional.empty());
            case 2 ->
                forgedEvents(
                        honest,
                        Availability.KEPT,
                        Place.endOf(upTo.seq() + FAR_SEQ_OFFSET),
                        honest.marks(),
                        honest.content());
            case 3 -> forgedEvents(honest, Availability.KEPT, upTo, honest.marks(), Optional.empty());
            case 4 ->
                forgedEvents(
                        honest, Availability.KEPT, positionInFirstBatch(honest), List.of(), Optional.of(Bytes.EMPTY));
            case 5 -> {
                // Claims that no events occurred or, if there are no marks, that nothing has been executed.
                Place reportedUpTo = honest.marks().isEmpty() ? Place.START : upTo;
                yield forgedEvents(honest, Availability.KEPT, reportedUpTo, List.of(), Optional.of(Bytes.EMPTY));
            }
            default -> alterOneEvent(honest, kind == 6);
        };
    }

    /**
     * Returns a position inside the first batch that has events, which implies that the earlier events do not exist.
     */
    private static Place positionInFirstBatch(Events honest) {
        if (honest.marks().isEmpty()) {
            return honest.upTo();
        }
        Place first = honest.marks().get(0).position();
        return new Place(first.seq(), Math.max(0, first.index() - 1));
    }

    /** Removes one event or replaces its body. */
    private static Events alterOneEvent(Events honest, boolean less) {
        EventChain chain = new EventChain(true);
        boolean done = false;
        for (EventChain.BatchEvents link :
                honest.content().map(EventChain::decodeLinks).orElse(List.of())) {
            List<Emitted> events = new ArrayList<>(link.events());
            if (!done) {
                done = true;
                Emitted last = events.remove(events.size() - 1);
                if (!less) {
                    events.add(new Emitted(
                            last.place(), last.timeMillis(), last.client(), last.key(), Bytes.utf8("never happened")));
                }
            }
            if (!events.isEmpty()) {
                chain.add(events);
            }
        }
        return forgedEvents(honest, Availability.KEPT, honest.upTo(), chain.marks(), Optional.of(chain.content()));
    }

    private static Events forgedEvents(
            Events honest, Availability availability, Place upTo, List<ChainMark> marks, Optional<Bytes> content) {
        return new Events(honest.id(), honest.nonce(), availability, upTo, marks, content);
    }
}
