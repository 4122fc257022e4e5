package io.skep.image;

import io.skep.image.oci.Reference;
import io.skep.image.oci.Repository.Document;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * Caches the last {@value #COUNT_MAX} fetched manifests and indexes. They enter the content store only after all their
 * blobs, and this cache lets other nodes read them earlier.
 */
final class RecentDocuments {
    private static final int COUNT_MAX = 32;

    /**
     * A cached manifest or index.
     *
     * @param fingerprint the fingerprint of the credentials required to read it; empty for none
     */
    record Recent(Document document, String fingerprint) {}

    private final Map<String, Recent> documents = new LinkedHashMap<>() {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Recent> eldest) {
            return size() > COUNT_MAX;
        }
    };

    private static String key(Reference name, String digest) {
        return name.repository() + "@" + digest;
    }

    synchronized void add(Reference name, Document document, String fingerprint) {
        documents.put(key(name, document.descriptor().digest()), new Recent(document, fingerprint));
    }

    synchronized Optional<Recent> find(Reference name, String digest) {
        return Optional.ofNullable(documents.get(key(name, digest)));
    }
}
