package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.Exit;
import io.pbft.cli.support.Failures;
import io.pbft.crypto.Bytes;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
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
    private boolean absent;

    @Parameters(
            arity = "2..3",
            paramLabel = "KEY [OLD] NEW",
            hideParamSyntax = true,
            description = "The key and values, in the format set by --encoding.")
    private List<String> words;

    @Override
    KvOperation operation() {
        int expected = absent ? 2 : 3;
        if (words.size() != expected) {
            throw new ParameterException(
                    spec().commandLine(),
                    "expected " + (absent ? "KEY NEW after --absent" : "KEY OLD NEW") + ", found "
                            + Failures.count(words.size(), "argument"));
        }
        Optional<Bytes> old = absent ? Optional.empty() : Optional.of(data().read("OLD", words.get(1)));
        return new KvOperation.CompareAndSet(key(), old, data().read("NEW", words.get(expected - 1)));
    }

    private Bytes key() {
        return data().read("KEY", words.get(0));
    }

    @Override
    int show(KvResult result, PrintWriter out, ObjectNode document) {
        if (!(result instanceof KvResult.Swapped swapped)) {
            throw unexpected(result);
        }
        data().put(document, "key", key());
        document.put("swapped", swapped.done());
        if (!swapped.done()) {
            spec().commandLine()
                    .getErr()
                    .println("pbft: the value of " + data().show(key())
                            + " does not match the expected value. Nothing was changed");
            return Exit.DOES_NOT_HOLD;
        }
        out.println("ok");
        return Exit.OK;
    }
}
