package io.skep.image;

import io.skep.image.distribution.Repository.RawManifest;
import io.skep.image.oci.Reference;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Caches the last {@value #COUNT_MAX} fetched manifests and indexes. They enter the content store only after all their
 * blobs, and this cache lets other nodes read them earlier.
 */
final class RecentManifests {
    private static final int COUNT_MAX = 32;

    /**
     * A cached manifest or index.
     *
     * @param fingerprint the fingerprint of the credentials required to read it; empty for none
     */
    record CachedManifest(RawManifest document, String fingerprint) {}

    private final Map<String, CachedManifest> documents = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, CachedManifest> eldest) {
            return size() > COUNT_MAX;
        }
    };

    private static String key(Reference name, String digest) {
        return name.repository() + "@" + digest;
    }

    synchronized void add(Reference name, RawManifest document, String fingerprint) {
        documents.put(key(name, document.descriptor().digest()), new CachedManifest(document, fingerprint));
    }

    synchronized Optional<CachedManifest> find(Reference name, String digest) {
        return Optional.ofNullable(documents.get(key(name, digest)));
    }
}
