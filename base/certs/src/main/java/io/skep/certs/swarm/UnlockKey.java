package io.skep.certs.swarm;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import java.util.Base64;
import java.util.random.RandomGenerator;

/**
 * The key that unlocks a manager of an autolocked swarm after a restart: 32 random bytes, displayed as
 * {@code SWMKEY-1-…}.
 *
 * @param bytes the raw key, as managers exchange it
 */
public record UnlockKey(ByteString bytes) {
    private static final String PREFIX = "SWMKEY-1-";
    private static final int SIZE = 32;

    public UnlockKey {
        if (bytes.size() != SIZE) {
            throw new IllegalArgumentException(
                    "invalid unlock key: expected " + SIZE + " bytes, found " + bytes.size());
        }
    }

    public static UnlockKey generate(RandomGenerator random) {
        byte[] bytes = new byte[SIZE];
        random.nextBytes(bytes);
        return new UnlockKey(ByteString.copyFrom(bytes));
    }

    public static UnlockKey parse(String text) throws CredentialException {
        if (!text.startsWith(PREFIX)) {
            throw new CredentialException("invalid unlock key: expected the prefix " + PREFIX);
        }
        byte[] bytes;
        try {
            bytes = Base64.getDecoder().decode(text.substring(PREFIX.length()));
        } catch (IllegalArgumentException e) {
            throw new CredentialException("invalid unlock key: the last part is not base64", e);
        }
        if (bytes.length != SIZE) {
            throw new CredentialException("invalid unlock key: truncated or too long");
        }
        return new UnlockKey(ByteString.copyFrom(bytes));
    }

    /** Returns the secret key as text. Never log it. */
    public String text() {
        return PREFIX + Base64.getEncoder().withoutPadding().encodeToString(bytes.toByteArray());
    }

    @Override
    public String toString() {
        return PREFIX + "(hidden)";
    }
}
