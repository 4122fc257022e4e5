package io.skep.certs.x509;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.security.KeyPair;
import java.security.KeyPairGenerator;
import java.security.Signature;
import java.security.SignatureException;
import java.security.spec.ECGenParameterSpec;
import java.util.Arrays;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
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

    @Property(tries = 30, seed = "1")
    void verifiesJdkSignatures(@ForAll byte[] text) throws Exception {
        byte[] signature = sign(keys, text);
        assertThat(check(keys, text, signature)).isTrue();
        byte[] other = Arrays.copyOf(text, text.length + 1);
        assertThat(check(keys, other, signature)).isFalse();
        assertThat(check(PrivateKeys.generateEcdsa(), text, signature)).isFalse();
    }

    @Property(tries = 30, seed = "1")
    void createsSignaturesThatJdkVerifies(@ForAll byte[] text) throws Exception {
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
