package io.pbft.cli.cluster;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.KeyFiles;
import io.pbft.crypto.PublicKey;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Locale;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.TypeConversionException;

/** Parses {@code --public-key}: the 64 hexadecimal digits that {@code pbft key generate} prints, or a PEM file. */
public final class PublicKeyConverter implements ITypeConverter<PublicKey> {
    @Override
    public PublicKey convert(String text) {
        String digits = text.strip().toLowerCase(Locale.ROOT);
        try {
            if (digits.matches("[0-9a-f]{64}")) {
                return new Ed25519().publicKey(Bytes.fromHex(digits));
            }
            if (Files.exists(Path.of(text))) {
                return KeyFiles.readPublic(Path.of(text), new Ed25519());
            }
        } catch (IllegalArgumentException | KeyFiles.KeyFileException e) {
            throw new TypeConversionException("not a valid Ed25519 public key: " + e.getMessage());
        }
        throw new TypeConversionException(
                "expected the 64 hexadecimal digits that 'pbft key generate' prints, or an existing PEM file");
    }
}
