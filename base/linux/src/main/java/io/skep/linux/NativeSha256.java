package io.skep.linux;

import java.lang.foreign.MemorySegment;
import java.lang.foreign.ValueLayout;
import java.security.MessageDigest;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * SHA-256 from the host's libcrypto, for large inputs. The JVM uses the CPU's SHA instructions only with the C2
 * compiler, which the daemon disables; without them the JDK is about ten times slower.
 */
public final class NativeSha256 extends MessageDigest {
    /** Larger than SHA256_CTX, which contains no pointers and so can be copied. */
    private static final int STATE_BYTES = 128;

    private static final int DIGEST_BYTES = 32;
    private static final Optional<Functions> LIBRARY = HostLibrary.libcrypto(library -> new Functions(
            library.findOrThrow("SHA256_Init"),
            library.findOrThrow("SHA256_Update"),
            library.findOrThrow("SHA256_Final")));

    private record Functions(MemorySegment begin, MemorySegment update, MemorySegment end) {}

    private final Functions functions;
    private byte @Nullable [] state;

    private NativeSha256(Functions functions) {
        super("SHA-256");
        this.functions = functions;
    }

    /** Returns a digest, or empty if libcrypto is not installed. It performs best with large updates. */
    public static Optional<MessageDigest> find() {
        return LIBRARY.map(NativeSha256::new);
    }

    private MemorySegment state(NativeCall call) {
        MemorySegment memory = call.allocate(STATE_BYTES);
        if (state == null) {
            var _ = call.call(functions.begin(), memory.address());
        } else {
            MemorySegment.copy(state, 0, memory, ValueLayout.JAVA_BYTE, 0, STATE_BYTES);
        }
        return memory;
    }

    @Override
    protected void engineUpdate(byte value) {
        engineUpdate(new byte[] {value}, 0, 1);
    }

    @Override
    protected void engineUpdate(byte[] bytes, int offset, int length) {
        try (NativeCall call = new NativeCall()) {
            MemorySegment now = state(call);
            MemorySegment piece = call.buffer(length);
            MemorySegment.copy(bytes, offset, piece, ValueLayout.JAVA_BYTE, 0, length);
            var _ = call.call(functions.update(), now.address(), piece.address(), length);
            state = now.toArray(ValueLayout.JAVA_BYTE);
        }
    }

    @Override
    protected byte[] engineDigest() {
        try (NativeCall call = new NativeCall()) {
            MemorySegment digest = call.allocate(DIGEST_BYTES);
            var _ = call.call(functions.end(), digest.address(), state(call).address());
            state = null;
            return digest.toArray(ValueLayout.JAVA_BYTE);
        }
    }

    @Override
    protected void engineReset() {
        state = null;
    }
}
