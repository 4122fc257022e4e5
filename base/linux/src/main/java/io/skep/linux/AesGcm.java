package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.security.GeneralSecurityException;
import java.util.Optional;
import javax.crypto.AEADBadTagException;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.jspecify.annotations.Nullable;

/**
 * AES-GCM with a 12-byte nonce and a 16-byte tag. Large messages go to the host's libcrypto if it has one: the JVM uses
 * the CPU's AES instructions only with the C2 compiler, which the daemon disables. Not thread-safe.
 */
public final class AesGcm {
    public static final int NONCE_BYTES = 12;
    public static final int TAG_BYTES = 16;

    /** A small cluster sends and logs nothing this large, and so never loads the library. */
    static final int NATIVE_BYTES_MIN = 4096;

    private final Cipher cipher;

    public AesGcm() {
        try {
            cipher = Cipher.getInstance("AES/GCM/NoPadding", "SunJCE");
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this Java runtime does not support AES-GCM", e);
        }
    }

    private static Optional<NativeAead> nativeFor(int length, byte[] nonce) {
        if (nonce.length != NONCE_BYTES) {
            throw new IllegalArgumentException("invalid nonce of " + nonce.length + " bytes");
        }
        return length < NATIVE_BYTES_MIN ? Optional.empty() : NativeAead.AES_GCM;
    }

    /** Writes the ciphertext and then the tag into an array. */
    public void encrypt(SecretKeySpec key, byte[] nonce, byte[] associated, byte[] plain, byte[] out, int outOffset) {
        Optional<NativeAead> library = nativeFor(plain.length, nonce);
        if (library.isPresent()) {
            MemorySegment sealed = MemorySegment.ofArray(out).asSlice(outOffset);
            library.get().encrypt(key.getEncoded(), nonce, associated, MemorySegment.ofArray(plain), sealed);
            return;
        }
        try {
            start(Cipher.ENCRYPT_MODE, key, nonce, associated);
            cipher.doFinal(plain, 0, plain.length, out, outOffset);
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("failed to encrypt with AES-GCM", e);
        }
    }

    /** Returns the plaintext of a ciphertext that ends with its tag, or null if it is not authentic. */
    public byte @Nullable [] decrypt(
            SecretKeySpec key, byte[] nonce, byte[] associated, byte[] in, int offset, int length) {
        Optional<NativeAead> library = nativeFor(length, nonce);
        if (library.isPresent()) {
            byte[] plain = new byte[length - TAG_BYTES];
            MemorySegment sealed = MemorySegment.ofArray(in).asSlice(offset, length);
            boolean authentic =
                    library.get().decrypt(key.getEncoded(), nonce, associated, sealed, MemorySegment.ofArray(plain));
            return authentic ? plain : null;
        }
        try {
            start(Cipher.DECRYPT_MODE, key, nonce, associated);
            return cipher.doFinal(in, offset, length);
        } catch (AEADBadTagException e) {
            return null;
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("failed to decrypt with AES-GCM", e);
        }
    }

    private void start(int mode, SecretKeySpec key, byte[] nonce, byte[] associated) throws GeneralSecurityException {
        cipher.init(mode, key, new GCMParameterSpec(TAG_BYTES * Byte.SIZE, nonce));
        cipher.updateAAD(associated);
    }
}
