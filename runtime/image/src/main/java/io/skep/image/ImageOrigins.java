package io.skep.image;

import io.skep.engine.record.ImageIdentity;
import io.skep.image.ImageStore.NameRecord;
import io.skep.image.oci.Reference;
import java.time.Instant;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/** Records where an image came from, in labels of its content, which no tag or archive can set. */
final class ImageOrigins {
    private static final String REPOSITORY = "skep/origin.repository.";
    private static final String BUILD = "skep/origin.build";
    private static final String NAME = "skep/origin.name.";

    /** Clients choose a build's reference, and containerd limits the size of a label. */
    private static final int BUILD_REF_LENGTH_MAX = 256;

    /**
     * Where a name was first given to its image. A copy must not count as newer than a rebuild on that node.
     *
     * @param copied whether that was another node
     * @param fromWorker whether this node is a manager, and that one a worker
     */
    record Naming(Instant at, boolean copied, boolean fromWorker) {}

    private ImageOrigins() {}

    /** Records that a name came from another node. That holds until the name is set again. */
    static void recordCopy(ImageStore store, NameRecord name, Naming origin) {
        store.contents()
                .label(
                        name.target().digest(),
                        Map.of(NAME + name.name(), name.updated() + " " + origin.at() + " " + origin.fromWorker()));
    }

    static Naming naming(ImageStore store, NameRecord name) {
        String[] words = store.contents()
                .info(name.target().digest())
                .map(info -> info.getLabelsOrDefault(NAME + name.name(), ""))
                .orElse("")
                .split(" ", -1);
        return words[0].equals(name.updated().toString())
                ? new Naming(Instant.parse(words[1]), true, Boolean.parseBoolean(words[2]))
                : new Naming(name.updated(), false, false);
    }

    /** Records that the image was pulled from a repository, or pushed to it. */
    static void recordRepository(ImageStore store, String imageId, Reference name) {
        recordOnce(store, imageId, REPOSITORY + name.repository(), "true");
    }

    /** Records only the first build of an image, so that an unchanged rebuild writes nothing. */
    static void recordBuild(ImageStore store, String imageId, String ref, Instant time) {
        if (ref.length() <= BUILD_REF_LENGTH_MAX) {
            recordOnce(store, imageId, BUILD, time + " " + ref);
        }
    }

    private static void recordOnce(ImageStore store, String imageId, String key, String value) {
        if (store.contents()
                .info(imageId)
                .filter(info -> !info.containsLabels(key))
                .isPresent()) {
            store.contents().label(imageId, Map.of(key, value));
        }
    }

    static Optional<ImageIdentity> identity(ImageStore store, String imageId) {
        Map<String, String> labels = new TreeMap<>();
        store.contents().info(imageId).ifPresent(info -> labels.putAll(info.getLabelsMap()));
        ImageIdentity.Builder identity = ImageIdentity.newBuilder();
        labels.forEach((key, value) -> {
            if (key.startsWith(REPOSITORY)) {
                identity.addPullBuilder().setRepository(key.substring(REPOSITORY.length()));
            } else if (key.equals(BUILD)) {
                String[] timeAndRef = value.split(" ", 2);
                identity.addBuildBuilder().setCreatedAt(timeAndRef[0]).setRef(timeAndRef[1]);
            }
        });
        return Optional.of(identity.build()).filter(found -> !found.equals(ImageIdentity.getDefaultInstance()));
    }
}
