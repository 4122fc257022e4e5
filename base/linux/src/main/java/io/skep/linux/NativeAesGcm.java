package io.skep.linux;

import static io.skep.linux.AesGcm.TAG_BYTES;
import static java.lang.foreign.ValueLayout.JAVA_BYTE;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.SymbolLookup;
import java.util.Map;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** AES-GCM through OpenSSL's EVP functions, for {@link AesGcm}. Thread-safe. */
final class NativeAesGcm {
    static final Optional<NativeAesGcm> LIBRARY = Libcrypto.load(NativeAesGcm::new);

    private static final int CHUNK_BYTES = 64 << 10;
    private static final int GET_TAG = 0x10;
    private static final int SET_TAG = 0x11;

    private final Map<Integer, MemorySegment> ciphersByKeyBytes;
    private final MemorySegment newContext;
    private final MemorySegment freeContext;
    private final MemorySegment control;
    private final MemorySegment init;
    private final MemorySegment update;
    private final MemorySegment finish;

    private NativeAesGcm(SymbolLookup library) {
        ciphersByKeyBytes = Map.of(
                16, library.findOrThrow("EVP_aes_128_gcm"),
                24, library.findOrThrow("EVP_aes_192_gcm"),
                32, library.findOrThrow("EVP_aes_256_gcm"));
        newContext = library.findOrThrow("EVP_CIPHER_CTX_new");
        freeContext = library.findOrThrow("EVP_CIPHER_CTX_free");
        control = library.findOrThrow("EVP_CIPHER_CTX_ctrl");
        init = library.findOrThrow("EVP_CipherInit_ex");
        update = library.findOrThrow("EVP_CipherUpdate");
        finish = library.findOrThrow("EVP_CipherFinal_ex");
    }

    void encrypt(byte[] key, byte[] nonce, byte[] associated, byte[] plain, byte[] out, int outOffset) {
        try (CipherContext context = new CipherContext()) {
            context.start(true, key, nonce, associated);
            context.transform(plain, 0, plain.length, out, outOffset);
            require(context.finish());
            MemorySegment tag = context.call.allocate(TAG_BYTES);
            require(context.call.call(control, context.address, GET_TAG, TAG_BYTES, tag.address()));
            MemorySegment.copy(tag, JAVA_BYTE, 0, out, outOffset + plain.length, TAG_BYTES);
        }
    }

    byte @Nullable [] decrypt(byte[] key, byte[] nonce, byte[] associated, byte[] in, int offset, int length) {
        try (CipherContext context = new CipherContext()) {
            byte[] plain = new byte[length - TAG_BYTES];
            context.start(false, key, nonce, associated);
            context.transform(in, offset, plain.length, plain, 0);
            MemorySegment tag = context.call.allocate(TAG_BYTES);
            MemorySegment.copy(in, offset + plain.length, tag, JAVA_BYTE, 0, TAG_BYTES);
            require(context.call.call(control, context.address, SET_TAG, TAG_BYTES, tag.address()));
            return context.finish() == 1 ? plain : null;
        }
    }

    private static void require(int result) {
        if (result != 1) {
            throw new IllegalStateException("libcrypto failed to run AES-GCM; check the host's openssl.cnf");
        }
    }

    /** The state of one message. */
    private final class CipherContext implements AutoCloseable {
        private final NativeCall call = new NativeCall();
        private final long address = call.callLong(newContext);

        /** Receives the number of bytes written, which GCM always makes that of the bytes read. */
        private final long written = call.allocate(Integer.BYTES).address();

        void start(boolean encrypt, byte[] key, byte[] nonce, byte[] associated) {
            MemorySegment cipher = ciphersByKeyBytes.get(key.length);
            if (cipher == null || address == 0) {
                throw new IllegalStateException("failed to start AES-GCM with a key of " + key.length + " bytes");
            }
            require(call.call(
                    init, address, call.callLong(cipher), 0, call.pointer(key), call.pointer(nonce), encrypt ? 1 : 0));
            if (associated.length > 0) {
                require(call.call(update, address, 0, written, call.pointer(associated), associated.length));
            }
        }

        void transform(byte[] in, int offset, int length, byte[] out, int outOffset) {
            MemorySegment chunk = call.allocate(Math.min(length, CHUNK_BYTES));
            for (int done = 0; done < length; done += CHUNK_BYTES) {
                int count = Math.min(length - done, CHUNK_BYTES);
                MemorySegment.copy(in, offset + done, chunk, JAVA_BYTE, 0, count);
                require(call.call(update, address, chunk.address(), written, chunk.address(), count));
                MemorySegment.copy(chunk, JAVA_BYTE, 0, out, outOffset + done, count);
            }
        }

        int finish() {
            return call.call(finish, address, call.allocate(TAG_BYTES).address(), written);
        }

        @Override
        public void close() {
            var _ = call.call(freeContext, address);
            call.close();
        }
    }
}
