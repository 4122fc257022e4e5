package io.skep.build;

import java.io.IOException;
import java.util.LinkedHashMap;

/** An LRU cache of content digests. The key must change whenever the content does. */
final class KnownDigests<K> {
    private final int countMax;
    private final LinkedHashMap<K, byte[]> digests = new LinkedHashMap<>(16, 0.75f, true);

    KnownDigests(int countMax) {
        this.countMax = countMax;
    }

    /** Computes a digest by reading the files. */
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
