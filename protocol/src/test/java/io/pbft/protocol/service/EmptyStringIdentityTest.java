package io.pbft.protocol.service;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

/** A released jar may test {@code text == ""}, so the identity of a decoded empty string decides replicated results. */
class EmptyStringIdentityTest {
    record Note(String text, Map<String, String> labels) {}

    @Test
    void emptyValuesAndKeysAreTheEmptyLiteral() {
        for (Format<Note> format : List.of(
                Format.exactJson(Note.class),
                Format.tolerantExactJson(Note.class),
                Format.strictJson(Note.class),
                Format.tolerantJson(Note.class))) {
            Note note = format.decode(Bytes.utf8("{\"text\":\"\",\"labels\":{\"\":\"a\"}}"));
            assertThat(note.text()).isSameAs("");
            assertThat(note.labels().keySet().iterator().next()).isSameAs("");
        }
    }
}
