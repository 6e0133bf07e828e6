package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.support.Exit;
import java.io.PrintWriter;
import picocli.CommandLine.Command;
import picocli.CommandLine.Parameters;

/** {@code pbft delete}. */
@Command(
        name = "delete",
        description = {"Delete a key and report whether it existed.", "Exits with 0 either way."},
        footer = {"Example:", "  pbft delete --dir D greeting"})
public final class DeleteCommand extends KvCommand {
    @Parameters(index = "0", paramLabel = "KEY", description = "Up to 4096 bytes.")
    private String key;

    @Override
    KvOperation operation() {
        return new KvOperation.Delete(encodingOptions().decodeArgument("KEY", key));
    }

    @Override
    int printResult(KvResult result, PrintWriter out, ObjectNode document) {
        if (!(result instanceof KvResult.Deleted deleted)) {
            throw unexpectedResultError(result);
        }
        encodingOptions().putEncoded(document, "key", encodingOptions().decodeArgument("KEY", key));
        document.put("existed", deleted.existed());
        out.println(deleted.existed() ? "deleted" : "there was none");
        return Exit.OK;
    }
}
