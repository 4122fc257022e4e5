package io.skep.linux;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.nio.ByteBuffer;
import java.security.GeneralSecurityException;
import java.security.spec.AlgorithmParameterSpec;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.IvParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

final class NativeTlsCiphersTest {
    private static final String GCM = "AES/GCM/NoPadding";
    private static final String CHACHA = "ChaCha20-Poly1305";
    private static final int RECORD_BYTES = 16_385;
    private static final int HEADER_BYTES = 5;

    private final Random random = new Random(1);
    private final byte[] header = bytes(HEADER_BYTES);

    @BeforeAll
    static void install() {
        NativeTlsCiphers.install();
        NativeTlsCiphers.install();
    }

    private byte[] bytes(int length) {
        byte[] bytes = new byte[length];
        random.nextBytes(bytes);
        return bytes;
    }

    /** A key and a nonce. */
    private record Secret(String algorithm, SecretKeySpec key, AlgorithmParameterSpec nonce) {}

    private List<Secret> secrets() {
        return List.of(
                new Secret(GCM, new SecretKeySpec(bytes(16), "AES"), new GCMParameterSpec(128, bytes(12))),
                new Secret(GCM, new SecretKeySpec(bytes(32), "AES"), new GCMParameterSpec(128, bytes(12))),
                new Secret(CHACHA, new SecretKeySpec(bytes(32), "ChaCha20"), new IvParameterSpec(bytes(12))));
    }

    private Cipher start(Cipher cipher, int mode, Secret secret) throws GeneralSecurityException {
        cipher.init(mode, secret.key(), secret.nonce());
        cipher.updateAAD(header);
        return cipher;
    }

    private Cipher start(int mode, Secret secret) throws GeneralSecurityException {
        return start(Cipher.getInstance(secret.algorithm()), mode, secret);
    }

    private byte[] sealedByJdk(Secret secret, byte[] plain) throws GeneralSecurityException {
        return start(Cipher.getInstance(secret.algorithm(), "SunJCE"), Cipher.ENCRYPT_MODE, secret)
                .doFinal(plain);
    }

    /** Processes a record in place, behind its header, as TLS does. */
    private static byte[] inPlace(Cipher cipher, byte[] record, boolean direct) throws GeneralSecurityException {
        int capacity = HEADER_BYTES + record.length + AesGcm.TAG_BYTES;
        ByteBuffer out = direct ? ByteBuffer.allocateDirect(capacity) : ByteBuffer.allocate(capacity);
        out.put(HEADER_BYTES, record).position(HEADER_BYTES);
        ByteBuffer in = out.duplicate().limit(HEADER_BYTES + record.length);
        byte[] result = new byte[cipher.doFinal(in, out)];
        assertThat(in.remaining()).isZero();
        assertThat(out.position()).isEqualTo(HEADER_BYTES + result.length);
        out.get(HEADER_BYTES, result);
        return result;
    }

    @Test
    void agreesWithTheJdk() throws GeneralSecurityException {
        assertThat(List.of(NativeAead.AES_GCM, NativeAead.CHACHA20_POLY1305)).allMatch(Optional::isPresent);
        for (int length : new int[] {0, 100, 4080, 4096, RECORD_BYTES, 65_536, 70_000}) {
            for (Secret secret : secrets()) {
                byte[] plain = bytes(length);
                byte[] sealed = sealedByJdk(secret, plain);
                for (boolean direct : new boolean[] {false, true}) {
                    Cipher encrypting = start(Cipher.ENCRYPT_MODE, secret);
                    assertThat(encrypting.getProvider()).isInstanceOf(NativeTlsCiphers.class);
                    assertThat(inPlace(encrypting, plain, direct)).isEqualTo(sealed);
                    assertThat(inPlace(start(Cipher.DECRYPT_MODE, secret), sealed, direct))
                            .isEqualTo(plain);
                }
                assertThat(start(Cipher.DECRYPT_MODE, secret).doFinal(sealed)).isEqualTo(plain);
            }
        }
    }

    @Test
    void rejectsAnyChange() throws GeneralSecurityException {
        for (Secret secret : secrets()) {
            byte[] sealed = sealedByJdk(secret, bytes(RECORD_BYTES));
            for (int index : new int[] {0, RECORD_BYTES - 1, sealed.length - 1}) {
                byte[] changed = sealed.clone();
                changed[index] ^= 1;
                Cipher cipher = start(Cipher.DECRYPT_MODE, secret);
                ByteBuffer out = ByteBuffer.allocate(RECORD_BYTES);
                assertThatThrownBy(() -> cipher.doFinal(ByteBuffer.wrap(changed), out))
                        .isInstanceOf(AEADBadTagException.class);
                assertThat(out.array()).isEqualTo(new byte[RECORD_BYTES]);
            }
            Cipher otherHeader = start(Cipher.DECRYPT_MODE, secret);
            otherHeader.updateAAD(new byte[1]);
            assertThatThrownBy(() -> inPlace(otherHeader, sealed, false)).isInstanceOf(AEADBadTagException.class);
        }
    }

    @Test
    void neverEncryptsTwiceWithOneNonce() throws GeneralSecurityException {
        for (Secret secret : secrets()) {
            Cipher cipher = start(Cipher.ENCRYPT_MODE, secret);
            inPlace(cipher, bytes(RECORD_BYTES), false);
            assertThatThrownBy(() -> inPlace(cipher, bytes(RECORD_BYTES), false))
                    .isInstanceOf(IllegalStateException.class);
            assertThatThrownBy(() -> start(cipher, Cipher.ENCRYPT_MODE, secret))
                    .isInstanceOf(GeneralSecurityException.class);
        }
    }

    @Test
    void leavesOtherUsesToTheJdk() throws GeneralSecurityException {
        SecretKeySpec key = new SecretKeySpec(bytes(16), "AES");
        byte[] plain = bytes(RECORD_BYTES);
        for (GCMParameterSpec unusual :
                List.of(new GCMParameterSpec(96, bytes(12)), new GCMParameterSpec(128, bytes(16)))) {
            Secret secret = new Secret(GCM, key, unusual);
            assertThat(inPlace(start(Cipher.ENCRYPT_MODE, secret), plain, false))
                    .isEqualTo(sealedByJdk(secret, plain));
        }
        for (Secret secret : secrets()) {
            Cipher inParts = start(Cipher.ENCRYPT_MODE, secret);
            ByteBuffer out = ByteBuffer.allocate(RECORD_BYTES + AesGcm.TAG_BYTES);
            inParts.update(ByteBuffer.wrap(plain, 0, 100), out);
            inParts.doFinal(ByteBuffer.wrap(plain, 100, RECORD_BYTES - 100), out);
            assertThat(out.array()).isEqualTo(sealedByJdk(secret, plain));
        }
    }
}
