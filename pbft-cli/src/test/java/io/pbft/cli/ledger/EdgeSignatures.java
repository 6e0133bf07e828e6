package io.pbft.cli.ledger;

import io.pbft.crypto.Bytes;
import io.pbft.crypto.Digest;
import io.pbft.crypto.Signature;
import java.math.BigInteger;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Arrays;
import java.util.function.Function;

/** Creates the signatures of replica 1 on which Ed25519 libraries disagree. Each satisfies the cofactored equation. */
final class EdgeSignatures {
    static final BigInteger P = BigInteger.TWO.pow(255).subtract(BigInteger.valueOf(19));
    static final BigInteger L = BigInteger.TWO.pow(252).add(new BigInteger("27742317777372353535851937790883648493"));
    static final Bytes ORDER_8 = Bytes.fromHex("26e8958fc2b227b045c3f489f2ef98f0d5dfac05d3c63339b13802886d53fc05");
    static final Bytes KEY = ExampleLedger.key("replica 1").encoded();

    private EdgeSignatures() {}

    /** Signs with an R of small order, whose discrete logarithm in the subgroup is 0. */
    static Function<byte[], Signature> withSmallOrderR(Bytes r) {
        return payload -> sign(r, BigInteger.ZERO, KEY, payload, BigInteger.ZERO);
    }

    static Signature withMixedOrderR(byte[] payload) {
        return sign(plusOrderTwo(ExampleLedger.key("nonce").encoded()), scalar("nonce"), KEY, payload, BigInteger.ZERO);
    }

    static Signature withUnreducedS(byte[] payload) {
        return sign(ExampleLedger.key("nonce").encoded(), scalar("nonce"), KEY, payload, L);
    }

    static Signature forMixedOrderKey(byte[] payload) {
        return sign(ExampleLedger.key("nonce").encoded(), scalar("nonce"), plusOrderTwo(KEY), payload, BigInteger.ZERO);
    }

    /** Every message has this signature under a key of small order. */
    static Signature forSmallOrderKey(byte[] payload) {
        return signature(ExampleLedger.key("nonce").encoded(), scalar("nonce").mod(L));
    }

    /** Adds the point (0, -1), which negates both coordinates. */
    static Bytes plusOrderTwo(Bytes point) {
        BigInteger encoded = decode(point.toByteArray());
        BigInteger y = P.subtract(encoded.clearBit(255));
        return encode(encoded.testBit(255) ? y : y.setBit(255));
    }

    private static Signature sign(Bytes r, BigInteger logarithm, Bytes key, byte[] payload, BigInteger excess) {
        BigInteger k = decode(sha512(r.concat(key).concat(Bytes.wrap(payload))));
        return signature(
                r, logarithm.add(k.multiply(scalar("replica 1"))).mod(L).add(excess));
    }

    private static Signature signature(Bytes r, BigInteger s) {
        return Signature.copyOf(r.concat(encode(s)).toByteArray(), 0, Signature.SIZE);
    }

    /** Derives the secret scalar of an example key (RFC 8032, section 5.1.5). */
    private static BigInteger scalar(String name) {
        byte[] half = Arrays.copyOf(sha512(Digest.of(Bytes.utf8(name)).toBytes()), 32);
        return decode(half).shiftRight(3).shiftLeft(3).clearBit(255).setBit(254);
    }

    private static byte[] sha512(Bytes input) {
        try {
            return MessageDigest.getInstance("SHA-512").digest(input.toByteArray());
        } catch (NoSuchAlgorithmException e) {
            throw new AssertionError(e);
        }
    }

    private static BigInteger decode(byte[] littleEndian) {
        BigInteger number = BigInteger.ZERO;
        for (int i = littleEndian.length - 1; i >= 0; i--) {
            number = number.shiftLeft(8).or(BigInteger.valueOf(littleEndian[i] & 0xff));
        }
        return number;
    }

    static Bytes encode(BigInteger number) {
        byte[] littleEndian = new byte[32];
        for (int i = 0; i < littleEndian.length; i++) {
            littleEndian[i] = number.shiftRight(8 * i).byteValue();
        }
        return Bytes.wrap(littleEndian);
    }
}
