package io.skep.image;

import io.skep.common.Digests;
import io.skep.common.EngineException;
import io.skep.containerd.Contents;
import io.skep.containerd.Lease;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.Credentials;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Reference;
import io.skep.image.oci.Registries;
import io.skep.image.oci.RegistryDocument;
import io.skep.image.oci.Repository;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.nio.charset.StandardCharsets;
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
    /** Stands for the cluster's registry where nodes ask each other for parts of images. */
    public static final String HOST = "localhost";

    private static final String OF_REPOSITORY = "io.skep.registry/";
    private static final String KEPT = "io.skep/registry";
    private static final String UPLOAD = "skep-registry-";
    private static final Duration UPLOADS_TOGETHER = Duration.ofHours(12);

    private final ImageStore store;
    private final Contents contents;
    private final Registries registries;
    private final ImageTransfers transfers;
    private final InstantSource clock;

    /** When each manifest came, by repository@digest; null until it is read from containerd. */
    private @Nullable Map<String, Instant> kept;

    /** The manifests from before the start: a power cut may have taken some of their blobs. */
    private final Set<String> unverified = new HashSet<>();

    private @Nullable Lease uploads;
    private Instant uploadsSince = Instant.EPOCH;

    private volatile Peers peers = digest -> {
        throw new IOException("this node is not a manager");
    };

    /** The other nodes that replicate the registry. */
    @FunctionalInterface
    public interface Peers {
        /** Begins to read a content of a repository, from an offset on. */
        InputStream open(Part part) throws IOException, InterruptedException;
    }

    /** A request for a blob of a repository, starting at an offset. */
    public record Part(String repository, String digest, long offset) {}

    /**
     * A stored manifest.
     *
     * @param totalBytes the size of the manifest and everything that it references
     */
    public record Stored(ContentDescriptor content, RegistryDocument document, long totalBytes) {}

    RegistryStore(ImageStore store, Registries registries, InstantSource clock) {
        this.store = store;
        this.contents = store.contents();
        this.registries = registries;
        this.transfers = new ImageTransfers(contents, registries.settings());
        this.clock = clock;
    }

    /** Takes note of who else keeps what is in the registry. */
    public void peers(Peers others) {
        peers = others;
    }

    /** Whether an image that a node asks for is one of the cluster's registry. */
    static boolean isMeant(Reference image) {
        String domain = image.domain();
        String host = domain.indexOf(':') < 0 ? domain : domain.substring(0, domain.indexOf(':'));
        return host.equals(HOST) || host.equals("127.0.0.1");
    }

    /** Whether an image, as a task names it, is in a repository of the cluster's registry. */
    public static boolean isIn(String image, String repository) {
        try {
            Reference name = Reference.parse(image);
            return isMeant(name) && name.path().equals(repository);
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
            for (String key : Lease.labelled(store.containerd(), KEPT).values()) {
                known.put(key, Instant.EPOCH);
            }
            kept = known;
            unverified.addAll(known.keySet());
        }
        return known;
    }

    /** Returns what is kept: when each manifest came, by its name; the epoch stands for before the start. */
    public synchronized Map<String, Instant> manifests() {
        return Map.copyOf(all());
    }

    /** Whether anything of a repository is kept. */
    synchronized boolean hasAny(String repository) {
        return all().keySet().stream().anyMatch(key -> key.startsWith(repository + "@"));
    }

    /** A blob upload. Its ID is valid only within its repository. */
    public record Upload(String repository, String id) {
        private String reference() {
            return UPLOAD + id + "-" + repository;
        }
    }

    /** Begins an upload. */
    public Upload begin(String repository) throws IOException, InterruptedException {
        Upload upload = new Upload(repository, UUID.randomUUID().toString());
        var _ = append(upload, 0, InputStream.nullInputStream());
        return upload;
    }

    private synchronized Lease uploads() {
        Lease lease = uploads;
        Instant now = clock.instant();
        if (lease == null || now.isAfter(uploadsSince.plus(UPLOADS_TOGETHER))) {
            lease = store.lease("registry uploads " + now);
            uploads = lease;
            uploadsSince = now;
        }
        return lease;
    }

    /** Returns how much of an upload is there; nothing if it is unknown, finished or aborted. */
    public Optional<Long> uploaded(Upload upload) {
        return contents.upload(upload.reference());
    }

    /**
     * Takes in a part of an upload; one that breaks off is forgotten.
     *
     * @return where it ends
     */
    public long append(Upload upload, long offset, InputStream in) throws IOException, InterruptedException {
        try {
            return contents.append(upload.reference(), offset, in, uploads());
        } catch (IOException | RuntimeException e) {
            try {
                abort(upload);
            } catch (RuntimeException left) {
                // Its lease ends within a day.
                e.addSuppressed(left);
            }
            throw e;
        }
    }

    public void abort(Upload upload) {
        contents.abort(upload.reference());
    }

    /**
     * Ends an upload.
     *
     * @throws IOException when it is not what the digest says
     */
    public void finish(Upload upload, String digest) throws IOException, InterruptedException {
        contents.commit(upload.reference(), digest, uploads());
        contents.label(digest, Map.of(OF_REPOSITORY + upload.repository(), "1"));
    }

    /** Lets a repository have what is in another one; returns whether it was there. */
    public boolean mount(String digest, String from, String repository) {
        if (size(from, digest).isEmpty()) {
            return false;
        }
        uploads().keep(digest);
        if (!contents.has(digest)) {
            return false;
        }
        contents.label(digest, Map.of(OF_REPOSITORY + repository, "1"));
        return true;
    }

    /** Returns the size of a content, if it is here and in the repository. */
    public Optional<Long> size(String repository, String digest) {
        return contents.info(digest)
                .filter(info -> info.getLabelsMap().containsKey(OF_REPOSITORY + repository))
                .map(info -> info.getSize());
    }

    /** Returns what a manifest calls itself; the empty string for what is none. */
    String mediaType(String repository, String digest) {
        if (!manifests().containsKey(key(repository, digest))) {
            return "";
        }
        try {
            return RegistryDocument.parse("", contents.read(digest, ImageDocument.BYTES_MAX))
                    .mediaType();
        } catch (IOException e) {
            throw EngineException.internal(String.valueOf(e.getMessage()), e);
        }
    }

    /** Writes some bytes of a content that is here. */
    public void copy(String digest, long offset, long length, OutputStream out) throws IOException {
        contents.copyPart(digest, offset, length, out);
    }

    /** Returns a manifest; one that is not here yet comes from another node. */
    public byte[] manifest(String repository, String digest) throws IOException, InterruptedException {
        if (size(repository, digest).isPresent()) {
            return contents.read(digest, ImageDocument.BYTES_MAX);
        }
        try (InputStream in = open(repository, digest, 0)) {
            byte[] bytes = in.readNBytes(ImageDocument.BYTES_MAX + 1);
            if (!Digests.of(bytes).equals(digest)) {
                throw new IOException("digest mismatch in manifest " + digest + " received from another node");
            }
            return bytes;
        }
    }

    /** Begins to read a content that another node has. */
    public InputStream open(String repository, String digest, long offset) throws IOException, InterruptedException {
        return peers.open(new Part(repository, digest, offset));
    }

    /**
     * Keeps a manifest whose parts are here.
     *
     * @throws EngineException NOT_FOUND when one of them is not
     */
    public Stored keep(String repository, RegistryDocument document, byte[] bytes)
            throws IOException, InterruptedException {
        return keep(repository, document, bytes, false);
    }

    /** @param sparse whether an index is kept without its manifests */
    private Stored keep(String repository, RegistryDocument document, byte[] bytes, boolean sparse)
            throws IOException, InterruptedException {
        List<ContentDescriptor> manifests = sparse ? List.of() : document.manifests();
        ContentDescriptor content = ContentDescriptor.of(document.mediaType(), bytes);
        String key = key(repository, content.digest());
        Lease lease = Lease.permanent(store.containerd(), leaseId(key), Map.of(KEPT, key));
        List<ContentDescriptor> parts =
                Stream.concat(document.blobs().stream(), manifests.stream()).toList();
        boolean whole = false;
        try {
            for (ContentDescriptor part : parts) {
                lease.keep(part.digest());
                if (size(repository, part.digest()).isEmpty()) {
                    throw EngineException.notFound("manifest references " + part.digest()
                            + ", which has not been pushed to repository " + repository);
                }
            }
            Map<String, String> labels = new HashMap<>();
            for (int i = 0; i < parts.size(); i++) {
                labels.put(ImageStore.REFERS_TO_CONTENT + i, parts.get(i).digest());
            }
            labels.put(OF_REPOSITORY + repository, "1");
            store.store(content, bytes, labels, lease);
            synchronized (this) {
                all().put(key, clock.instant());
            }
            whole = true;
        } finally {
            if (!whole && !manifests().containsKey(key)) {
                lease.end(false);
            }
        }
        long total = bytes.length;
        for (ContentDescriptor part : document.blobs()) {
            total += part.size();
        }
        for (ContentDescriptor part : manifests) {
            total += bytesOf(part);
        }
        return new Stored(content, document, total);
    }

    private long bytesOf(ContentDescriptor manifest) throws IOException {
        byte[] bytes = contents.read(manifest.digest(), ImageDocument.BYTES_MAX);
        return bytes.length
                + RegistryDocument.parse(manifest.mediaType(), bytes).blobs().stream()
                        .mapToLong(ContentDescriptor::size)
                        .sum();
    }

    /**
     * Brings a manifest with all that it is made of from another node, unless it is here.
     *
     * @param sparse whether an index comes without its manifests
     */
    public void fetch(String repository, String digest, boolean sparse) throws IOException, InterruptedException {
        if (manifests().containsKey(key(repository, digest)) && isComplete(repository, digest)) {
            return;
        }
        byte[] bytes = manifest(repository, digest);
        RegistryDocument document = RegistryDocument.parse("", bytes);
        if (!sparse) {
            for (ContentDescriptor manifest : document.manifests()) {
                fetch(repository, manifest.digest(), false);
            }
        }
        fetchBlobs(
                repository,
                document,
                (part, offset) -> new Repository.Download(open(repository, part, offset), offset));
        var _ = keep(repository, document, bytes, sparse);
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
                    && RegistryDocument.parse("", contents.read(digest, ImageDocument.BYTES_MAX)).blobs().stream()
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

    /** Returns a repository outside, as anybody may read it; nothing is asked yet. */
    public Repository upstream(Reference name) {
        return registries.forPull(name, Credentials.NONE);
    }

    /** Returns a manifest of a registry outside. It is resolved with HEAD, and fetched only if there is no copy. */
    public Repository.Document resolve(String repository, Repository upstream, String reference)
            throws IOException, InterruptedException {
        Optional<Repository.Document> copy = upstream.head(reference)
                .filter(head -> size(repository, head.digest()).isPresent())
                .flatMap(store::stored);
        return copy.isPresent() ? copy.get() : upstream.document(reference);
    }

    /** Keeps a manifest of a registry outside with its layers, an index without its manifests. */
    public Stored pull(String repository, Repository upstream, Repository.Document manifest)
            throws IOException, InterruptedException {
        byte[] bytes = manifest.bytes().toByteArray();
        RegistryDocument document = RegistryDocument.parse(manifest.descriptor().mediaType(), bytes);
        fetchBlobs(repository, document, upstream::download);
        return keep(repository, document, bytes, true);
    }

    private void fetchBlobs(String repository, RegistryDocument document, ContentSource source)
            throws IOException, InterruptedException {
        Map<String, String> label = Map.of(OF_REPOSITORY + repository, "1");
        for (ContentDescriptor blob : document.blobs()) {
            var _ = transfers.fetch(source, blob, label, uploads(), at -> {}, text -> {});
            contents.label(blob.digest(), label);
        }
    }

    /** Keeps nothing but these manifests, and what came a moment ago. */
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
        gone.forEach(key -> Lease.end(store.containerd(), leaseId(key)));
    }
}
