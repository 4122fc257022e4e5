package io.skep.image;

import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.common.label.SkepLabel;
import io.skep.containerd.ContentStore;
import io.skep.containerd.Lease;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.RegistryCredentials;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ArtifactManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Stores this node's replica of the cluster registry. It shares the content store with the engine's images, so common
 * blobs are stored once.
 *
 * <p>A manifest and its blobs are held by a lease that lasts until the manifest is deleted. Uploaded blobs that no
 * manifest references yet are held by a lease that expires within a day. Labels record the repositories that each blob
 * was pushed to, so knowing a digest gives no access to another repository's content.
 */
public final class RegistryStore {
    /** The host name that denotes the cluster registry in blob requests between nodes. */
    public static final String HOST = "localhost";

    private static final String UPLOAD = "skep-registry-";
    private static final Duration UPLOAD_LEASE_ROTATION = Duration.ofHours(12);

    private final ImageStore store;
    private final ContentStore contents;
    private final DistributionClient registries;
    private final BlobDownloader transfers;
    private final InstantSource clock;

    /** When each manifest was stored, by repository@digest; null until loaded from containerd. */
    private @Nullable Map<String, Instant> kept;

    /** Manifests stored before this process started, which may have lost blobs in a power cut. */
    private final Set<String> unverified = new HashSet<>();

    private @Nullable Lease uploads;
    private Instant uploadsSince = Instant.EPOCH;

    private volatile Peers peers = digest -> {
        throw new IOException("this node is not a manager");
    };

    /** The other nodes that replicate the registry. */
    @FunctionalInterface
    public interface Peers {
        /** Opens a blob on another node. */
        InputStream open(BlobRequest part) throws IOException, InterruptedException;
    }

    /** A request for a blob of a repository, starting at an offset. */
    public record BlobRequest(String repository, String digest, long offset) {}

    /**
     * A stored manifest.
     *
     * @param totalBytes the size of the manifest and everything that it references
     */
    public record StoredManifest(ContentDescriptor content, ArtifactManifest document, long totalBytes) {}

    RegistryStore(ImageStore store, DistributionClient registries, InstantSource clock) {
        this.store = store;
        this.contents = store.contents();
        this.registries = registries;
        this.transfers = new BlobDownloader(contents, registries.settings());
        this.clock = clock;
    }

    public void setPeers(Peers others) {
        peers = others;
    }

    /** Whether an image reference points to the cluster registry. */
    static boolean isClusterRegistry(Reference image) {
        String domain = image.domain();
        String host = domain.indexOf(':') < 0 ? domain : domain.substring(0, domain.indexOf(':'));
        return host.equals(HOST) || host.equals("127.0.0.1");
    }

    /** Whether an image, as a task names it, is in a repository of the cluster's registry. */
    public static boolean isInRepository(String image, String repository) {
        try {
            Reference name = Reference.parse(image);
            return isClusterRegistry(name) && name.path().equals(repository);
        } catch (IllegalArgumentException _) {
            return false;
        }
    }

    private static String key(String repository, String digest) {
        return repository + "@" + digest;
    }

    private static String leaseId(String key) {
        return UPLOAD + Digests.of(key.getBytes(StandardCharsets.UTF_8)).substring("sha256:".length());
    }

    private synchronized Map<String, Instant> all() {
        Map<String, Instant> known = kept;
        if (known == null) {
            known = new HashMap<>();
            for (String key : Lease.findByLabel(store.containerd(), SkepLabel.REGISTRY_LEASE.key())
                    .values()) {
                known.put(key, Instant.EPOCH);
            }
            kept = known;
            unverified.addAll(known.keySet());
        }
        return known;
    }

    /** Returns when each manifest was stored, by repository@digest; the epoch if before this process started. */
    public synchronized Map<String, Instant> manifests() {
        return Map.copyOf(all());
    }

    /** Whether any manifest of a repository is stored. */
    synchronized boolean hasRepository(String repository) {
        return all().keySet().stream().anyMatch(key -> key.startsWith(repository + "@"));
    }

    /** A blob upload. Its ID is valid only within its repository. */
    public record Upload(String repository, String id) {
        private String reference() {
            return UPLOAD + id + "-" + repository;
        }
    }

    public Upload startUpload(String repository) throws IOException, InterruptedException {
        Upload upload = new Upload(repository, UUID.randomUUID().toString());
        var _ = append(upload, 0, InputStream.nullInputStream());
        return upload;
    }

    private synchronized Lease uploadLease() {
        Lease lease = uploads;
        Instant now = clock.instant();
        if (lease == null || now.isAfter(uploadsSince.plus(UPLOAD_LEASE_ROTATION))) {
            lease = store.lease("registry uploads " + now);
            uploads = lease;
            uploadsSince = now;
        }
        return lease;
    }

    /** Returns the bytes uploaded so far; empty if the upload is unknown, finished or aborted. */
    public Optional<Long> uploadedBytes(Upload upload) {
        return contents.findUpload(upload.reference());
    }

    /**
     * Appends a chunk, and aborts the upload on failure.
     *
     * @return the offset after the chunk
     */
    public long append(Upload upload, long offset, InputStream in) throws IOException, InterruptedException {
        try {
            return contents.append(upload.reference(), offset, in, uploadLease());
        } catch (IOException | RuntimeException e) {
            try {
                abortUpload(upload);
            } catch (RuntimeException left) {
                // The upload's lease expires within a day.
                e.addSuppressed(left);
            }
            throw e;
        }
    }

    public void abortUpload(Upload upload) {
        contents.abort(upload.reference());
    }

    /**
     * Commits an upload as a blob.
     *
     * @throws IOException if the digest does not match
     */
    public void commitUpload(Upload upload, String digest) throws IOException, InterruptedException {
        contents.commit(upload.reference(), digest, uploadLease());
        contents.label(digest, Map.of(SkepLabel.REGISTRY_BLOB.key() + upload.repository(), "1"));
    }

    /** Mounts a blob from another repository; returns false if that repository lacks it. */
    public boolean mount(String digest, String from, String repository) {
        if (size(from, digest).isEmpty()) {
            return false;
        }
        uploadLease().addContent(digest);
        if (!contents.has(digest)) {
            return false;
        }
        contents.label(digest, Map.of(SkepLabel.REGISTRY_BLOB.key() + repository, "1"));
        return true;
    }

    /** Returns the size of a blob, if it is stored locally and belongs to the repository. */
    public Optional<Long> size(String repository, String digest) {
        return contents.info(digest)
                .filter(info -> info.getLabelsMap().containsKey(SkepLabel.REGISTRY_BLOB.key() + repository))
                .map(info -> info.getSize());
    }

    /** Returns a manifest's media type, or an empty string if the digest is not a stored manifest. */
    String mediaType(String repository, String digest) {
        if (!manifests().containsKey(key(repository, digest))) {
            return "";
        }
        try {
            return ArtifactManifest.parse("", contents.read(digest, ImageDocument.BYTES_MAX))
                    .mediaType();
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
    }

    /** Writes a range of a locally stored blob. */
    public void copy(String digest, long offset, long length, OutputStream out) throws IOException {
        contents.copyRange(digest, offset, length, out);
    }

    /** Returns a manifest, from another node if it is not stored locally. */
    public byte[] manifest(String repository, String digest) throws IOException, InterruptedException {
        return manifest(repository, digest, peers);
    }

    private byte[] manifest(String repository, String digest, Peers source) throws IOException, InterruptedException {
        if (size(repository, digest).isPresent()) {
            return contents.read(digest, ImageDocument.BYTES_MAX);
        }
        try (InputStream in = source.open(new BlobRequest(repository, digest, 0))) {
            byte[] bytes = in.readNBytes(ImageDocument.BYTES_MAX + 1);
            if (!Digests.of(bytes).equals(digest)) {
                throw new IOException("digest mismatch in manifest " + digest + " received from another node");
            }
            return bytes;
        }
    }

    /** Opens a blob on another node. */
    public InputStream open(String repository, String digest, long offset) throws IOException, InterruptedException {
        return peers.open(new BlobRequest(repository, digest, offset));
    }

    /**
     * Stores a manifest.
     *
     * @throws EngineException NOT_FOUND if a blob or manifest that it references is missing
     */
    public StoredManifest putManifest(String repository, ArtifactManifest document, byte[] bytes)
            throws IOException, InterruptedException {
        return putManifest(repository, document, bytes, false);
    }

    /** @param sparse whether to store an index without its manifests */
    private StoredManifest putManifest(String repository, ArtifactManifest document, byte[] bytes, boolean sparse)
            throws IOException, InterruptedException {
        List<ContentDescriptor> manifests = sparse ? List.of() : document.manifests();
        ContentDescriptor content = ContentDescriptor.of(document.mediaType(), bytes);
        String key = key(repository, content.digest());
        Lease lease = Lease.permanent(store.containerd(), leaseId(key), Map.of(SkepLabel.REGISTRY_LEASE.key(), key));
        List<ContentDescriptor> parts =
                Stream.concat(document.blobs().stream(), manifests.stream()).toList();
        boolean whole = false;
        try {
            for (ContentDescriptor part : parts) {
                lease.addContent(part.digest());
                if (size(repository, part.digest()).isEmpty()) {
                    throw EngineException.notFound("manifest references " + part.digest()
                            + ", which has not been pushed to repository " + repository);
                }
            }
            Map<String, String> labels = new HashMap<>();
            for (int i = 0; i < parts.size(); i++) {
                labels.put(ImageStore.REFERS_TO_CONTENT + i, parts.get(i).digest());
            }
            labels.put(SkepLabel.REGISTRY_BLOB.key() + repository, "1");
            store.store(content, bytes, labels, lease);
            synchronized (this) {
                all().put(key, clock.instant());
            }
            whole = true;
        } finally {
            if (!whole && !manifests().containsKey(key)) {
                lease.release(false);
            }
        }
        long total = bytes.length;
        for (ContentDescriptor part : document.blobs()) {
            total += part.size();
        }
        for (ContentDescriptor part : manifests) {
            total += bytesOf(part);
        }
        return new StoredManifest(content, document, total);
    }

    private long bytesOf(ContentDescriptor manifest) throws IOException {
        byte[] bytes = contents.read(manifest.digest(), ImageDocument.BYTES_MAX);
        return bytes.length
                + ArtifactManifest.parse(manifest.mediaType(), bytes).blobs().stream()
                        .mapToLong(ContentDescriptor::size)
                        .sum();
    }

    /**
     * Replicates a manifest and everything it references from another node, unless it is already stored.
     *
     * @param sparse whether to fetch an index without its manifests
     */
    public void fetch(String repository, String digest, boolean sparse) throws IOException, InterruptedException {
        fetch(repository, digest, sparse, peers);
    }

    /** Fetches a manifest and its blobs from any source, unless it is already stored. Verifies digests. */
    public void fetch(String repository, String digest, boolean sparse, Peers source)
            throws IOException, InterruptedException {
        if (manifests().containsKey(key(repository, digest)) && isComplete(repository, digest)) {
            return;
        }
        byte[] bytes = manifest(repository, digest, source);
        ArtifactManifest document = ArtifactManifest.parse("", bytes);
        if (!sparse) {
            for (ContentDescriptor manifest : document.manifests()) {
                fetch(repository, manifest.digest(), false, source);
            }
        }
        fetchBlobs(
                repository,
                document,
                (part, offset) ->
                        new Repository.Download(source.open(new BlobRequest(repository, part, offset)), offset));
        var _ = putManifest(repository, document, bytes, sparse);
    }

    /** Writes a stored manifest and its blobs below the {@code blobs} directory of an OCI image layout. */
    public void export(String digest, Path blobs) throws IOException {
        List<String> digests = new ArrayList<>(List.of(digest));
        ArtifactManifest.parse("", contents.read(digest, ImageDocument.BYTES_MAX))
                .blobs()
                .forEach(blob -> digests.add(blob.digest()));
        for (String each : digests) {
            Path file = blobs.resolve(each.replace(':', '/'));
            if (!Files.exists(file)) {
                Files.createDirectories(file.getParent());
                contents.linkOrCopy(each, file);
            }
        }
    }

    /** Whether the blobs of a manifest are on disk; checked once for one that was stored before this process began. */
    private boolean isComplete(String repository, String digest) {
        String key = key(repository, digest);
        synchronized (this) {
            if (!unverified.contains(key)) {
                return true;
            }
        }
        boolean complete;
        try {
            complete = size(repository, digest).isPresent()
                    && ArtifactManifest.parse("", contents.read(digest, ImageDocument.BYTES_MAX)).blobs().stream()
                            .allMatch(blob -> size(repository, blob.digest()).isPresent());
        } catch (IOException _) {
            complete = false;
        }
        if (complete) {
            synchronized (this) {
                unverified.remove(key);
            }
        }
        return complete;
    }

    /** Returns an anonymous client for an upstream repository. Sends no request. */
    public Repository upstream(Reference name) {
        return registries.forPull(name, RegistryCredentials.NONE);
    }

    /** Resolves an upstream manifest with HEAD, and fetches it only if it is not cached. */
    public Repository.RawManifest resolve(String repository, Repository upstream, String reference)
            throws IOException, InterruptedException {
        Optional<Repository.RawManifest> copy = upstream.head(reference)
                .filter(head -> size(repository, head.digest()).isPresent())
                .flatMap(store::storedManifest);
        return copy.isPresent() ? copy.get() : upstream.getManifest(reference);
    }

    /** Caches an upstream manifest with its blobs, or an index without its manifests. */
    public StoredManifest cacheUpstream(String repository, Repository upstream, Repository.RawManifest manifest)
            throws IOException, InterruptedException {
        byte[] bytes = manifest.bytes().toByteArray();
        ArtifactManifest document = ArtifactManifest.parse(manifest.descriptor().mediaType(), bytes);
        fetchBlobs(repository, document, upstream::download);
        return putManifest(repository, document, bytes, true);
    }

    private void fetchBlobs(String repository, ArtifactManifest document, BlobSource source)
            throws IOException, InterruptedException {
        Map<String, String> label = Map.of(SkepLabel.REGISTRY_BLOB.key() + repository, "1");
        for (ContentDescriptor blob : document.blobs()) {
            var _ = transfers.fetch(source, blob, label, uploadLease(), at -> {}, text -> {});
            contents.label(blob.digest(), label);
        }
    }

    /** Deletes the manifests that are not in {@code names} and were stored before {@code cameBefore}. */
    public void retain(Set<String> names, Instant cameBefore) {
        List<String> gone = new ArrayList<>();
        synchronized (this) {
            all().entrySet().removeIf(each -> {
                boolean goes = !names.contains(each.getKey()) && each.getValue().isBefore(cameBefore);
                if (goes) {
                    gone.add(each.getKey());
                }
                return goes;
            });
        }
        gone.forEach(key -> Lease.release(store.containerd(), leaseId(key)));
    }
}
