package io.skep.certs.x509;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.property.Property;
import java.math.BigInteger;
import java.nio.charset.StandardCharsets;
import java.security.KeyFactory;
import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.SignatureException;
import java.security.interfaces.ECKey;
import java.security.spec.ECGenParameterSpec;
import java.security.spec.ECPoint;
import java.security.spec.ECPublicKeySpec;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;

class P256SignatureProviderTest {
    private final KeyPair keys = PrivateKeys.generateEcdsa();

    private static byte[] sign(KeyPair keys, byte[] text) throws Exception {
        Signature signer = Signature.getInstance(P256SignatureProvider.ALGORITHM);
        signer.initSign(keys.getPrivate());
        signer.update(text);
        return signer.sign();
    }

    private static boolean check(KeyPair keys, byte[] text, byte[] signature) throws Exception {
        String provider = P256SignatureProvider.providerFor(P256SignatureProvider.ALGORITHM, keys.getPublic());
        Signature verifier = Signature.getInstance(P256SignatureProvider.ALGORITHM, provider);
        verifier.initVerify(keys.getPublic());
        verifier.update(text);
        return verifier.verify(signature);
    }

    @Property(tries = 30)
    void verifiesJdkSignatures(byte[] text) throws Exception {
        byte[] signature = sign(keys, text);
        assertThat(check(keys, text, signature)).isTrue();
        byte[] other = Arrays.copyOf(text, text.length + 1);
        assertThat(check(keys, other, signature)).isFalse();
        assertThat(check(PrivateKeys.generateEcdsa(), text, signature)).isFalse();
    }

    @Property(tries = 30)
    void createsSignaturesThatJdkVerifies(byte[] text) throws Exception {
        String provider = P256SignatureProvider.providerFor(P256SignatureProvider.ALGORITHM, keys.getPrivate());
        Signature signer = Signature.getInstance(P256SignatureProvider.ALGORITHM, provider);
        signer.initSign(keys.getPrivate());
        signer.update(text);
        byte[] first = signer.sign();
        signer.update(text);
        byte[] second = signer.sign();
        // Each signature needs a fresh nonce: reusing one would reveal the key.
        assertThat(Arrays.copyOf(second, 36)).isNotEqualTo(Arrays.copyOf(first, 36));
        for (byte[] signature : new byte[][] {first, second}) {
            Signature verifier = Signature.getInstance(P256SignatureProvider.ALGORITHM, "SunEC");
            verifier.initVerify(keys.getPublic());
            verifier.update(text);
            assertThat(verifier.verify(signature)).isTrue();
        }
    }

    /** RFC 6979, section A.2.5, with SHA-256. */
    @Test
    void verifiesPublishedVectors() throws Exception {
        ECPoint point = new ECPoint(
                new BigInteger("60FED4BA255A9D31C961EB74C6356D68C049B8923B61FA6CE669622E60F29FB6", 16),
                new BigInteger("7903FE1008B8BC99A41AE9E95628BC64F2F1B20C2D7E9F5177A3C294D4462299", 16));
        KeyPair published = new KeyPair(
                KeyFactory.getInstance("EC")
                        .generatePublic(new ECPublicKeySpec(point, ((ECKey) keys.getPublic()).getParams())),
                null);
        byte[] sample = HexFormat.of()
                .parseHex("3046022100EFD48B2AACB6A8FD1140DD9CD45E81D69D2C877B56AAF991C34D0EA84EAF3716"
                        + "022100F7CB1C942D657C41D436C7A1B6E29F65F3E900DBB9AFF4064DC4AB2F843ACDA8");
        byte[] test = HexFormat.of()
                .parseHex("3045022100F1ABB023518351CD71D881567B1EA663ED3EFCF6C5132B354F28D3B0B7D38367"
                        + "0220019F4113742A2B14BD25926B49C649155F267E60D3814B4C0CC84250E46F0083");
        assertThat(check(published, "sample".getBytes(StandardCharsets.US_ASCII), sample))
                .isTrue();
        assertThat(check(published, "test".getBytes(StandardCharsets.US_ASCII), test))
                .isTrue();
        assertThat(check(published, "test".getBytes(StandardCharsets.US_ASCII), sample))
                .isFalse();
    }

    @Test
    void rejectsMalformedSignature() throws Exception {
        byte[] signature = sign(keys, new byte[] {1});
        assertThatThrownBy(() -> check(keys, new byte[] {1}, new byte[] {1, 2, 3}))
                .isInstanceOf(SignatureException.class);
        // r = s = 0, which a flawed implementation accepts.
        assertThat(check(keys, new byte[] {1}, new byte[] {0x30, 6, 2, 1, 0, 2, 1, 0}))
                .isFalse();
        byte[] longer = Arrays.copyOf(signature, signature.length + 1);
        assertThatThrownBy(() -> check(keys, new byte[] {1}, longer)).isInstanceOf(SignatureException.class);
    }

    @Test
    void leavesOtherKeysToTheJdk() throws Exception {
        KeyPairGenerator generator = KeyPairGenerator.getInstance("EC");
        generator.initialize(new ECGenParameterSpec("secp384r1"));
        assertThat(P256SignatureProvider.providerFor(
                        P256SignatureProvider.ALGORITHM,
                        generator.generateKeyPair().getPublic()))
                .isNull();
        assertThat(P256SignatureProvider.providerFor(
                        "SHA256withRSA", PrivateKeys.generateRsa(2048).getPublic()))
                .isNull();
        assertThat(P256SignatureProvider.providerFor("SHA384withECDSA", keys.getPublic()))
                .isNull();
    }

    @Test
    void isUsedOnlyWhenRequestedByName() throws Exception {
        assertThat(P256SignatureProvider.providerFor(P256SignatureProvider.ALGORITHM, keys.getPublic()))
                .isEqualTo(P256SignatureProvider.NAME);
        Signature usual = Signature.getInstance(P256SignatureProvider.ALGORITHM);
        usual.initVerify(keys.getPublic());
        assertThat(usual.getProvider().getName()).isNotEqualTo(P256SignatureProvider.NAME);
    }
}
