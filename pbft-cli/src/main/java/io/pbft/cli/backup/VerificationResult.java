package io.pbft.cli.backup;

import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.List;

/** The result of a verification, as text and as JSON. */
record VerificationResult(boolean valid, List<String> textLines, ObjectNode document) {
    VerificationResult {
        textLines = List.copyOf(textLines);
    }
}
