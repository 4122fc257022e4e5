package io.skep.common.image;

import io.skep.common.label.SkepLabel;

/** Compares the image of a Compose file with the one that automatic updates have installed since. */
public final class UpdatedImages {

    private UpdatedImages() {}

    /** Returns whether a value of {@link SkepLabel#UPDATE} lets the cluster change the image. */
    public static boolean isAutomatic(String policy) {
        return policy.strip().matches("(?i)digest|patch|minor");
    }

    /**
     * Returns whether a deployment keeps the running image: the file names the same image as before, or catches up with
     * the updates.
     *
     * @param policy the value of {@link SkepLabel#UPDATE} in the file, or empty
     */
    public static boolean keeps(String policy, String declaredBefore, String declared, String running) {
        if (policy.isBlank()) {
            return false;
        }
        boolean unchanged = declared.equals(declaredBefore);
        return isNewerVersion(running, declared)
                ? unchanged || isNewerVersion(declared, declaredBefore)
                : unchanged && isAutomatic(policy) && isSameTag(running, declared);
    }

    /** Returns whether an image is a later release of another's major version. */
    public static boolean isNewerVersion(String image, String other) {
        return repository(image).equals(repository(other))
                && VersionTag.parse(tag(image))
                        .flatMap(version -> VersionTag.parse(tag(other)).filter(version::follows))
                        .isPresent();
    }

    /** Returns whether an image is an earlier release than another, also across major versions and variants. */
    public static boolean isOlderVersion(String image, String other) {
        VersionTag version = VersionTag.parse(tag(image)).orElse(null);
        VersionTag later = VersionTag.parse(tag(other)).orElse(null);
        if (version == null || later == null || !repository(image).equals(repository(other))) {
            return false;
        }
        // The tag 16 follows the latest 16.x.
        int precision = Math.min(version.numbers().size(), later.numbers().size());
        return later.follows(version) || VersionTag.compare(version.leading(precision), later.leading(precision)) < 0;
    }

    public static String withoutDigest(String image) {
        return image.split("@", 2)[0];
    }

    public static boolean isSameTag(String image, String other) {
        return repository(image).equals(repository(other)) && tag(image).equals(tag(other));
    }

    /** Returns the repository without Docker Hub's defaults. */
    public static String repository(String image) {
        String path = ReferenceGrammar.split(image).path();
        String registry = registry(image);
        return registry.equals("docker.io") ? path.replaceFirst("^library/(?=[^/]+$)", "") : registry + "/" + path;
    }

    public static String registry(String image) {
        return ReferenceGrammar.split(image)
                .domain()
                .filter(domain -> !domain.equals("index.docker.io"))
                .orElse("docker.io");
    }

    /** Returns the tag, or an empty string if the image has only a digest. */
    public static String tag(String image) {
        return ReferenceGrammar.split(image).tag().orElse(image.contains("@") ? "" : "latest");
    }

    /** Returns the digest, or an empty string. */
    public static String digest(String image) {
        return ReferenceGrammar.split(image).digest().orElse("");
    }

    /** Abbreviates the digest, for messages. */
    public static String shortName(String image) {
        return image.replaceFirst("@sha256:([0-9a-f]{12})[0-9a-f]+$", "@$1");
    }
}
