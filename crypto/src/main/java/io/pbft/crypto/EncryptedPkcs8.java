package io.pbft.crypto;

import io.pbft.crypto.KeyFiles.KeyFileException;
import java.io.IOException;
import java.math.BigInteger;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.Map;
import java.util.Optional;
import java.util.function.Supplier;
import org.bouncycastle.asn1.ASN1ObjectIdentifier;
import org.bouncycastle.asn1.DEROctetString;
import org.bouncycastle.asn1.misc.MiscObjectIdentifiers;
import org.bouncycastle.asn1.misc.ScryptParams;
import org.bouncycastle.asn1.nist.NISTObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.EncryptedPrivateKeyInfo;
import org.bouncycastle.asn1.pkcs.EncryptionScheme;
import org.bouncycastle.asn1.pkcs.KeyDerivationFunc;
import org.bouncycastle.asn1.pkcs.PBES2Parameters;
import org.bouncycastle.asn1.pkcs.PBKDF2Params;
import org.bouncycastle.asn1.pkcs.PKCSObjectIdentifiers;
import org.bouncycastle.asn1.pkcs.PrivateKeyInfo;
import org.bouncycastle.asn1.x509.AlgorithmIdentifier;
import org.bouncycastle.crypto.BufferedBlockCipher;
import org.bouncycastle.crypto.CipherParameters;
import org.bouncycastle.crypto.InvalidCipherTextException;
import org.bouncycastle.crypto.generators.PKCS5S2ParametersGenerator;
import org.bouncycastle.crypto.generators.SCrypt;
import org.bouncycastle.crypto.params.KeyParameter;
import org.bouncycastle.crypto.util.CipherFactory;
import org.bouncycastle.crypto.util.DigestFactory;

/**
 * Encrypts and decrypts PKCS#8 keys with PBES2 (RFC 8018, RFC 7914). It uses Bouncy Castle's lightweight API, because some
 * JDKs accept ciphers only from a signed provider, and the command's jar is not signed.
 */
final class EncryptedPkcs8 {
    /** With this cost and block size, scrypt needs 16 MiB. OpenSSL rejects twice that, so the rounds add the work. */
    private static final int SCRYPT_COST = 1 << 14;

    private static final int SCRYPT_BLOCK_SIZE = 8;
    private static final int SCRYPT_ROUNDS = 5;

    // These limits keep a corrupt file from exhausting the heap or blocking a replica.
    private static final int SCRYPT_BLOCKS_MAX = 1 << 18;
    private static final int SCRYPT_ROUNDS_MAX = 64;
    private static final int ITERATIONS_MAX = 10_000_000;

    private static final Map<ASN1ObjectIdentifier, Integer> KEY_BYTES = Map.of(
            NISTObjectIdentifiers.id_aes128_CBC, 16,
            NISTObjectIdentifiers.id_aes192_CBC, 24,
            NISTObjectIdentifiers.id_aes256_CBC, 32,
            PKCSObjectIdentifiers.des_EDE3_CBC, 24);

    private static final Map<ASN1ObjectIdentifier, Supplier<org.bouncycastle.crypto.Digest>> DIGESTS = Map.of(
            PKCSObjectIdentifiers.id_hmacWithSHA1, DigestFactory::createSHA1,
            PKCSObjectIdentifiers.id_hmacWithSHA256, DigestFactory::createSHA256,
            PKCSObjectIdentifiers.id_hmacWithSHA384, DigestFactory::createSHA384,
            PKCSObjectIdentifiers.id_hmacWithSHA512, DigestFactory::createSHA512);

    private EncryptedPkcs8() {}

    static Bytes encrypt(Bytes plain, byte[] passphrase) {
        PBES2Parameters scheme = new PBES2Parameters(
                new KeyDerivationFunc(
                        MiscObjectIdentifiers.id_scrypt,
                        new ScryptParams(randomBlock(), SCRYPT_COST, SCRYPT_BLOCK_SIZE, SCRYPT_ROUNDS)),
                new EncryptionScheme(NISTObjectIdentifiers.id_aes256_CBC, new DEROctetString(randomBlock())));
        try {
            return Bytes.wrap(new EncryptedPrivateKeyInfo(
                            new AlgorithmIdentifier(PKCSObjectIdentifiers.id_PBES2, scheme),
                            process(cipher(true, scheme, passphrase, "a new key"), plain.toByteArray()))
                    .getEncoded());
        } catch (IOException | InvalidCipherTextException e) {
            throw new IllegalStateException("cannot encrypt a key", e);
        }
    }

    private static byte[] randomBlock() {
        byte[] block = new byte[16];
        new SecureRandom().nextBytes(block);
        return block;
    }

    /** Returns empty if the passphrase is incorrect. The format has no checksum, so corrupt ciphertext looks the same. */
    static Optional<Bytes> decrypt(Bytes encrypted, byte[] passphrase, String where) {
        EncryptedPrivateKeyInfo info;
        BufferedBlockCipher cipher;
        // Bouncy Castle reports malformed input with many kinds of unchecked exceptions.
        try {
            info = EncryptedPrivateKeyInfo.getInstance(encrypted.toByteArray());
            AlgorithmIdentifier algorithm = info.getEncryptionAlgorithm();
            if (!algorithm.getAlgorithm().equals(PKCSObjectIdentifiers.id_PBES2)) {
                throw unsupported(where, "the scheme " + algorithm.getAlgorithm() + " instead of PBES2");
            }
            cipher = cipher(false, PBES2Parameters.getInstance(algorithm.getParameters()), passphrase, where);
        } catch (KeyFileException e) {
            throw e;
        } catch (RuntimeException e) {
            throw KeyFiles.malformed(where, "its content is not an encrypted PKCS#8 private key", e);
        }
        try {
            byte[] plain = process(cipher, info.getEncryptedData());
            // One incorrect passphrase in 256 produces valid padding.
            PrivateKeyInfo.getInstance(plain).getPrivateKeyAlgorithm();
            return Optional.of(Bytes.wrap(plain));
        } catch (InvalidCipherTextException | RuntimeException e) {
            return Optional.empty();
        }
    }

    private static BufferedBlockCipher cipher(
            boolean encrypt, PBES2Parameters scheme, byte[] passphrase, String where) {
        AlgorithmIdentifier algorithm = AlgorithmIdentifier.getInstance(scheme.getEncryptionScheme());
        int keyBytes = lookUp(KEY_BYTES, algorithm, where);
        CipherParameters key = deriveKey(scheme.getKeyDerivationFunc(), passphrase, keyBytes, where);
        return (BufferedBlockCipher) CipherFactory.createContentCipher(encrypt, key, algorithm);
    }

    private static CipherParameters deriveKey(KeyDerivationFunc function, byte[] passphrase, int bytes, String where) {
        if (function.getAlgorithm().equals(MiscObjectIdentifiers.id_scrypt)) {
            ScryptParams scrypt = ScryptParams.getInstance(function.getParameters());
            int blockSize = atMost(64, scrypt.getBlockSize(), where);
            int cost = atMost(SCRYPT_BLOCKS_MAX / blockSize, scrypt.getCostParameter(), where);
            int rounds = atMost(SCRYPT_ROUNDS_MAX, scrypt.getParallelizationParameter(), where);
            return new KeyParameter(SCrypt.generate(passphrase, scrypt.getSalt(), cost, blockSize, rounds, bytes));
        }
        PBKDF2Params pbkdf2 = PBKDF2Params.getInstance(function.getParameters());
        var generator = new PKCS5S2ParametersGenerator(
                lookUp(DIGESTS, pbkdf2.getPrf(), where).get());
        generator.init(passphrase, pbkdf2.getSalt(), atMost(ITERATIONS_MAX, pbkdf2.getIterationCount(), where));
        return generator.generateDerivedParameters(bytes * Byte.SIZE);
    }

    private static byte[] process(BufferedBlockCipher cipher, byte[] input) throws InvalidCipherTextException {
        byte[] output = new byte[cipher.getOutputSize(input.length)];
        int length = cipher.processBytes(input, 0, input.length, output, 0);
        return Arrays.copyOf(output, length + cipher.doFinal(output, length));
    }

    private static <T> T lookUp(Map<ASN1ObjectIdentifier, T> supported, AlgorithmIdentifier id, String where) {
        return Optional.ofNullable(supported.get(id.getAlgorithm()))
                .orElseThrow(() -> unsupported(where, "the algorithm " + id.getAlgorithm()));
    }

    private static int atMost(int limit, BigInteger cost, String where) {
        if (cost.compareTo(BigInteger.valueOf(limit)) > 0) {
            throw unsupported(where, "a cost of " + cost + ", which exceeds the limit of " + limit);
        }
        return cost.intValueExact();
    }

    private static KeyFileException unsupported(String where, String what) {
        return new KeyFileException(where + ": the key is encrypted with " + what
                + ". Convert it with: openssl pkcs8 -topk8 -scrypt -in FILE -out NEW_FILE");
    }
}
