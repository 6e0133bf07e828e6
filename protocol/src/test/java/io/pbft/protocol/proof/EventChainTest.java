package io.pbft.protocol.proof;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.protocol.Emitted;
import io.pbft.protocol.MalformedMessage;
import io.pbft.protocol.Place;
import io.pbft.protocol.message.client.Events;
import java.util.List;
import org.junit.jupiter.api.Test;

class EventChainTest {
    private static Emitted event(long seq, int index, String body) {
        return new Emitted(new Place(seq, index), 1_000 + seq, 3, Bytes.utf8("k"), Bytes.utf8(body));
    }

    private static EventChain chain(boolean full, List<List<Emitted>> links) {
        EventChain chain = new EventChain(full);
        links.forEach(chain::add);
        return chain;
    }

    @Test
    void decodedChainHasSameEventsAndDigests() {
        List<List<Emitted>> links = List.of(List.of(event(4, 0, "a"), event(4, 2, "b")), List.of(event(9, 1, "")));
        EventChain told = chain(true, links);
        List<EventChain.BatchEvents> read = EventChain.decodeLinks(told.content());
        assertThat(read).extracting(EventChain.BatchEvents::events).isEqualTo(links);
        assertThat(read)
                .extracting(link -> new Events.ChainMark(link.lastPosition(), link.digest()))
                .isEqualTo(told.marks());
        assertThat(chain(false, links).marks())
                .as("a digest-only chain has the same digests")
                .isEqualTo(told.marks());
        assertThat(chain(false, links).content()).isEqualTo(Bytes.EMPTY);
    }

    @Test
    void aDigestCoversEverythingBefore() {
        Digest honest = last(List.of(List.of(event(4, 0, "a")), List.of(event(5, 0, "b"))));
        assertThat(last(List.of(List.of(event(5, 0, "b"))))).isNotEqualTo(honest);
        assertThat(last(List.of(List.of(event(4, 0, "x")), List.of(event(5, 0, "b")))))
                .isNotEqualTo(honest);
        assertThat(last(List.of(List.of(event(4, 1, "a")), List.of(event(5, 0, "b")))))
                .isNotEqualTo(honest);
    }

    private static Digest last(List<List<Emitted>> links) {
        List<Events.ChainMark> marks = chain(false, links).marks();
        return marks.get(marks.size() - 1).digest();
    }

    @Test
    void unorderedOrTruncatedChainIsRejected() {
        Bytes back = chain(true, List.of(List.of(event(5, 0, "b")), List.of(event(5, 1, "a"))))
                .content();
        assertThatThrownBy(() -> EventChain.decodeLinks(back)).isInstanceOf(MalformedMessage.class);
        Bytes twice = chain(true, List.of(List.of(event(5, 1, "b"), event(5, 1, "a"))))
                .content();
        assertThatThrownBy(() -> EventChain.decodeLinks(twice)).isInstanceOf(MalformedMessage.class);
        Bytes whole = chain(true, List.of(List.of(event(5, 0, "b")))).content();
        assertThatThrownBy(() -> EventChain.decodeLinks(whole.slice(0, whole.size() - 1)))
                .isInstanceOf(MalformedMessage.class);
    }
}
