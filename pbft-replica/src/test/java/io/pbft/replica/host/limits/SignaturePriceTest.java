package io.pbft.replica.host.limits;

import static org.assertj.core.api.Assertions.assertThat;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Ed25519;
import io.pbft.crypto.Signer;
import io.pbft.protocol.membership.JarRules;
import io.pbft.protocol.service.WorkLimits;
import io.pbft.replica.host.bytecode.JarClasses;
import java.io.InputStream;
import java.security.GeneralSecurityException;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.util.Map;
import java.util.Optional;
import java.util.function.BooleanSupplier;
import org.junit.jupiter.api.Test;

class SignaturePriceTest {
    public static final class WithPbft implements BooleanSupplier {
        @Override
        public boolean getAsBoolean() {
            Ed25519 scheme = new Ed25519();
            Signer signer = scheme.signer(Bytes.wrap(new byte[32]));
            return scheme.verify(signer.publicKey(), new byte[0], signer.sign(new byte[0]));
        }
    }

    public static final class WithReferences implements BooleanSupplier {
        @Override
        public boolean getAsBoolean() {
            Signer signer = Optional.of(Bytes.wrap(new byte[32]))
                    .map(new Ed25519()::signer)
                    .orElseThrow();
            return Optional.of(new byte[0]).map(signer::sign).isPresent();
        }
    }

    public static final class WithJdk implements BooleanSupplier {
        @Override
        public boolean getAsBoolean() {
            try {
                KeyPair keys = KeyPairGenerator.getInstance("Ed25519").generateKeyPair();
                Signature scheme = Signature.getInstance("Ed25519");
                scheme.initSign(keys.getPrivate());
                byte[] signature = scheme.sign();
                scheme.initVerify(keys.getPublic());
                return scheme.verify(signature);
            } catch (GeneralSecurityException e) {
                throw new IllegalStateException(e);
            }
        }
    }

    private static final class Loader extends ClassLoader {
        Loader() {
            super(SignaturePriceTest.class.getClassLoader());
        }

        BooleanSupplier create(String name, int level) throws Exception {
            try (InputStream in = getResourceAsStream(name.replace('.', '/') + ".class")) {
                byte[] code = Instrumenter.instrument(
                        in.readAllBytes(),
                        this,
                        name::equals,
                        new JarClasses(Map.of()),
                        new AgreedCode(name, any -> null, level),
                        level);
                return (BooleanSupplier)
                        defineClass(name, code, 0, code.length).getConstructor().newInstance();
            }
        }
    }

    private static long steps(Class<?> type, int level) throws Exception {
        BooleanSupplier code = new Loader().create(type.getName(), level);
        return WorkMeter.measure(() -> WorkMeter.run(JarRules.atLevel(level, WorkLimits.DEFAULT), code::getAsBoolean))
                .steps();
    }

    @Test
    void signaturesHaveTheirOwnPriceFromLevel6() throws Exception {
        assertThat(steps(WithPbft.class, 6) - steps(WithPbft.class, 5)).isEqualTo(3 * (10_000 - 8));
        assertThat(steps(WithJdk.class, 6) - steps(WithJdk.class, 5)).isEqualTo(2 * (50_000 - 200));
    }

    @Test
    void methodReferencesPayThePriceToo() throws Exception {
        assertThat(steps(WithReferences.class, 5)).isLessThan(200);
        assertThat(steps(WithReferences.class, 6)).isBetween(20_000L, 20_200L);
    }
}
