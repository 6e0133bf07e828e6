package io.pbft.cli.cluster;

import io.pbft.crypto.PublicKey;
import io.pbft.crypto.PublicKeyFormats;
import io.pbft.support.text.Phrases;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses a public key: the 64 hexadecimal digits that {@code pbft key generate} prints, Base64, an OpenSSH line, or a file. */
public final class PublicKeyConverter implements ITypeConverter<PublicKey> {
    @Override
    public PublicKey convert(String text) {
        try {
            if (text.strip().matches("(?s)[0-9a-fA-F]{64}|[A-Za-z0-9+/]{43,}=+|ssh-\\S+ AAAA.*")) {
                return PublicKeyFormats.parse(text);
            }
            if (Files.exists(Path.of(text))) {
                return PublicKeyFormats.read(Path.of(text));
            }
        } catch (IllegalArgumentException e) {
            throw new TypeConversionException("not a valid Ed25519 public key: " + e.getMessage());
        } catch (IOException e) {
            throw new TypeConversionException("cannot read " + text + ": " + Phrases.describeFileError(e));
        }
        throw new TypeConversionException(
                "expected the 64 hexadecimal digits that 'pbft key generate' prints, Base64, or an existing PEM"
                        + " or OpenSSH file");
    }
}
