package io.skep.api.distribution;

import com.google.protobuf.ByteString;
import com.google.protobuf.UnsafeByteOperations;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.ResponseOutputStream;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.common.Digests;
import io.skep.common.image.MediaTypes;
import io.skep.common.image.ReferenceGrammar;
import io.skep.control.model.CommandException;
import io.skep.image.RegistryStore;
import io.skep.image.distribution.DistributionClient;
import io.skep.image.distribution.Repository;
import io.skep.image.oci.ArtifactManifest;
import io.skep.image.oci.ContentDescriptor;
import io.skep.image.oci.ImageDocument;
import io.skep.image.oci.Reference;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.registry.PullThroughCache;
import io.skep.registry.RegistryPeers;
import io.skep.registry.RegistryPermissions;
import io.skep.registry.RegistryTable;
import io.skep.store.ClusterState;
import io.skep.store.view.RegistryNames;
import io.skep.wire.RegistryImage;
import java.io.IOException;
import java.io.InputStream;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * {@code /v2/}: the cluster registry, implementing the OCI Distribution specification.
 *
 * <p>Tags and manifest digests are part of the cluster state, so all managers agree on them. Every manager with a
 * container engine stores the blobs ({@link RegistryStore}); one that lacks a blob fetches it from the others while
 * serving the request.
 */
public final class RegistryEndpoints {
    /** Below the one minute that engines wait for a registry response. */
    private static final Duration REPLICATION_TIMEOUT = Duration.ofSeconds(45);

    private static final int PAGE_MAX = 10_000;
    private static final String API = "Docker-Distribution-Api-Version";
    private static final String DIGEST = "Docker-Content-Digest";
    private static final String BYTES = "application/octet-stream";
    private static final Pattern RANGE = Pattern.compile("bytes=([0-9]{1,18})-([0-9]{0,18})");
    private static final Pattern CHUNK = Pattern.compile("(?:bytes )?([0-9]{1,18})-[0-9]{1,18}(?:/.*)?");
    private static final Pattern UPLOAD = Pattern.compile("[0-9a-f-]{36}");
    private static final int REPOSITORY_LENGTH_MAX = 200;

    /** RFC 6838 allows 127 characters for the type and for the subtype. */
    private static final int MEDIA_TYPE_LENGTH_MAX = 255;

    private final ClusterProvider clusterProvider;
    private final EngineProvider engine;
    private final RegistryPeers peers;
    private final RegistryPermissions permissions;
    private final PullThroughCache pullThrough;

    /** @param seen the caller's view of this node */
    public RegistryEndpoints(SwarmNode node, SwarmNode seen, EngineProvider engine, RegistryPermissions permissions) {
        this.clusterProvider = new ClusterProvider(seen);
        this.engine = engine;
        this.peers = node.registryPeers();
        this.permissions = permissions;
        this.pullThrough = new PullThroughCache(new ClusterProvider(node)::cluster, engine::registry);
    }

    public void addTo(Router router) {
        String manifest = "/v2/{name...}/manifests/{reference}";
        String blob = "/v2/{name...}/blobs/{digest}";
        String upload = "/v2/{name...}/blobs/uploads/{id}";
        add(router, "GET", "/v2/", this::version);
        add(router, "GET", "/v2/_catalog", this::catalog);
        add(router, "GET", "/v2/{name...}/tags/list", this::tags);
        add(router, "GET", "/v2/{name...}/referrers/{digest}", this::referrers);
        add(router, "GET", manifest, this::manifest);
        add(router, "HEAD", manifest, this::manifest);
        add(router, "PUT", manifest, this::putManifest);
        add(router, "DELETE", manifest, this::removeManifest);
        add(router, "GET", blob, this::blob);
        add(router, "HEAD", blob, this::blob);
        add(router, "DELETE", blob, this::removeBlob);
        router.addStreamed("POST", "/v2/{name...}/blobs/uploads/", withRegistryErrors(router, this::startUpload));
        router.addStreamed("PATCH", upload, withRegistryErrors(router, this::append));
        router.addStreamed("PUT", upload, withRegistryErrors(router, this::completeUpload));
        add(router, "GET", upload, this::uploadStatus);
        add(router, "DELETE", upload, this::abort);
    }

    private static void add(Router router, String method, String pattern, Router.Endpoint endpoint) {
        router.add(method, pattern, withRegistryErrors(router, endpoint));
    }

    /** Converts an endpoint's failures to OCI Distribution error responses. */
    private static Router.Endpoint withRegistryErrors(Router router, Router.Endpoint endpoint) {
        return call -> {
            try {
                return endpoint.handle(call);
            } catch (DistributionException e) {
                return error(e.status, e.code, String.valueOf(e.getMessage()));
            } catch (Exception e) {
                if (e instanceof IOException && String.valueOf(e.getMessage()).contains("no space left on device")) {
                    return error(507, "UNKNOWN", "the disk of this manager is full: " + e.getMessage());
                }
                Exception told = e instanceof IOException ? new ApiException(500, String.valueOf(e.getMessage())) : e;
                Reply reply = router.errorReply(call.method(), "/v2/", told);
                String text = reply instanceof Reply.Buffered whole
                        ? JsonIn.parse(whole.body().toByteArray()).text("message")
                        : "";
                return error(reply.status(), reply.status() == 403 ? "DENIED" : "UNKNOWN", text);
            }
        };
    }

    /** An error with a code from the OCI Distribution specification. */
    private static final class DistributionException extends RuntimeException {
        private final int status;
        private final String code;

        DistributionException(int status, String code, String message) {
            super(message);
            this.status = status;
            this.code = code;
        }
    }

    static Reply error(int status, String code, String message) {
        byte[] body = JsonOut.object(out -> out.array("errors", List.of(message), (item, text) -> {
            item.text("code", code);
            item.text("message", text);
        }));
        return new Reply.Buffered(
                status, "application/json", UnsafeByteOperations.unsafeWrap(body), Map.of(API, "registry/2.0"));
    }

    private static Reply reply(int status, Map<String, String> headers) {
        Map<String, String> all = new LinkedHashMap<>(headers);
        all.put(API, "registry/2.0");
        return new Reply.Buffered(status, "", ByteString.EMPTY, all);
    }

    private static Reply json(byte[] body, Map<String, String> headers) {
        return new Reply.Buffered(200, "application/json", UnsafeByteOperations.unsafeWrap(body), headers);
    }

    private RegistryStore store() {
        return engine.engine().images().registry();
    }

    /** Returns the latest state. Without a quorum it falls back to the local state, which is sufficient for reads. */
    public static ClusterState latestState(ClusterProvider clusterProvider) {
        try {
            return clusterProvider.cluster().read();
        } catch (CommandException e) {
            if (e.code() != CommandException.Code.UNAVAILABLE) {
                throw e;
            }
            return clusterProvider.cluster().localState();
        }
    }

    private ClusterState state() {
        ClusterState state = latestState(clusterProvider);
        if (!RegistryTable.settings(state).getEnabled()) {
            throw new DistributionException(
                    404,
                    "UNSUPPORTED",
                    "the cluster registry is not enabled; an administrator can enable it with \"skep registry up\"");
        }
        return state;
    }

    private String repository(Call call) {
        String name = call.path("name");
        if (name.length() > REPOSITORY_LENGTH_MAX || !ReferenceGrammar.isPath(name)) {
            throw new DistributionException(400, "NAME_INVALID", "invalid repository name \"" + name + "\"");
        }
        if (call.header(DistributionClient.REDIRECTED_HEADER) != null) {
            throw new DistributionException(
                    403,
                    "DENIED",
                    "redirects from another registry to the cluster registry are not allowed; reference the image directly");
        }
        boolean change = !call.method().equals("GET") && !call.method().equals("HEAD");
        // The pull-through cache pulls anonymously, so its images are public.
        boolean copy = PullThroughCache.origin(clusterProvider.cluster().localState(), name)
                .isPresent();
        Optional<String> refusal = copy && !change ? Optional.empty() : permissions.denialReason(name, change);
        if (refusal.isPresent()) {
            throw new DistributionException(403, "DENIED", refusal.get());
        }
        if (copy && change && !call.method().equals("DELETE")) {
            throw new DistributionException(
                    403,
                    "DENIED",
                    "repository " + name + " belongs to the pull-through cache; push under another name");
        }
        return name;
    }

    private static String digest(String text) {
        if (!Reference.isDigest(text)) {
            throw new DistributionException(
                    400, "DIGEST_INVALID", "invalid digest \"" + text + "\": expected sha256:HEX");
        }
        return text;
    }

    private Reply version(Call call) {
        var _ = state();
        return json(JsonOut.object(_ -> {}), Map.of(API, "registry/2.0"));
    }

    /** Returns one page of a list, with a link to the next page. */
    private static Reply page(Call call, String name, List<String> all, @Nullable String repository) {
        String last = call.query("last");
        int most = PAGE_MAX;
        if (!call.query("n").isEmpty()) {
            try {
                most = Math.clamp(Integer.parseInt(call.query("n")), 0, PAGE_MAX);
            } catch (NumberFormatException e) {
                throw new DistributionException(
                        400, "PAGINATION_NUMBER_INVALID", "invalid n \"" + call.query("n") + "\": expected an integer");
            }
        }
        List<String> rest = all.stream()
                .distinct()
                .sorted()
                .filter(each -> each.compareTo(last) > 0)
                .toList();
        List<String> shown = rest.subList(0, Math.min(most, rest.size()));
        String path = repository == null ? "/v2/_catalog" : "/v2/" + repository + "/tags/list";
        Map<String, String> more = shown.size() < rest.size() && !shown.isEmpty()
                ? Map.of("Link", "<" + path + "?last=" + shown.getLast() + "&n=" + most + ">; rel=\"next\"")
                : Map.of();
        return json(
                JsonOut.object(out -> {
                    if (repository != null) {
                        out.text("name", repository);
                    }
                    out.texts(name, shown);
                }),
                more);
    }

    private Reply catalog(Call call) {
        List<String> names = state().registryImages().values().stream()
                .map(image -> RegistryNames.repository(image.getId()))
                .distinct()
                .filter(permissions::mayRead)
                .toList();
        return page(call, "repositories", names, null);
    }

    private List<RegistryImage> of(ClusterState state, String repository) {
        return state.registryImages().values().stream()
                .filter(image -> RegistryNames.repository(image.getId()).equals(repository))
                .toList();
    }

    private Reply tags(Call call) {
        String repository = repository(call);
        List<RegistryImage> images = of(state(), repository);
        if (images.isEmpty()) {
            throw new DistributionException(404, "NAME_UNKNOWN", "repository " + repository + " not found");
        }
        List<String> tags = images.stream()
                .map(RegistryImage::getId)
                .filter(id -> !RegistryNames.isDigest(id))
                .map(RegistryNames::reference)
                .toList();
        return page(call, "tags", tags, repository);
    }

    private Reply referrers(Call call) throws IOException, InterruptedException {
        String repository = repository(call);
        String subject = digest(call.path("digest"));
        String type = call.query("artifactType");
        List<RegistryImage> referrers = of(state(), repository).stream()
                .filter(image -> RegistryNames.isDigest(image.getId())
                        && image.getSubject().equals(subject)
                        && (type.isEmpty() || type.equals(image.getArtifactType()))
                        && image.getDigest().compareTo(call.query("last")) > 0)
                .sorted(Comparator.comparing(RegistryImage::getDigest))
                .toList();
        Map<String, String> headers = new LinkedHashMap<>();
        if (!type.isEmpty()) {
            headers.put("OCI-Filters-Applied", "artifactType");
        }
        List<Map<String, Object>> found = new ArrayList<>();
        long length = 0;
        for (RegistryImage image : referrers) {
            Map<String, String> annotations = image.getAnnotationsCount() > 0
                    ? image.getAnnotationsMap()
                    : ArtifactManifest.parse("", store().manifest(repository, image.getDigest()))
                            .annotations();
            length += RegistryTable.length(annotations);
            if (!found.isEmpty() && (length > ImageDocument.BYTES_MAX / 2 || found.size() == ImageDocument.INDEX_MAX)) {
                headers.put(
                        "Link",
                        "</v2/" + repository + "/referrers/" + subject + "?last="
                                + referrers.get(found.size() - 1).getDigest() + "&artifactType="
                                + URLEncoder.encode(type, StandardCharsets.UTF_8) + ">; rel=\"next\"");
                break;
            }
            Map<String, Object> each = new LinkedHashMap<>();
            each.put("mediaType", image.getMediaType());
            each.put("digest", image.getDigest());
            each.put("size", image.getSize());
            if (!image.getArtifactType().isEmpty()) {
                each.put("artifactType", image.getArtifactType());
            }
            each.put("annotations", annotations);
            found.add(each);
        }
        byte[] index = JsonOut.object(out -> {
            out.number("schemaVersion", 2);
            out.text("mediaType", MediaTypes.OCI_INDEX);
            out.tree("manifests", found);
        });
        return new Reply.Buffered(200, MediaTypes.OCI_INDEX, UnsafeByteOperations.unsafeWrap(index), headers);
    }

    private static RegistryImage find(ClusterState state, String repository, String reference) {
        RegistryImage image = state.registryImages().get(RegistryNames.of(repository, reference));
        if (image == null) {
            throw new DistributionException(
                    404, "MANIFEST_UNKNOWN", "manifest " + reference + " not found in repository " + repository);
        }
        return image;
    }

    private Reply manifest(Call call) throws IOException, InterruptedException {
        String repository = repository(call);
        String reference = call.path("reference");
        ClusterState state = state();
        Optional<Repository.RawManifest> fresh = pullThrough.manifest(state, repository, reference);
        if (fresh.isPresent()) {
            ContentDescriptor content = fresh.get().descriptor();
            return manifest(content.mediaType(), content.digest(), fresh.get().bytes());
        }
        RegistryImage image = find(state, repository, reference);
        byte[] bytes = store().manifest(repository, image.getDigest());
        return manifest(image.getMediaType(), image.getDigest(), UnsafeByteOperations.unsafeWrap(bytes));
    }

    private static Reply manifest(String mediaType, String digest, ByteString bytes) {
        return new Reply.Buffered(
                200, mediaType, bytes, Map.of(DIGEST, digest, "Etag", "\"" + digest + "\"", API, "registry/2.0"));
    }

    private Reply putManifest(Call call) throws IOException, InterruptedException {
        String repository = repository(call);
        String reference = call.path("reference");
        var _ = state();
        byte[] bytes = call.body().toByteArray();
        String digest = Digests.of(bytes);
        if (reference.indexOf(':') >= 0 && !reference.equals(digest)) {
            throw new DistributionException(
                    400,
                    "DIGEST_INVALID",
                    "digest mismatch: manifest uploaded as " + reference + " has digest " + digest);
        }
        if (!reference.equals(digest) && !ReferenceGrammar.isTag(reference)) {
            throw new DistributionException(
                    400,
                    "MANIFEST_INVALID",
                    "invalid tag \"" + reference + "\": expected " + ReferenceGrammar.TAG_SYNTAX);
        }
        ArtifactManifest document =
                parse(Optional.ofNullable(call.header("Content-Type")).orElse(""), bytes);
        requireReferencedBlobs(repository, document);
        RegistryStore.StoredManifest stored = store().putManifest(repository, document, bytes);
        var _ = peers.replicate(repository, digest, REPLICATION_TIMEOUT);
        RegistryImage image = RegistryTable.put(clusterProvider.cluster(), repository, reference, stored, false);
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put("Location", "/v2/" + repository + "/manifests/" + digest);
        headers.put(DIGEST, digest);
        if (!image.getSubject().isEmpty()) {
            headers.put("OCI-Subject", image.getSubject());
        }
        return reply(201, headers);
    }

    private static ArtifactManifest parse(String contentType, byte[] bytes) {
        if (bytes.length > ImageDocument.BYTES_MAX) {
            throw new DistributionException(
                    413, "MANIFEST_INVALID", "the manifest is larger than " + ImageDocument.BYTES_MAX + " bytes");
        }
        ArtifactManifest document;
        try {
            document = ArtifactManifest.parse(contentType, bytes);
        } catch (IOException e) {
            throw new DistributionException(400, "MANIFEST_INVALID", String.valueOf(e.getMessage()));
        }
        if (document.artifactType().length() > MEDIA_TYPE_LENGTH_MAX) {
            throw new DistributionException(
                    400,
                    "MANIFEST_INVALID",
                    "the artifact type is longer than " + MEDIA_TYPE_LENGTH_MAX + " characters");
        }
        if (document.manifests().size() > ImageDocument.INDEX_MAX) {
            throw new DistributionException(
                    400, "MANIFEST_INVALID", "the index lists more than " + ImageDocument.INDEX_MAX + " manifests");
        }
        return document;
    }

    /** Rejects a manifest that could never be pulled or copied to another manager. */
    private void requireReferencedBlobs(String repository, ArtifactManifest document) {
        for (ContentDescriptor part : Stream.concat(document.blobs().stream(), document.manifests().stream())
                .toList()) {
            long size = store().size(repository, part.digest())
                    .orElseThrow(() -> new DistributionException(
                            400,
                            "MANIFEST_BLOB_UNKNOWN",
                            "manifest references " + part.digest() + ", which was not uploaded to repository "
                                    + repository));
            if (size != part.size()) {
                throw new DistributionException(
                        400,
                        "MANIFEST_INVALID",
                        "size mismatch for " + part.digest() + ": manifest declares " + part.size()
                                + " bytes, actual size is " + size);
            }
        }
    }

    private Reply removeBlob(Call call) {
        var _ = repository(call);
        throw new DistributionException(
                405,
                "UNSUPPORTED",
                "deleting individual blobs is not supported; delete the manifests that reference them");
    }

    private Reply removeManifest(Call call) {
        String repository = repository(call);
        ClusterState state = state();
        RegistryTable.remove(clusterProvider.cluster(), state, find(state, repository, call.path("reference")));
        return reply(202, Map.of());
    }

    private Reply blob(Call call) throws IOException, InterruptedException {
        String repository = repository(call);
        String digest = digest(call.path("digest"));
        var _ = state();
        Optional<Long> known = store().size(repository, digest);
        if (known.isEmpty()) {
            return proxyBlob(call, repository, digest);
        }
        long size = known.get();
        long from = 0;
        long end = size;
        String asked = call.header("Range");
        Matcher range = RANGE.matcher(asked == null ? "" : asked);
        if (range.matches()) {
            from = Long.parseLong(range.group(1));
            end = range.group(2).isEmpty() ? size : Math.min(size, Long.parseLong(range.group(2)) + 1);
            if (from >= end) {
                throw new DistributionException(
                        416, "SIZE_INVALID", "range not satisfiable: " + digest + " has " + size + " bytes");
            }
        }
        Map<String, String> headers = new LinkedHashMap<>();
        headers.put(DIGEST, digest);
        headers.put(API, "registry/2.0");
        headers.put("Accept-Ranges", "bytes");
        headers.put(HttpHeaderNames.CONTENT_LENGTH.toString(), Long.toString(end - from));
        if (range.matches()) {
            headers.put("Content-Range", "bytes " + from + "-" + (end - 1) + "/" + size);
        }
        if (call.method().equals("HEAD")) {
            return new Reply.Buffered(200, BYTES, ByteString.EMPTY, headers);
        }
        long first = from;
        long count = end - from;
        return new Reply.Streamed(
                range.matches() ? 206 : 200,
                BYTES,
                headers,
                out -> store().copy(digest, first, count, new ResponseOutputStream(out)));
    }

    /** Proxies a blob from another manager or an upstream registry. Its length is not known in advance. */
    private Reply proxyBlob(Call call, String repository, String digest) throws InterruptedException {
        InputStream in;
        try {
            in = open(repository, digest);
        } catch (IOException e) {
            throw new DistributionException(404, "BLOB_UNKNOWN", String.valueOf(e.getMessage()));
        }
        if (call.method().equals("HEAD")) {
            closeQuietly(in);
            // A HEAD precedes a push. Reporting the blob as missing makes the client upload a replica to this manager.
            throw new DistributionException(
                    404, "BLOB_UNKNOWN", "blob " + digest + " is not replicated to this manager yet");
        }
        return new Reply.Streamed(200, BYTES, Map.of(DIGEST, digest, API, "registry/2.0"), out -> {
            try (in) {
                in.transferTo(new ResponseOutputStream(out));
            }
        });
    }

    private InputStream open(String repository, String digest) throws IOException, InterruptedException {
        try {
            return store().open(repository, digest, 0);
        } catch (IOException e) {
            return pullThrough
                    .upstream(clusterProvider.cluster().localState(), repository)
                    .orElseThrow(() -> e)
                    .download(digest, 0)
                    .in();
        }
    }

    private static void closeQuietly(InputStream in) {
        try {
            in.close();
        } catch (IOException _) {
            // The stream's content is not needed.
        }
    }

    private RegistryStore.Upload upload(Call call) {
        RegistryStore.Upload upload = new RegistryStore.Upload(repository(call), call.path("id"));
        var _ = state();
        return upload;
    }

    /** Returns how many bytes of an upload have arrived. */
    private long offset(RegistryStore.Upload upload) {
        return Optional.of(upload)
                .filter(each -> UPLOAD.matcher(each.id()).matches())
                .flatMap(store()::uploadedBytes)
                .orElseThrow(() ->
                        new DistributionException(404, "BLOB_UPLOAD_UNKNOWN", "upload " + upload.id() + " not found"));
    }

    private static Reply progress(int status, RegistryStore.Upload upload, long end) {
        return reply(
                status,
                Map.of(
                        "Location",
                        "/v2/" + upload.repository() + "/blobs/uploads/" + upload.id(),
                        "Docker-Upload-Uuid",
                        upload.id(),
                        "Range",
                        "0-" + Math.max(0, end - 1)));
    }

    private static Reply stored(String repository, String digest) {
        return reply(201, Map.of("Location", "/v2/" + repository + "/blobs/" + digest, DIGEST, digest));
    }

    private Reply startUpload(Call call) throws IOException, InterruptedException {
        String repository = repository(call);
        var _ = state();
        RegistryStore store = store();
        if (!call.query("mount").isEmpty()) {
            String digest = digest(call.query("mount"));
            String from = call.query("from");
            if (ReferenceGrammar.isPath(from) && permissions.mayRead(from) && store.mount(digest, from, repository)) {
                return stored(repository, digest);
            }
        }
        if (!call.query("digest").isEmpty()) {
            String digest = digest(call.query("digest"));
            return completeUpload(call, store.startUpload(repository), digest);
        }
        return progress(202, store.startUpload(repository), 0);
    }

    private long append(Call call, RegistryStore.Upload upload) throws IOException, InterruptedException {
        long offset = offset(upload);
        String range = call.header("Content-Range");
        Matcher chunk = CHUNK.matcher(range == null ? "" : range);
        if (chunk.matches() && Long.parseLong(chunk.group(1)) != offset) {
            throw new DistributionException(
                    416, "BLOB_UPLOAD_INVALID", "invalid upload offset " + chunk.group(1) + ": expected " + offset);
        }
        return store().append(upload, offset, call.input());
    }

    private Reply append(Call call) throws IOException, InterruptedException {
        RegistryStore.Upload upload = upload(call);
        return progress(202, upload, append(call, upload));
    }

    private Reply completeUpload(Call call) throws IOException, InterruptedException {
        return completeUpload(call, upload(call), digest(call.query("digest")));
    }

    private Reply completeUpload(Call call, RegistryStore.Upload upload, String digest)
            throws IOException, InterruptedException {
        long end = append(call, upload);
        try {
            store().commitUpload(upload, digest);
        } catch (IOException e) {
            if (String.valueOf(e.getMessage()).contains("unexpected commit digest")) {
                throw new DistributionException(
                        400,
                        "DIGEST_INVALID",
                        "digest mismatch: the " + end + " uploaded bytes do not match " + digest);
            }
            throw e;
        }
        return stored(upload.repository(), digest);
    }

    private Reply uploadStatus(Call call) {
        RegistryStore.Upload upload = upload(call);
        return progress(204, upload, offset(upload));
    }

    private Reply abort(Call call) {
        RegistryStore.Upload upload = upload(call);
        var _ = offset(upload);
        store().abortUpload(upload);
        return reply(204, Map.of());
    }
}
