package io.skep.certs.swarm;

import com.google.protobuf.ByteString;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.security.SecureRandom;
import java.util.Optional;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.KDF;
import javax.crypto.SecretKey;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.HKDFParameterSpec;

/**
 * Authenticated encryption with an unlock key.
 *
 * <p>A separate key is derived for each purpose with HKDF-SHA256, using the purpose as info. Data is encrypted with
 * AES-256-GCM, a random 12-byte nonce and a 16-byte tag. The unlock key is 32 random bytes, so no password hashing is
 * needed. Key files are written a few times a year, far below the limit of 2<sup>32</sup> messages per key with random
 * nonces.
 */
final class KeyEncryption {
    static final int NONCE_SIZE = 12;
    static final int TAG_SIZE = 16;

    private KeyEncryption() {}

    /**
     * Encrypts and authenticates.
     *
     * @param context additional authenticated data; decryption requires the same value
     * @return ciphertext and tag
     */
    static ByteString encrypt(UnlockKey key, String purpose, byte[] nonce, byte[] plain, byte[] context) {
        try {
            Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
            cipher.init(Cipher.ENCRYPT_MODE, derive(key, purpose), new GCMParameterSpec(TAG_SIZE * 8, nonce));
            cipher.updateAAD(context);
            return ByteString.copyFrom(cipher.doFinal(plain));
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("failed to encrypt with AES-256-GCM", e);
        }
    }

    /** Returns the plaintext, or empty if the key is wrong or the data was modified. */
    static Optional<byte[]> decrypt(UnlockKey key, String purpose, byte[] nonce, byte[] sealed, byte[] context) {
        if (sealed.length < TAG_SIZE || nonce.length != NONCE_SIZE) {
            return Optional.empty();
        }
        try {
            Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
            cipher.init(Cipher.DECRYPT_MODE, derive(key, purpose), new GCMParameterSpec(TAG_SIZE * 8, nonce));
            cipher.updateAAD(context);
            return Optional.of(cipher.doFinal(sealed));
        } catch (AEADBadTagException e) {
            return Optional.empty();
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("failed to decrypt with AES-256-GCM", e);
        }
    }

    static byte[] nonce(SecureRandom random) {
        byte[] nonce = new byte[NONCE_SIZE];
        random.nextBytes(nonce);
        return nonce;
    }

    private static SecretKey derive(UnlockKey key, String purpose) throws GeneralSecurityException {
        return KDF.getInstance("HKDF-SHA256")
                .deriveKey(
                        "AES",
                        HKDFParameterSpec.ofExtract()
                                .addIKM(key.bytes().toByteArray())
                                .thenExpand(("skep " + purpose).getBytes(StandardCharsets.UTF_8), 32));
    }
}
