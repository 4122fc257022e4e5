package io.skep.image;

import io.skep.image.ImageStore.NameRecord;
import io.skep.image.ImageStore.ResolvedImage;
import io.skep.image.ImageStore.Variant;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.time.Instant;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.regex.Pattern;

/**
 * Finds out which images need a copy on a second node or in a backup, and stores such copies. A copy is named only by
 * its digest, because a tag on a manager would decide what the next deployment runs. Thread-safe.
 */
public final class SpareImages {
    /** What is known about an image's registry. */
    public enum Source {
        PULLABLE,
        MISSING,
        UNREACHABLE
    }

    /**
     * What a reference stands for on this node.
     *
     * @param namedAt when it got that name, here or on the node that it was copied from
     * @param sizeBytes of its compressed layers
     */
    public record Stored(String digest, String platform, long sizeBytes, Instant namedAt, boolean fromWorker) {}

    private static final Pattern LOOPBACK = Pattern.compile("(localhost|127\\.[0-9.]+|\\[::1])(:[0-9]+)?");

    private final ImageStore store;
    private final ImageUsers users;
    private final DistributionClient registries;
    private final ImagePull pull;
    private final ImageArchives archives;

    SpareImages(
            ImageStore store, ImageUsers users, DistributionClient registries, ImagePull pull, ImageArchives archives) {
        this.archives = archives;
        this.store = store;
        this.users = users;
        this.registries = registries;
        this.pull = pull;
    }

    /** Returns a value that changes whenever a name does. It costs one request to containerd. */
    public Object revision() {
        return store.names();
    }

    public Optional<Stored> find(String reference) {
        return store.named(reference).map(image -> {
            Variant variant = image.variant();
            ImageOrigins.Naming naming =
                    ImageOrigins.naming(store, image.names().getFirst());
            return new Stored(
                    target(reference, image).digest(),
                    variant.config().platform().toString(),
                    variant.document().layers().stream()
                            .mapToLong(ContentDescriptor::size)
                            .sum(),
                    naming.at(),
                    naming.fromWorker());
        });
    }

    /**
     * Asks the registry of a stored image, unless the image has never been there. One on a loopback address does not
     * count, because it runs on a node.
     */
    public Source check(String reference, String registryAuth) throws InterruptedException {
        Reference name = ImageNames.parseOrLatest(reference);
        if (LOOPBACK.matcher(name.domain()).matches()
                || store.search(reference)
                        .filter(image -> wasInRegistry(image, name))
                        .isEmpty()) {
            return Source.MISSING;
        }
        try {
            return registries
                            .forPull(name, RegistryCredentials.parse(registryAuth))
                            .head(name.version())
                            .isPresent()
                    ? Source.PULLABLE
                    : Source.MISSING;
        } catch (IOException _) {
            return Source.UNREACHABLE;
        }
    }

    /** Like {@link #check}, for a backup. A mirror on this host is lost with it, so what it confirms does not count. */
    public boolean outlastsHost(String reference, String registryAuth) throws InterruptedException {
        boolean throughLocalMirror =
                ImageNames.parseOrLatest(reference).domain().equals("docker.io")
                        && registries.settings().mirrors().stream()
                                .anyMatch(mirror -> LOOPBACK.matcher(mirror.replaceAll("^\\w+://|/.*", ""))
                                        .matches());
        return !throughLocalMirror && check(reference, registryAuth) == Source.PULLABLE;
    }

    private boolean wasInRegistry(ResolvedImage image, Reference name) {
        return store.name(name.canonical())
                        .filter(named -> ImageOrigins.naming(store, named).copied())
                        .isEmpty()
                && image.digests().stream().anyMatch(digest -> digest.startsWith(name.familiarRepository() + "@"));
    }

    /** Returns the name of the copy of one version of an image. */
    public static String nameOf(String reference, String digest) {
        return ImageNames.parseOrLatest(reference).withDigest(digest).canonical();
    }

    /** Fetches one version of an image from other nodes, and unpacks it. */
    public void copy(String reference, String digest, String platform, String registryAuth)
            throws IOException, InterruptedException {
        pull.copy(
                ImageNames.parse(nameOf(reference, digest)),
                reference,
                platform,
                RegistryCredentials.parse(registryAuth));
    }

    /** Removes the name of a copy unless a container or one of the references needs it; returns whether it is gone. */
    public boolean release(String name, Collection<String> needed) {
        NameRecord record = store.name(name).orElse(null);
        if (record == null) {
            return true;
        } else if (needed.stream()
                        .anyMatch(
                                reference -> reference.endsWith(record.target().digest()))
                || !Variant.usersOf(store.variants(record.target()), users.users())
                        .isEmpty()) {
            return false;
        }
        store.removeNames(List.of(record), false);
        return true;
    }

    private static ContentDescriptor target(String reference, ResolvedImage image) {
        ContentDescriptor manifest = image.variant().manifest();
        return reference.endsWith(manifest.digest()) ? manifest : image.target();
    }

    /** Writes an archive for {@code docker load}, without names, of the version that {@link #find} has returned. */
    public void export(String reference, String digest, OutputStream out) throws IOException {
        ContentDescriptor target = store.named(reference)
                .map(image -> target(reference, image))
                .filter(found -> found.digest().equals(digest))
                .orElseThrow(() -> new IOException("image " + reference + " has changed meanwhile"));
        archives.export(target, List.of(), true, out);
    }

    /** Returns the digest for {@link #exportVersion} of the image with an ID. */
    public String versionOf(String id) throws IOException {
        return require(id).target().digest();
    }

    /** Removes an image of {@link #restoreVersion}, unless it has got a tag or a container. */
    public void releaseVersion(String digest) {
        var _ = release(ImageStore.DANGLING + digest, List.of());
    }

    /** Like {@link #export}, for an image that may have lost its tag. */
    public void exportVersion(String digest, OutputStream out) throws IOException {
        archives.export(require(digest).target(), List.of(), true, out);
    }

    private ResolvedImage require(String id) throws IOException {
        return store.search(id).orElseThrow(() -> new IOException("image " + id + " has been removed"));
    }

    /** Loads such an archive as a dangling image. */
    public void restoreVersion(InputStream in, String digest) throws IOException, InterruptedException {
        archives.loadOnly(in, digest, List.of(ImageStore.DANGLING + digest));
    }

    /** Loads such an archive, and gives the image those of the names that are free. */
    public void restore(InputStream in, String digest, List<String> names) throws IOException, InterruptedException {
        archives.loadOnly(
                in,
                digest,
                names.stream()
                        .filter(name -> store.named(name).isEmpty())
                        .map(name -> ImageNames.parseOrLatest(name).canonical())
                        .toList());
    }
}
