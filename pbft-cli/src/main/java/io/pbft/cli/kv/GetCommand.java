package io.pbft.cli.kv;

import com.fasterxml.jackson.databind.node.ObjectNode;
import io.pbft.cli.support.OutputFile;
import io.pbft.cli.support.ReadModeOption;
import io.pbft.client.ReadMode;
import io.pbft.crypto.Bytes;
import io.pbft.crypto.io.DurableFiles;
import io.pbft.protocol.kv.KvOperation;
import io.pbft.protocol.kv.KvResult;
import io.pbft.support.CliException;
import io.pbft.support.Exit;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.Path;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code pbft get}. */
@Command(
        name = "get",
        description = {"Print the value of a key, followed by a newline.", "Exits with 1 if the key does not exist."},
        footer = {
            "Examples:",
            "  pbft get --dir D greeting",
            "  pbft get --dir D greeting --read ordered --receipt get.receipt --json",
            "  pbft get --dir D greeting --certificate greeting.cert",
            "  pbft get --dir D picture --file picture.png",
            "",
            "On a terminal, control characters in a value are shown escaped."
        })
public final class GetCommand extends KvCommand {
    @Mixin
    private ReadModeOption read;

    @Parameters(index = "0", paramLabel = "KEY", description = "Up to 4096 bytes.")
    private String key;

    @Option(
            names = "--file",
            paramLabel = "FILE",
            description = "Write the value to FILE, byte for byte, instead of printing it.")
    private Optional<Path> file = Optional.empty();

    @Option(names = "--certificate", paramLabel = "FILE", description = ClientOptions.CERTIFICATE_HELP)
    void requestCertificate(Path certificateFile) {
        options().requestCertificate(certificateFile);
    }

    @Override
    KvOperation operation() {
        file.ifPresent(path -> {
            ClientOptions.requireWritable("--file", path);
            OutputFile.requireReplaceable("--file", path);
        });
        return new KvOperation.Get(encodingOptions().decodeArgument("KEY", key));
    }

    @Override
    ReadMode readMode(boolean withReceipt) {
        return options().certificateFile().isPresent() ? read.certified() : read.mode(withReceipt);
    }

    @Override
    int printResult(KvResult result, PrintWriter out, ObjectNode document) {
        if (!(result instanceof KvResult.Value found)) {
            throw unexpectedResultError(result);
        }
        Bytes name = encodingOptions().decodeArgument("KEY", key);
        encodingOptions().putEncoded(document, "key", name);
        document.put("found", found.value().isPresent());
        if (found.value().isEmpty()) {
            document.putNull("value");
            spec().commandLine()
                    .getErr()
                    .println("pbft: there is no key " + encodingOptions().formatForMessage(name));
            return Exit.NEGATIVE_RESULT;
        }
        Bytes value = found.value().get();
        if (file.isPresent()) {
            write(file.get(), value);
            document.put("file", file.get().toString());
            return Exit.OK;
        }
        encodingOptions().putEncoded(document, "value", value);
        out.println(encodingOptions().encoding().encode(value));
        return Exit.OK;
    }

    private static void write(Path file, Bytes value) {
        try {
            DurableFiles.overwrite(file, value.toByteArray(), DurableFiles.ownerOnly(file));
        } catch (IOException e) {
            throw CliException.usage(
                    "--file: the value cannot be written to " + file + ": " + e
                            + ". Check the directory's permissions and free space",
                    e);
        }
    }
}
