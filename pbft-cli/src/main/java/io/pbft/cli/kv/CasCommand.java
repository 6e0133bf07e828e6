package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.support.Exit;
import io.pbft.support.text.Phrases;
import java.io.PrintWriter;
import java.util.List;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;

/** {@code pbft cas}. */
@Command(
        name = "cas",
        description = {"Set a key to NEW if its current value is OLD.", "Otherwise, change nothing and exit with 1."},
        customSynopsis = {"pbft cas [OPTIONS] --dir D KEY OLD NEW", "pbft cas [OPTIONS] --dir D --absent KEY NEW"},
        footer = {
            "Examples:",
            "  pbft cas --dir D leader alice bob",
            "  pbft cas --dir D --absent leader alice     only if the key does not exist"
        })
public final class CasCommand extends KvCommand {
    @Option(names = "--absent", description = "Require that the key does not exist. Omit OLD.")
    private boolean requireAbsent;

    @Parameters(
            arity = "2..3",
            paramLabel = "KEY [OLD] NEW",
            hideParamSyntax = true,
            description = "The key and values, in the format set by --encoding.")
    private List<String> keyAndValues;

    @Override
    KvOperation operation() {
        int expected = requireAbsent ? 2 : 3;
        if (keyAndValues.size() != expected) {
            throw new ParameterException(
                    spec().commandLine(),
                    "expected " + (requireAbsent ? "KEY NEW after --absent" : "KEY OLD NEW") + ", found "
                            + Phrases.pluralize(keyAndValues.size(), "argument"));
        }
        Optional<Bytes> old = requireAbsent
                ? Optional.empty()
                : Optional.of(encodingOptions().decodeArgument("OLD", keyAndValues.get(1)));
        return new KvOperation.CompareAndSet(
                key(), old, encodingOptions().decodeArgument("NEW", keyAndValues.get(expected - 1)));
    }

    private Bytes key() {
        return encodingOptions().decodeArgument("KEY", keyAndValues.get(0));
    }

    @Override
    int printResult(KvResult result, PrintWriter out, ObjectNode document) {
        if (!(result instanceof KvResult.Swapped swapped)) {
            throw unexpectedResultError(result);
        }
        encodingOptions().putEncoded(document, "key", key());
        document.put("swapped", swapped.done());
        if (!swapped.done()) {
            spec().commandLine()
                    .getErr()
                    .println("pbft: the value of " + encodingOptions().formatForMessage(key())
                            + " does not match the expected value. Nothing was changed");
            return Exit.NEGATIVE_RESULT;
        }
        out.println("ok");
        return Exit.OK;
    }
}
