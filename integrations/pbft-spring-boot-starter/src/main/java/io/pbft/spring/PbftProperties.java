package io.pbft.spring;

import io.pbft.client.ClientConfig;
import io.pbft.crypto.Passphrase;
import java.io.FileNotFoundException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.jetbrains.annotations.ApiStatus;
import org.jspecify.annotations.Nullable;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.ConstructorBinding;
import org.springframework.boot.context.properties.bind.DefaultValue;
import org.springframework.util.ResourceUtils;

/**
 * The {@code pbft.*} configuration properties.
 *
 * @param directory {@code pbft.directory}: the directory that contains {@code cluster.json} and the key directories
 * @param clientId {@code pbft.client-id}: this application's client ID, 0 by default
 * @param deadline {@code pbft.deadline}: the timeout for operations, {@link ClientConfig#DEADLINE} by default
 * @param replica {@code pbft.replica}: the ID of the replica to run in this application, if any
 * @param trustedReplica {@code pbft.trusted-replica}: the replica whose reply alone completes a write, if any. This
 *     {@linkplain ClientConfig#withTrustedReplica weakens the guarantee}
 * @param passphraseFile {@code pbft.passphrase-file}: the file with the passphrase of encrypted keys, if any
 */
@ConfigurationProperties("pbft")
public record PbftProperties(
        Path directory,
        int clientId,
        @Nullable Duration deadline,
        @Nullable Integer replica,
        @Nullable Integer trustedReplica,
        @Nullable Path passphraseFile) {
    @ApiStatus.Internal
    public PbftProperties {}

    /** Binds the paths as text, because Spring's conversion to a path prefers a class path resource of the same name. */
    @ConstructorBinding
    PbftProperties(
            String directory,
            @DefaultValue("0") int clientId,
            @Nullable Duration deadline,
            @Nullable Integer replica,
            @Nullable Integer trustedReplica,
            @Nullable String passphraseFile)
            throws FileNotFoundException {
        this(
                ResourceUtils.getFile(directory).toPath(),
                clientId,
                deadline,
                replica,
                trustedReplica,
                passphraseFile == null || passphraseFile.isEmpty()
                        ? null
                        : ResourceUtils.getFile(passphraseFile).toPath());
    }

    Optional<Passphrase> readPassphrase() {
        return Optional.ofNullable(passphraseFile).map(Passphrase::read);
    }
}
