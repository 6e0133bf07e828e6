package io.pbft.simulator.byzantine;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.NodeId;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.Message;
import io.pbft.protocol.message.client.Events;
import io.pbft.protocol.message.client.Events.Mark;
import io.pbft.protocol.message.client.Events.Standing;
import io.pbft.protocol.proof.EventChain;
import io.pbft.simulator.world.MessageKey;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/**
 * Sends false event streams to subscribers. It omits or invents events, claims that there are none or that they were
 * evicted, or overstates its progress. If possible, it keeps the digests consistent with the false events.
 */
final class EventLies extends Behaviour {
    private static final int FAR = 1_000;

    @Override
    void outgoing(NodeId to, Message message, Way way) {
        if (!(message instanceof Events events) || !way.dares(0.6, to, MessageKey.of(message))) {
            way.pass(to, message);
            return;
        }
        int kind = (int) (way.chance(MessageKey.of(message), to.index()) & 7);
        if (kind == 0) {
            way.withhold(to, message);
        } else {
            way.lie(to, lie(events, kind));
        }
    }

    private static Events lie(Events honest, int kind) {
        Place upTo = honest.upTo();
        return switch (kind) {
            case 1 -> with(honest, Standing.GONE, Place.endOf(upTo.seq() + FAR), List.of(), Optional.empty());
            case 2 -> with(honest, Standing.KEPT, Place.endOf(upTo.seq() + FAR), honest.marks(), honest.content());
            case 3 -> with(honest, Standing.KEPT, upTo, honest.marks(), Optional.empty());
            case 4 -> with(honest, Standing.KEPT, withinTheFirst(honest), List.of(), Optional.of(Bytes.EMPTY));
            case 5 -> {
                // Claims that no events occurred or, if there are no marks, that nothing has been executed.
                Place told = honest.marks().isEmpty() ? Place.START : upTo;
                yield with(honest, Standing.KEPT, told, List.of(), Optional.of(Bytes.EMPTY));
            }
            default -> changed(honest, kind == 6);
        };
    }

    /**
     * Returns a position inside the first batch that has events, which implies that the earlier events do not exist.
     */
    private static Place withinTheFirst(Events honest) {
        if (honest.marks().isEmpty()) {
            return honest.upTo();
        }
        Place first = honest.marks().get(0).place();
        return new Place(first.seq(), Math.max(0, first.index() - 1));
    }

    /** Removes one event or replaces its body. */
    private static Events changed(Events honest, boolean less) {
        EventChain chain = new EventChain(true);
        boolean done = false;
        for (EventChain.Link link : honest.content().map(EventChain::links).orElse(List.of())) {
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
        return with(honest, Standing.KEPT, honest.upTo(), chain.marks(), Optional.of(chain.content()));
    }

    private static Events with(
            Events honest, Standing standing, Place upTo, List<Mark> marks, Optional<Bytes> content) {
        return new Events(honest.id(), honest.nonce(), standing, upTo, marks, content);
    }
}
