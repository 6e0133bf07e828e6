package io.pbft.cli.admin;

import io.pbft.crypto.Bytes;
import io.pbft.protocol.Rights;
import io.pbft.support.CliException;
import java.util.List;
import picocli.CommandLine.Option;

/** The options that restrict a client, or the clients of a grant. */
final class RightsOptions {
    @Option(names = "--read-only", description = "Allow only reads.")
    private boolean readOnly;

    @Option(
            names = "--prefix",
            paramLabel = "P",
            description = "Allow only keys that start with P. Repeatable (default: all keys).")
    private List<String> prefixes = List.of();

    @Option(
            names = "--operation",
            paramLabel = "OP",
            description = "Allow only this operation of a typed service, for example certs/Revoke, and no events."
                    + " Repeatable (default: all operations). Needs feature level 7.")
    private List<String> operations = List.of();

    /** Returns the requested rights, with those of {@code defaults} in place of each omitted option. */
    Rights orElse(Rights defaults) {
        String option = "--prefix";
        try {
            Rights rights = new Rights(
                    readOnly || defaults.readOnly(),
                    prefixes.isEmpty()
                            ? defaults.prefixes()
                            : prefixes.stream().map(Bytes::utf8).toList());
            option = "--operation";
            List<String> allowed = operations.isEmpty() ? defaults.operations() : operations;
            return allowed.isEmpty() ? rights : rights.withOperations(allowed);
        } catch (IllegalArgumentException e) {
            throw CliException.usage(option + ": " + e.getMessage(), e);
        }
    }
}
