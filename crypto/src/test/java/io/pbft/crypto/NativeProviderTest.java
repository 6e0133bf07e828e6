package io.pbft.crypto;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.MessageDigest;
import java.security.Security;
import java.security.Signature;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.FutureTask;
import javax.crypto.Cipher;
import javax.crypto.KeyAgreement;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.condition.EnabledOnOs;
import org.junit.jupiter.api.condition.OS;

@EnabledOnOs(value = OS.LINUX, architectures = "amd64")
class NativeProviderTest {
    private static final String SEALS = "AES/GCM/NoPadding";
    private static final String PLATFORM_SEALS = "SunJCE";
    private static final String PLATFORM_DIGESTS = "SUN";
    private static final String PLATFORM_CURVES = "SunEC";

    @BeforeEach
    void register() {
        assertThat(NativeProvider.register()).isTrue();
    }

    @AfterEach
    void removeProvider() {
        Security.removeProvider("PbftNative");
    }

    @Test
    void takesPrecedenceOnlyForItsOwnAlgorithms() throws Exception {
        int before = Security.getProviders().length;
        assertThat(NativeProvider.register()).isTrue();
        assertThat(Security.getProviders()).hasSize(before);
        assertThat(Cipher.getInstance(SEALS).getProvider().getName()).contains("Corretto");
        assertThat(MessageDigest.getInstance("SHA-256").getProvider().getName()).contains("Corretto");
        assertThat(Signature.getInstance("Ed25519").getProvider().getName()).contains("Corretto");
        assertThat(KeyAgreement.getInstance("X25519").getProvider().getName()).isEqualTo(PLATFORM_CURVES);
        assertThat(System.getProperty("jdk.tls.namedGroups")).isNull();
        assertThat(MessageDigest.getInstance("SHA-512").getProvider().getName()).isEqualTo(PLATFORM_DIGESTS);
        assertThat(Cipher.getInstance("AES/CBC/PKCS5Padding").getProvider().getName())
                .isEqualTo(PLATFORM_SEALS);
    }

    @Test
    void shortInputsAreHashedByTheJdkOnlyWithTheOptimizingCompiler() throws Exception {
        String library = "AmazonCorrettoCryptoProvider";
        assertThat(enginesIn("mixed mode, sharing")).containsExactly(PLATFORM_DIGESTS, library);
        assertThat(enginesIn("mixed mode, emulated-client, sharing")).containsExactly(library, library);
    }

    private static List<String> enginesIn(String vmInfo) throws Exception {
        FutureTask<List<String>> providers = new FutureTask<>(() -> List.of(
                Sha256.engineFor(Sha256.SHORT_INPUT_BYTES_MAX).getProvider().getName(),
                Sha256.engineFor(Sha256.SHORT_INPUT_BYTES_MAX + 1).getProvider().getName()));
        String before = System.setProperty("java.vm.info", vmInfo);
        try {
            // Use a new thread, because each thread caches its engines.
            new Thread(providers).start();
            return providers.get();
        } finally {
            System.setProperty("java.vm.info", before);
        }
    }

    @Test
    void systemPropertyDisablesTheProvider() throws Exception {
        removeProvider();
        String before = System.setProperty(Ed25519.ACCELERATOR, "off");
        try {
            assertThat(NativeProvider.register()).isFalse();
            assertThat(Cipher.getInstance(SEALS).getProvider().getName()).isEqualTo(PLATFORM_SEALS);
        } finally {
            if (before == null) {
                System.clearProperty(Ed25519.ACCELERATOR);
            } else {
                System.setProperty(Ed25519.ACCELERATOR, before);
            }
        }
    }

    @Test
    void digestsAndCiphertextsMatchTheJdk() throws Exception {
        Random random = new Random(1);
        for (int size : new int[] {0, 1, 55, 56, 64, 1_000, 16_384, 1 << 20}) {
            byte[] content = bytes(random, size);
            assertThat(MessageDigest.getInstance("SHA-256").digest(content))
                    .isEqualTo(MessageDigest.getInstance("SHA-256", PLATFORM_DIGESTS)
                            .digest(content));
            byte[] key = bytes(random, 16);
            byte[] nonce = bytes(random, 12);
            byte[] sealed = seal(Cipher.getInstance(SEALS), Cipher.ENCRYPT_MODE, key, nonce, content);
            Cipher platform = Cipher.getInstance(SEALS, PLATFORM_SEALS);
            assertThat(seal(platform, Cipher.DECRYPT_MODE, key, nonce, sealed)).isEqualTo(content);
            assertThat(sealed).isEqualTo(seal(platform, Cipher.ENCRYPT_MODE, key, nonce, content));
            assertThat(seal(Cipher.getInstance(SEALS), Cipher.DECRYPT_MODE, key, nonce, sealed))
                    .isEqualTo(content);
        }
    }

    /** The peer of a connection may use only the JDK's implementations. */
    @Test
    void signaturesMatchTheJdk() throws Exception {
        byte[] content = bytes(new Random(2), 130);
        KeyPair signer =
                KeyPairGenerator.getInstance("Ed25519", PLATFORM_CURVES).generateKeyPair();
        byte[] signature = sign(Signature.getInstance("Ed25519"), signer, content);
        assertThat(signature).isEqualTo(sign(Signature.getInstance("Ed25519", PLATFORM_CURVES), signer, content));
        Signature verifier = Signature.getInstance("Ed25519");
        verifier.initVerify(signer.getPublic());
        verifier.update(content);
        assertThat(verifier.verify(signature)).isTrue();
        content[0]++;
        verifier.update(content);
        assertThat(verifier.verify(signature)).isFalse();
    }

    private static byte[] sign(Signature signature, KeyPair signer, byte[] content) throws GeneralSecurityException {
        signature.initSign(signer.getPrivate());
        signature.update(content);
        return signature.sign();
    }

    /** TLS clones the digest of an unfinished handshake. */
    @Test
    void unfinishedDigestCanBeCloned() throws Exception {
        MessageDigest digest = MessageDigest.getInstance("SHA-256");
        digest.update((byte) 'a');
        MessageDigest copy = (MessageDigest) digest.clone();
        digest.update((byte) 'x');
        copy.update("bc".getBytes(StandardCharsets.US_ASCII));
        assertThat(copy.digest())
                .isEqualTo(Digest.of(Bytes.utf8("abc")).toBytes().toByteArray());
    }

    private static byte[] bytes(Random random, int size) {
        byte[] bytes = new byte[size];
        random.nextBytes(bytes);
        return bytes;
    }

    private static byte[] seal(Cipher cipher, int mode, byte[] key, byte[] nonce, byte[] content)
            throws GeneralSecurityException {
        cipher.init(mode, new SecretKeySpec(key, "AES"), new GCMParameterSpec(128, nonce));
        cipher.updateAAD(Arrays.copyOf(key, 5));
        return cipher.doFinal(content);
    }
}
