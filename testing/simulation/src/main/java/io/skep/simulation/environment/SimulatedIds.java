package io.skep.simulation.environment;

import io.skep.control.model.IdSource;
import java.math.BigInteger;
import java.util.Random;

/** The seeded source of IDs and randomness for a simulated manager. */
public final class SimulatedIds implements IdSource {
    private static final int LENGTH = 25;
    private static final int BITS = 128;

    private final Random random;

    public SimulatedIds(Random random) {
        this.random = random;
    }

    @Override
    public String nextId() {
        String digits = new BigInteger(BITS, random).toString(Character.MAX_RADIX);
        return ("0".repeat(LENGTH) + digits).substring(digits.length());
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
