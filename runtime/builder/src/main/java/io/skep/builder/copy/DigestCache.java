package io.skep.builder.copy;

import java.io.IOException;
import java.util.LinkedHashMap;

/** An LRU cache of content digests. The key must change whenever the content does. */
public final class DigestCache<K> {
    private final int countMax;
    private final LinkedHashMap<K, byte[]> digests = new LinkedHashMap<>(16, 0.75f, true);

    DigestCache(int countMax) {
        this.countMax = countMax;
    }

    /** Computes a digest by reading the files. */
    @FunctionalInterface
    public interface Loader {
        byte[] digest() throws IOException;
    }

    byte[] get(K version, Loader reading) throws IOException {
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
