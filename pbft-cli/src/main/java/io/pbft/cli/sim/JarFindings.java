package io.pbft.cli.sim;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.support.text.TerminalText;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;

/** The findings about the jars of {@code --service} that do not depend on a simulated run. */
record JarFindings(Optional<String> jvmDifference, List<String> handlerFaults, List<String> warnings) {
    boolean passed() {
        return jvmDifference.isEmpty() && handlerFaults.isEmpty();
    }

    ObjectNode addTo(ObjectNode json) {
        jvmDifference.ifPresent(difference -> json.put("jvmDifference", difference));
        handlerFaults.forEach(fault -> json.withArray("handlerFaults").add(fault));
        warnings.forEach(warning -> json.withArray("warnings").add(warning));
        return json;
    }

    /** Warnings go to standard error, so that the command that repeats a passed run remains the last line of the output. */
    void print(PrintWriter out, PrintWriter err) {
        warnings.forEach(warning -> err.println(TerminalText.escapeLine("Note: " + warning)));
        err.flush();
        jvmDifference.ifPresent(difference -> out.println(TerminalText.escapeLine("Fault: " + difference)));
        handlerFaults.forEach(fault -> out.println(TerminalText.escapeLine("Fault: " + fault)));
    }
}
