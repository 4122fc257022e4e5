package io.skep.image;

import io.skep.image.oci.Reference;
import io.skep.image.oci.Repository.Document;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/**
 * The last {@value #COUNT_MAX} manifests and indexes that came for images. They are stored when all their parts are
 * there, but other nodes can have them at once.
 */
final class RecentDocuments {
    private static final int COUNT_MAX = 32;

    /** @param fingerprint of the credentials that it needs; empty for none */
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
