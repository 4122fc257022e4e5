package io.skep.image.distribution;

import com.google.protobuf.ByteString;
import io.skep.common.image.MediaTypes;
import io.skep.image.distribution.DistributionClient.Endpoint;
import io.skep.image.distribution.RegistryException.Kind;
import io.skep.image.distribution.RegistryTransport.Body;
import io.skep.image.distribution.RegistryTransport.Request;
import io.skep.image.oci.ArtifactManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.OciJson;
import io.skep.image.oci.Reference;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.net.HttpURLConnection;
import java.net.URI;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A client for one registry repository (OCI distribution specification), bound to one set of credentials and one token
 * scope.
 *
 * <p>Mirrors are tried first, and the next endpoint is tried if a mirror lacks the content. The first endpoint that
 * serves the repository receives all later requests. Transient failures are retried up to the configured limit. A
 * password is sent only to the repository's own registry and to the token server that it names, and never follows a
 * redirect.
 *
 * <p>Thread-safe. Interrupting a virtual thread closes its connection.
 */
public final class Repository {
    /** Far more than any repository has; each tag costs a hundred bytes here. */
    private static final int TAGS_MAX = 1_000_000;

    private static final int TAG_PAGES_MAX = 100_000;
    private static final int TAG_PAGE_BYTES_MAX = 32 << 20;
    private static final int RANGE_NOT_SATISFIABLE = 416;

    private final RegistryTransport calls;
    private final Reference name;
    private final List<Endpoint> endpoints;
    private volatile @Nullable Endpoint chosen;

    /** Whether the registry itself, not only a mirror, has answered a ping. */
    private volatile boolean reached;

    /** A manifest or index, byte for byte as the registry serves it. */
    public record RawManifest(ContentDescriptor descriptor, ByteString bytes) {
        public ImageDocument parse() throws IOException {
            return ImageDocument.parse(descriptor.mediaType(), bytes.toByteArray());
        }
    }

    /**
     * A blob download in progress.
     *
     * @param offset the offset of the first byte; 0 if the registry does not support ranges
     */
    public record Download(InputStream in, long offset) implements AutoCloseable {
        @Override
        public void close() throws IOException {
            in.close();
        }
    }

    /** Writes the contents of an upload. May be called more than once. */
    @FunctionalInterface
    public interface BlobWriter {
        void writeTo(OutputStream out) throws IOException;
    }

    Repository(
            DistributionClient registries,
            Reference name,
            RegistryCredentials credentials,
            List<Endpoint> endpoints,
            String actions) {
        String scope = actions.isEmpty() ? "" : "repository:" + name.path() + ":" + actions;
        this.calls = new RegistryTransport(registries, credentials, scope);
        this.name = name;
        this.endpoints = endpoints;
    }

    public Reference name() {
        return name;
    }

    /**
     * Fetches a manifest or an index.
     *
     * @param version a tag or a digest
     */
    public RawManifest getManifest(String version) throws IOException, InterruptedException {
        return withFailover(endpoint -> {
            HttpURLConnection connection = calls.executeWithRetries(
                    endpoint,
                    Request.of(
                            "GET",
                            uri(endpoint, "manifests/" + version),
                            Map.of("Accept", String.join(", ", MediaTypes.MANIFEST_TYPES))));
            byte[] bytes;
            try (InputStream in = connection.getInputStream()) {
                bytes = in.readNBytes(ImageDocument.BYTES_MAX + 1);
            }
            if (bytes.length > ImageDocument.BYTES_MAX) {
                throw new RegistryException(
                        Kind.INVALID,
                        "manifest of " + name.familiar() + " is larger than " + ImageDocument.BYTES_MAX + " bytes");
            }
            String digest = digest(bytes);
            String announced = RegistryHeaders.value(connection, "Docker-Content-Digest");
            if (Reference.isDigest(version) && !digest.equals(version)) {
                throw new RegistryException(
                        Kind.INVALID, "manifest verification failed for digest " + version + ": got " + digest);
            }
            if (Reference.isDigest(announced) && !digest.equals(announced)) {
                throw new RegistryException(
                        Kind.INVALID, "manifest verification failed for digest " + announced + ": got " + digest);
            }
            return new RawManifest(
                    new ContentDescriptor(mediaType(connection), digest, bytes.length), ByteString.copyFrom(bytes));
        });
    }

    private static String mediaType(HttpURLConnection connection) throws RegistryException {
        return ArtifactManifest.withoutParameters(RegistryHeaders.value(connection, "Content-Type"));
    }

    /** The media type and digest of a manifest, from a HEAD request. */
    public record Head(String mediaType, String digest) {}

    /**
     * Resolves a tag or a digest with a HEAD request, which Docker Hub does not count against its pull limit.
     *
     * @return empty if the response is an error or lacks the digest or media type; {@link #getManifest} then gives
     *     details
     * @throws IOException if the registry is unreachable
     */
    public Optional<Head> head(String version) throws IOException, InterruptedException {
        try {
            return sendHead(version);
        } catch (RegistryException e) {
            if (reached) {
                return Optional.empty();
            }
            throw e;
        }
    }

    private Optional<Head> sendHead(String version) throws IOException, InterruptedException {
        return withFailover(endpoint -> {
            HttpURLConnection connection = calls.execute(
                    endpoint,
                    Request.of(
                            "HEAD",
                            uri(endpoint, "manifests/" + version),
                            Map.of("Accept", String.join(", ", MediaTypes.MANIFEST_TYPES))));
            String announced = RegistryHeaders.value(connection, "Docker-Content-Digest");
            Head head = new Head(mediaType(connection), Reference.isDigest(version) ? version : announced);
            RegistryTransport.drain(connection);
            return Optional.of(head)
                    .filter(_ ->
                            Reference.isDigest(head.digest()) && MediaTypes.MANIFEST_TYPES.contains(head.mediaType()));
        });
    }

    /** Returns the digest of a tag. Fetches the manifest only if a successful HEAD request does not reveal it. */
    public String digestOf(String tag) throws IOException, InterruptedException {
        Optional<Head> head = sendHead(tag);
        return head.isPresent()
                ? head.get().digest()
                : getManifest(tag).descriptor().digest();
    }

    /** Whether the credentials were sent to a server. */
    public boolean usedCredentials() {
        return calls.usedCredentials();
    }

    /** Opens a blob for reading at an offset. */
    public Download download(String digest, long offset) throws IOException, InterruptedException {
        return withFailover(endpoint -> {
            URI uri = uri(endpoint, "blobs/" + digest);
            Map<String, String> headers = offset > 0 ? Map.of("Range", "bytes=" + offset + "-") : Map.of();
            HttpURLConnection connection;
            try {
                connection = calls.executeWithRetries(endpoint, Request.of("GET", uri, headers));
            } catch (RegistryException e) {
                if (offset > 0 && e.status() == RANGE_NOT_SATISFIABLE) {
                    connection = calls.executeWithRetries(endpoint, Request.of("GET", uri, Map.of()));
                } else {
                    throw e;
                }
            }
            boolean partial = connection.getResponseCode() == HttpURLConnection.HTTP_PARTIAL
                    && RegistryHeaders.value(connection, "Content-Range").startsWith("bytes " + offset + "-");
            return new Download(connection.getInputStream(), partial ? offset : 0);
        });
    }

    /** Returns all tags of the repository. */
    public List<String> tags() throws IOException, InterruptedException {
        return withFailover(endpoint -> {
            List<String> all = new ArrayList<>();
            URI page = uri(endpoint, "tags/list");
            Set<URI> pages = new HashSet<>();
            while (pages.size() < TAG_PAGES_MAX) {
                if (!pages.add(page)) {
                    throw new RegistryException(
                            Kind.INVALID, "failed to list tags: registry pagination links form a loop");
                }
                HttpURLConnection connection = calls.executeWithRetries(endpoint, Request.of("GET", page, Map.of()));
                byte[] text;
                try (InputStream in = connection.getInputStream()) {
                    text = in.readNBytes(TAG_PAGE_BYTES_MAX + 1);
                }
                if (text.length > TAG_PAGE_BYTES_MAX) {
                    break;
                }
                all.addAll(OciJson.parse(text).strings("tags"));
                if (all.size() > TAGS_MAX) {
                    break;
                }
                Optional<String> next = RegistryHeaders.nextPage(RegistryHeaders.value(connection, "Link"));
                if (next.isEmpty()) {
                    return all;
                }
                page = RegistryHeaders.follow(page, next.get());
            }
            throw new RegistryException(
                    Kind.INVALID,
                    "repository " + name.familiarRepository() + " has more than " + TAGS_MAX
                            + " tags: pull the tags you need by name");
        });
    }

    public boolean hasBlob(String digest) throws IOException, InterruptedException {
        return withFailover(endpoint -> calls.withRetries(endpoint, pause -> {}, number -> hasBlob(endpoint, digest)));
    }

    private boolean hasBlob(Endpoint endpoint, String digest) throws IOException {
        try {
            RegistryTransport.drain(
                    calls.execute(endpoint, Request.of("HEAD", uri(endpoint, "blobs/" + digest), Map.of())));
            return true;
        } catch (RegistryException e) {
            if (e.kind() == Kind.NOT_FOUND) {
                return false;
            }
            throw e;
        }
    }

    /**
     * Uploads a blob, unless the registry can mount it from another repository.
     *
     * @param other path of the repository to mount from, or empty
     * @param waiting receives the delay before each retry
     * @return whether it was mounted
     */
    public boolean upload(String digest, long size, String other, BlobWriter source, Consumer<Duration> waiting)
            throws IOException, InterruptedException {
        return withFailover(endpoint -> calls.withRetries(endpoint, waiting, number -> {
            if (number > 1 && hasBlob(endpoint, digest)) {
                // The previous attempt succeeded, but its response was lost.
                return false;
            }
            Optional<URI> place = startUpload(endpoint, digest, number > 1 ? "" : other);
            if (place.isEmpty()) {
                return true;
            }
            String sign = place.get().getRawQuery() == null ? "?" : "&";
            URI whole = URI.create(place.get() + sign + "digest=" + RegistryTransport.encode(digest));
            RegistryTransport.drain(
                    calls.execute(endpoint, Request.of("PUT", whole, Body.blob(size, source::writeTo))));
            return false;
        }));
    }

    /** Returns the upload URL, or empty if the blob was mounted from another repository. */
    private Optional<URI> startUpload(Endpoint endpoint, String digest, String other) throws IOException {
        URI uri = uri(endpoint, "blobs/uploads/");
        HttpURLConnection answer = null;
        if (!other.isEmpty()) {
            URI mount = URI.create(
                    uri + "?mount=" + RegistryTransport.encode(digest) + "&from=" + RegistryTransport.encode(other));
            try {
                answer = calls.execute(
                        endpoint,
                        new Request("POST", mount, Map.of(), Body.EMPTY, "repository:" + other + ":pull", false));
            } catch (RegistryException e) {
                if (e.kind() == Kind.UNAVAILABLE) {
                    throw e;
                }
                // The mount was denied or is not supported, so upload the blob.
            }
        }
        if (answer == null) {
            answer = calls.execute(endpoint, Request.of("POST", uri, Body.EMPTY));
        }
        String location = RegistryHeaders.value(answer, "Location");
        RegistryTransport.drain(answer);
        if (!other.isEmpty() && answer.getResponseCode() == HttpURLConnection.HTTP_CREATED) {
            return Optional.empty();
        }
        if (location.isEmpty()) {
            throw new RegistryException(
                    Kind.INVALID, "failed to start blob upload: registry response has no Location header");
        }
        return Optional.of(RegistryHeaders.follow(URI.create(answer.getURL().toString()), location));
    }

    /** Sends a manifest or an index. */
    public void putManifest(String version, String mediaType, byte[] bytes) throws IOException, InterruptedException {
        withFailover(endpoint -> {
            RegistryTransport.drain(calls.executeWithRetries(
                    endpoint, Request.of("PUT", uri(endpoint, "manifests/" + version), Body.of(mediaType, bytes))));
            return true;
        });
    }

    /** Verifies the credentials; returns the identity token that replaces the password, or an empty string. */
    String login() throws IOException, InterruptedException {
        return withFailover(calls::login);
    }

    /** An operation on one endpoint. */
    @FunctionalInterface
    private interface EndpointCall<T> {
        T call(Endpoint endpoint) throws IOException, InterruptedException;
    }

    /** Tries the endpoints in order, starting with the last one that succeeded. */
    private <T> T withFailover(EndpointCall<T> step) throws IOException, InterruptedException {
        Endpoint known = chosen;
        int first = known == null ? 0 : endpoints.indexOf(known);
        IOException failure = null;
        for (Endpoint endpoint : endpoints.subList(first, endpoints.size())) {
            boolean answers = false;
            try {
                calls.ping(endpoint);
                answers = true;
                if (!endpoint.mirror()) {
                    reached = true;
                }
                T result = step.call(endpoint);
                chosen = endpoint;
                return result;
            } catch (IOException e) {
                if (Thread.interrupted()) {
                    InterruptedException interrupted = new InterruptedException();
                    interrupted.initCause(e);
                    throw interrupted;
                }
                if (answers && !endpoint.mirror()) {
                    throw e;
                }
                failure = e;
            }
        }
        throw failure == null ? new IOException("no registry endpoint for " + name.domain()) : failure;
    }

    private URI uri(Endpoint endpoint, String rest) {
        return URI.create(endpoint.base() + "/v2/" + name.path() + "/" + rest);
    }

    static String digest(byte[] bytes) {
        try {
            return "sha256:"
                    + HexFormat.of()
                            .formatHex(MessageDigest.getInstance("SHA-256").digest(bytes));
        } catch (NoSuchAlgorithmException e) {
            throw new IllegalStateException(e);
        }
    }
}
