package io.skep.manager;

import io.skep.certs.Identifiers;
import io.skep.control.model.IdSource;
import java.security.SecureRandom;

/** Generates cryptographically secure IDs and random bytes. Thread-safe. */
public final class RandomIds implements IdSource {
    private final SecureRandom random = new SecureRandom();

    @Override
    public String nextId() {
        return Identifiers.next(random);
    }

    @Override
    public byte[] randomBytes(int count) {
        byte[] bytes = new byte[count];
        random.nextBytes(bytes);
        return bytes;
    }

    @Override
    public int nextInt(int bound) {
        return random.nextInt(bound);
    }
}
