package io.skep.build;

import java.io.IOException;
import java.util.LinkedHashMap;

/**
 * Digests of what was read before, by something that changes whenever they do; those used longest ago are forgotten.
 */
final class KnownDigests<K> {
    private final int countMax;
    private final LinkedHashMap<K, byte[]> digests = new LinkedHashMap<>(16, 0.75f, true);

    KnownDigests(int countMax) {
        this.countMax = countMax;
    }

    /** Reads files. */
    @FunctionalInterface
    interface Reading {
        byte[] digest() throws IOException;
    }

    byte[] of(K version, Reading reading) throws IOException {
        synchronized (digests) {
            byte[] known = digests.get(version);
            if (known != null) {
                return known;
            }
        }
        byte[] digest = reading.digest();
        synchronized (digests) {
            digests.put(version, digest);
            if (digests.size() > countMax) {
                digests.pollFirstEntry();
            }
        }
        return digest;
    }
}
