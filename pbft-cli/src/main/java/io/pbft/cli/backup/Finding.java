package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;

/** The result of a verification, as text and as JSON. */
record Finding(boolean valid, List<String> sentences, ObjectNode document) {
    Finding {
        sentences = List.copyOf(sentences);
    }
}
