package io.skep.api.login;

import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.SequencedMap;
import java.util.function.LongSupplier;

/**
 * The WebAuthn challenges that this manager has issued; each works once. They are not replicated, so that anonymous
 * clients cause no Raft writes. Beyond {@value #OPEN_MAX}, the oldest is dropped. Thread-safe.
 */
final class LoginChallenges {
    static final Duration LIFETIME = Duration.ofMinutes(5);
    private static final int OPEN_MAX = 4096;

    private final LongSupplier nanoTime;
    private final SequencedMap<String, Long> issuedAtNanos = new LinkedHashMap<>();

    LoginChallenges(LongSupplier nanoTime) {
        this.nanoTime = nanoTime;
    }

    synchronized String issue() {
        String challenge = LoginTokens.next();
        issuedAtNanos.put(challenge, nanoTime.getAsLong());
        if (issuedAtNanos.size() > OPEN_MAX) {
            issuedAtNanos.pollFirstEntry();
        }
        return challenge;
    }

    synchronized boolean redeem(String challenge) {
        Long issued = issuedAtNanos.remove(challenge);
        return issued != null && nanoTime.getAsLong() - issued < LIFETIME.toNanos();
    }
}
