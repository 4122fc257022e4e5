package io.skep.image;

import com.google.protobuf.ByteString;
import io.skep.common.Digests;
import io.skep.image.ImagePeers.Lookup;
import io.skep.image.ImagePeers.Response;
import io.skep.image.distribution.RegistryException;
import io.skep.image.distribution.Repository;
import io.skep.image.distribution.Repository.Download;
import io.skep.image.distribution.Repository.Head;
import io.skep.image.distribution.Repository.RawManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Reference;
import java.io.FilterInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Fetches one image from other nodes and its registry. Content addressed by digest comes from a node if one has it, and
 * otherwise from the registry. The registry resolves tags, and nodes are consulted only if it cannot. If the registry
 * denies access there is no fallback, except for Docker Hub, which also denies access to unknown repositories, and for
 * the version that the cluster keeps for a service.
 *
 * <p>Manifests are resolved with HEAD first, and one that is stored on this or another node is not fetched again,
 * because Docker Hub counts every manifest GET against its pull limit.
 */
final class ImageFetcher implements BlobSource, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ImageFetcher.class);

    /** After this many failed peer downloads of a blob, only the registry is used. */
    private static final int FAILURES_MAX = 2;

    /** How long to wait for the registry before an image pinned by digest is fetched from peers. */
    private static final Duration HEAD_TIMEOUT = Duration.ofSeconds(3);

    private final Reference name;
    private final Repository repository;
    private final Supplier<Repository> anonymous;
    private final String fingerprint;
    private final Lookup peers;
    private final ImageStore store;
    private final RecentManifests recent;

    /** The number of peer downloads started, by digest. */
    private final Map<String, Integer> attempts = new ConcurrentHashMap<>();

    /** Whether the image requires credentials; empty until the registry or a peer has responded. */
    private volatile Optional<Boolean> isPrivate = Optional.empty();

    private Optional<ImageOrigins.Naming> peerNaming = Optional.empty();

    /**
     * Prepares the requests; nothing is sent yet.
     *
     * @param anonymous the same repository without credentials
     * @param fingerprint of the credentials; empty for none
     */
    ImageFetcher(
            Repository repository,
            Supplier<Repository> anonymous,
            String fingerprint,
            Lookup peers,
            ImageStore store,
            RecentManifests recent) {
        this.name = repository.name();
        this.repository = repository;
        this.anonymous = anonymous;
        this.fingerprint = fingerprint;
        this.peers = peers;
        this.store = store;
        this.recent = recent;
    }

    Reference name() {
        return name;
    }

    private String requiredFingerprint() {
        return isPrivate.orElse(false) ? fingerprint : "";
    }

    /** Returns the labels of a blob that is fetched for this image. */
    Map<String, String> labels() {
        Map<String, String> labels = new HashMap<>(ImagePush.sourceLabel(name));
        if (isPrivate.orElse(false)) {
            labels.putAll(PrivateContent.label(name, fingerprint));
        }
        return labels;
    }

    /**
     * Updates a stored blob's access label, because the image may have become private or public since it was fetched.
     */
    void recordAccess(String digest) {
        if (isPrivate.isPresent()
                && store.contents()
                        .info(digest)
                        .filter(info -> !PrivateContent.fingerprint(info, name).equals(requiredFingerprint()))
                        .isPresent()) {
            store.contents().label(digest, PrivateContent.label(name, requiredFingerprint()));
        }
    }

    /** Resolves the name to its manifest or index. */
    RawManifest resolve() throws IOException, InterruptedException {
        if (name.digest().isEmpty()) {
            return remember(byTag(name.tag()));
        }
        try {
            return remember(byDigest(name.digest()));
        } catch (IOException e) {
            // An image that was copied from Docker has another manifest than its name says.
            return remember(byNameFromPeers(e, true));
        }
    }

    /** Resolves the name's digest without asking the registry. */
    RawManifest resolveOnPeers() throws IOException, InterruptedException {
        return remember(byDigestFromPeers(
                new IOException("no other node has served it; a private image needs --with-registry-auth"),
                name.digest()));
    }

    /** Returns where the name comes from, if a peer has resolved it. */
    Optional<ImageOrigins.Naming> peerNaming() {
        return peerNaming;
    }

    /** Fetches a manifest that an index lists. */
    RawManifest child(ContentDescriptor entry) throws IOException, InterruptedException {
        return remember(localOrFetch(new Head(entry.mediaType(), entry.digest())));
    }

    private RawManifest remember(RawManifest document) {
        recent.add(name, document, requiredFingerprint());
        return document;
    }

    /** Returns a manifest that the registry has confirmed or an index lists, preferring a local copy. */
    private RawManifest localOrFetch(Head head) throws IOException, InterruptedException {
        Optional<RawManifest> here = recent.find(name, head.digest()).map(RecentManifests.CachedManifest::document);
        if (here.isEmpty()) {
            here = store.storedManifest(head);
        }
        return here.isPresent() ? here.get() : fromPeersOrRegistry(head);
    }

    private RawManifest fromPeersOrRegistry(Head head) throws IOException, InterruptedException {
        Optional<Response> answer = peers.read(head.digest(), 0, fingerprint);
        if (answer.isEmpty()) {
            return fromRegistry(head.digest());
        }
        try (Response found = answer.get()) {
            if (!found.isMissing()) {
                try {
                    return read(found, head.digest());
                } catch (IOException e) {
                    LOG.info("image: failed to fetch manifest {} from another node: {}", head.digest(), e.getMessage());
                }
            }
            // Cache it before closing the response releases the waiting peers.
            return remember(fromRegistry(head.digest()));
        }
    }

    private RawManifest fromRegistry(String version) throws IOException, InterruptedException {
        RawManifest document = repository.getManifest(version);
        checkAccess(document.descriptor().digest());
        return document;
    }

    /**
     * Checks whether an accessible image is private. Credentials do not prove it: users log in for public images too.
     */
    private void checkAccess(String digest) throws InterruptedException {
        if (isPrivate.isPresent()) {
            return;
        }
        try {
            isPrivate = Optional.of(
                    repository.usedCredentials() && anonymous.get().head(digest).isEmpty());
        } catch (IOException _) {
            isPrivate = Optional.of(true);
        }
    }

    private RawManifest byDigest(String digest) throws IOException, InterruptedException {
        FutureTask<Optional<Head>> check = new FutureTask<>(() -> repository.head(digest));
        Thread.ofVirtual().name("registry-head").start(check);
        Optional<Head> head;
        try {
            head = check.get(HEAD_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
        } catch (ExecutionException | TimeoutException _) {
            return fromPeersOrRegistry(new Head("", digest));
        } finally {
            check.cancel(true);
        }
        if (head.isPresent()) {
            checkAccess(digest);
            return localOrFetch(head.get());
        }
        try {
            return fromRegistry(digest);
        } catch (IOException e) {
            if (isDenial(e)) {
                throw e;
            }
            return byDigestFromPeers(e, digest);
        }
    }

    private RawManifest byTag(String tag) throws IOException, InterruptedException {
        try {
            Optional<Head> head = repository.head(tag);
            if (head.isPresent()) {
                checkAccess(head.get().digest());
                try {
                    return localOrFetch(head.get());
                } catch (RegistryException e) {
                    // Some registries announce a digest that they do not serve.
                    if (e.kind() != RegistryException.Kind.NOT_FOUND) {
                        throw e;
                    }
                }
            }
            return fromRegistry(tag);
        } catch (IOException e) {
            return byNameFromPeers(e, isDenial(e));
        }
    }

    private boolean isDenial(IOException failure) {
        return failure instanceof RegistryException refused
                && refused.kind() == RegistryException.Kind.DENIED
                && !name.domain().equals(Reference.DEFAULT_DOMAIN);
    }

    /** Throws the failure if no peer has the manifest. */
    private RawManifest byDigestFromPeers(IOException failure, String digest) throws IOException, InterruptedException {
        try (Response found = peers.read(digest, 0, fingerprint).orElseThrow(() -> failure)) {
            if (found.isMissing()) {
                throw failure;
            }
            return read(found, digest);
        }
    }

    /** Throws the registry's failure unless a peer resolves the name. */
    private RawManifest byNameFromPeers(IOException failure, boolean onlyKept)
            throws IOException, InterruptedException {
        try (Response found = peers.read("", 0, fingerprint).orElseThrow(() -> failure)) {
            if (found.isMissing() || (onlyKept && !found.isKept()) || !isNewerThanLocal(found)) {
                throw failure;
            }
            LOG.info(
                    "image: pulling {} from another node after a registry error: {}",
                    name.familiar(),
                    failure.getMessage());
            peerNaming = Optional.of(new ImageOrigins.Naming(found.taggedAt(), true, found.isFallback()));
            return read(found, found.content().digest());
        }
    }

    private boolean isNewerThanLocal(Response found) {
        return store.name(name.canonical())
                .filter(here -> !here.target().digest().equals(found.content().digest()))
                .map(here -> ImageOrigins.naming(store, here))
                .map(here -> found.isFallback() == here.fromWorker()
                        ? here.at().isBefore(found.taggedAt())
                        : here.fromWorker())
                .orElse(true);
    }

    private RawManifest read(Response found, String digest) throws IOException {
        byte[] bytes = found.in().readNBytes(ImageDocument.BYTES_MAX + 1);
        if (bytes.length > ImageDocument.BYTES_MAX || !Digests.of(bytes).equals(digest)) {
            throw new IOException("digest mismatch in manifest " + digest + " received from another node");
        }
        if (found.isPrivate() && isPrivate.isEmpty()) {
            isPrivate = Optional.of(true);
        }
        return new RawManifest(ContentDescriptor.of(found.content().mediaType(), bytes), ByteString.copyFrom(bytes));
    }

    @Override
    public Download download(String digest, long offset) throws IOException, InterruptedException {
        Optional<Response> answer = attempts.getOrDefault(digest, 0) < FAILURES_MAX
                ? peers.read(digest, offset, fingerprint)
                : Optional.empty();
        if (answer.isEmpty()) {
            return repository.download(digest, offset);
        }
        Response found = answer.get();
        if (!found.isMissing()) {
            attempts.merge(digest, 1, Integer::sum);
            return new Download(closing(found.in(), found), offset);
        }
        try {
            Download outside = repository.download(digest, offset);
            return new Download(closing(outside.in(), found), outside.offset());
        } catch (IOException | InterruptedException | RuntimeException e) {
            found.close();
            throw e;
        }
    }

    private static InputStream closing(InputStream in, Response answer) {
        return new FilterInputStream(in) {
            @Override
            public int read(byte[] bytes, int offset, int length) throws IOException {
                return in.read(bytes, offset, length);
            }

            @Override
            public void close() throws IOException {
                try (answer) {
                    super.close();
                }
            }
        };
    }

    @Override
    public boolean onDigestMismatch(String digest) {
        boolean fromNode = attempts.containsKey(digest);
        return attempts.put(digest, FAILURES_MAX) != null && fromNode;
    }

    @Override
    public void close() {
        peers.close();
    }
}
