package io.skep.store.view;

/** Builds and splits image names in the cluster registry: {@code shop/web:1}, {@code shop/web@sha256:…}. */
public final class RegistryNames {
    private RegistryNames() {}

    /** Returns the name of an image for a reference, which is a tag or a digest. */
    public static String of(String repository, String reference) {
        return repository + (reference.indexOf(':') < 0 ? ":" : "@") + reference;
    }

    public static String repository(String name) {
        return name.substring(0, Math.max(0, isDigest(name) ? name.indexOf('@') : name.lastIndexOf(':')));
    }

    /** Returns the tag, or the digest. */
    public static String reference(String name) {
        return name.substring(repository(name).length() + 1);
    }

    public static boolean isDigest(String name) {
        return name.indexOf('@') >= 0;
    }
}
