package io.skep.control.access;

import io.skep.store.ClusterState;
import io.skep.wire.AccessRule.Role;
import io.skep.wire.Cluster;
import io.skep.wire.Registry;
import java.util.List;
import java.util.Locale;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * Restricts which images in the cluster registry an operator may use. Nodes pull as root, so anyone who can name an
 * image in a service can read its files.
 */
public final class ImagePolicy {
    /** Engines look up an untagged hexadecimal name as the prefix of an image id. */
    private static final Pattern IMAGE_ID = Pattern.compile("(sha256:)?[0-9a-f]+");

    private final Registry registry;
    private final CallerPermissions rights;

    /** The components of an image reference; absent ones are empty. */
    private record Name(String address, String repository, String tag, String digest) {
        static Name of(String image) {
            int at = image.indexOf('@');
            String tagged = at < 0 ? image : image.substring(0, at);
            String digest = at < 0 ? "" : image.substring(at + 1);
            int colon = tagged.lastIndexOf(':');
            boolean hasTag = colon > tagged.lastIndexOf('/');
            String name = hasTag ? tagged.substring(0, colon) : tagged;
            String tag = hasTag ? tagged.substring(colon + 1) : digest.isEmpty() ? "latest" : "";
            int slash = name.indexOf('/');
            return slash > 0 && isAddress(name.substring(0, slash))
                    ? new Name(name.substring(0, slash), name.substring(slash + 1), tag, digest)
                    : new Name("", name, tag, digest);
        }

        private static boolean isAddress(String part) {
            return part.contains(".")
                    || part.contains(":")
                    || part.equals("localhost")
                    || !part.equals(part.toLowerCase(Locale.ROOT));
        }

        /** The CLI drops the digest when it may not resolve the tag again. */
        boolean isSameAs(Name current) {
            return address.equals(current.address)
                    && repository.equals(current.repository)
                    && (digest.isEmpty() ? tag.equals(current.tag) : digest.equals(current.digest));
        }
    }

    public ImagePolicy(ClusterState state, CallerPermissions rights) {
        Cluster cluster = state.cluster();
        this.registry = cluster == null ? Registry.getDefaultInstance() : cluster.getRegistry();
        this.rights = rights;
    }

    /**
     * Returns why a service may not run an image, or null.
     *
     * @param current the images that the service runs or would roll back to, which it may keep
     */
    @Nullable
    String denial(String image, List<String> current) {
        if (!IMAGE_ID.matcher(image).matches()) {
            Name name = Name.of(image);
            return current.stream().map(Name::of).anyMatch(name::isSameAs) ? null : denial(image);
        }
        // An image ID does not identify the owner, so it requires a role for all repositories.
        return current.contains(image) || mayRead("") || rights.allowsMatching("image", image)
                ? null
                : "image ID " + image + " may belong to another stack (use a name with a tag)"
                        + Grants.hint("image", image);
    }

    /** Returns why the image of that name may not be read, or null. */
    public @Nullable String denial(String image) {
        Name name = Name.of(image);
        String repository = name.repository();
        return !RegistryAddresses.isClusterRegistry(registry, name.address())
                        || mayRead(repository)
                        || isPullThrough(repository)
                        || rights.allowsMatching("image", repository)
                ? null
                : "repository " + repository + " in the cluster registry does not belong to one of your stacks"
                        + Grants.hint("image", repository);
    }

    private boolean mayRead(String repository) {
        return rights.roleForRepository(repository).getNumber() >= Role.OPERATOR_VALUE;
    }

    /** The pull-through cache holds public images only. */
    private boolean isPullThrough(String repository) {
        return registry.getPullThroughList().stream()
                .anyMatch(upstream -> repository.startsWith(upstream.replace(':', '_') + "/"));
    }
}
