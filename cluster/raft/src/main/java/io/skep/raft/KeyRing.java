package io.skep.raft;

import com.google.protobuf.ByteString;
import org.jspecify.annotations.Nullable;

/**
 * Provides the encryption keys of the Raft files. Called at any time by Raft threads. Keys may change: a new current
 * key is used from the next write on.
 */
public interface KeyRing {
    /** Length of a key, in bytes. */
    int KEY_BYTES = 32;

    /** Returns the key for new files. */
    DataKey current();

    /** Returns the key with this ID, or null if it is unknown or was discarded. */
    @Nullable
    DataKey find(String id);

    /**
     * A data encryption key.
     *
     * @param id a unique name of 1 to 64 UTF-8 bytes, stored unencrypted in each file and never reused
     * @param secret {@link #KEY_BYTES} bytes
     */
    record DataKey(String id, ByteString secret) {
        public DataKey {
            if (secret.size() != KEY_BYTES) {
                throw new IllegalArgumentException(
                        "invalid data key: expected " + KEY_BYTES + " bytes, got " + secret.size());
            }
        }

        @Override
        public String toString() {
            return "DataKey[" + id + "]";
        }
    }
}
