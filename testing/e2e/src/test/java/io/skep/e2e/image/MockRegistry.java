package io.skep.e2e.image;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.sun.net.httpserver.Headers;
import io.skep.common.Digests;
import io.skep.e2e.image.RegistryContent.Item;
import io.skep.e2e.image.RegistryProfile.Refusal;
import java.io.ByteArrayOutputStream;
import java.net.URI;
import java.net.URLDecoder;
import java.util.ArrayList;
import java.util.Base64;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.UUID;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * One public registry with its token server and its blob storage, as one client sees them. The user bee, with the
 * password honey, may push to {@code bee/*}. Anyone may pull, except from {@code bee/private*}.
 */
final class MockRegistry {
    static final String IDENTITY_TOKEN = "wax";
    static final Refusal EXPIRED = new Refusal(401, "", "token has expired");
    static final Refusal PULL_LIMIT = new Refusal(429, "TOOMANYREQUESTS", "You have reached your pull rate limit");
    static final Refusal UNKNOWN_MANIFEST = new Refusal(404, "MANIFEST_UNKNOWN", "manifest unknown");
    static final Refusal NO_TOKEN = new Refusal(401, "UNAUTHORIZED", "authentication required");

    /** GET requests for its manifests count against a pull limit that is used up. */
    static final String LIMITED = "public/limited";

    private static final Pattern PATH = Pattern.compile("/v2/(.+)/(manifests|blobs/uploads|blobs)/([^/]*)");

    /** An HTTP request, with the parameters of its query and of a form in its body. */
    static final class Request {
        final String method;
        final URI uri;
        final Headers headers;
        final byte[] body;
        final List<Map.Entry<String, String>> parameters = new ArrayList<>();

        Request(String method, URI uri, Headers headers, byte[] body) {
            this.method = method;
            this.uri = uri;
            this.headers = headers;
            this.body = body;
            String form = header("Content-Type").startsWith("application/x-www-form") ? new String(body, UTF_8) : "";
            for (String each : ((uri.getRawQuery() == null ? "" : uri.getRawQuery()) + "&" + form).split("&", -1)) {
                if (!each.isEmpty()) {
                    String[] parts = each.split("=", 2);
                    parameters.add(Map.entry(parts[0], URLDecoder.decode(parts[1], UTF_8)));
                }
            }
        }

        String header(String name) {
            return String.join(", ", headers.getOrDefault(name, List.of()));
        }

        String parameter(String name) {
            return String.join(
                    " ",
                    parameters.stream()
                            .filter(each -> each.getKey().equals(name))
                            .map(Map.Entry::getValue)
                            .toList());
        }
    }

    /** An HTTP response. */
    static final class Response {
        final int status;
        final byte[] body;
        final Map<String, String> headers = new HashMap<>(Map.of("Docker-Distribution-Api-Version", "registry/2.0"));

        private Response(int status) {
            this.status = status;
            this.body = new byte[0];
        }

        private Response(int status, String mediaType, byte[] body) {
            this.status = status;
            this.body = body;
            headers.put("Content-Type", mediaType);
        }

        private Response with(String name, String value) {
            headers.put(name, value);
            return this;
        }
    }

    final RegistryProfile profile;
    final RegistryContent content;

    /** What each token allows, as "REPOSITORY:ACTION". */
    private final Map<String, Set<String>> tokens = new HashMap<>();

    private final Map<String, ByteArrayOutputStream> uploads = new HashMap<>();

    MockRegistry(RegistryProfile profile) {
        this.profile = profile;
        this.content = new RegistryContent(profile.domain);
    }

    static List<String> hostNames(RegistryProfile profile) {
        return List.of(profile.server, URI.create(profile.realm).getHost(), profile.storage);
    }

    /** Describes the credentials of a request, without their random parts. */
    synchronized String credentials(Request request) {
        String header = request.header("Authorization");
        if (header.startsWith("Basic ")) {
            return new String(Base64.getDecoder().decode(header.substring("Basic ".length())), UTF_8);
        }
        return header.isEmpty()
                ? "anonymous"
                : "token" + String.valueOf(tokens.get(header)).replace(", ", ",");
    }

    synchronized Response answer(Request request) {
        String path = request.uri.getPath();
        if (request.uri.getHost().equals(profile.storage)) {
            return download(request);
        }
        if (profile.realm.equals("https://" + request.uri.getHost() + path)) {
            return issueToken(request);
        }
        Set<String> allowed = tokens.get(request.header("Authorization"));
        if (path.equals("/v2/")) {
            String placeholder = profile == RegistryProfile.GHCR ? ",scope=\"repository:user/image:pull\"" : "";
            return allowed == null ? challenge(NO_TOKEN, placeholder) : json(200, "{}");
        }
        Matcher route = PATH.matcher(path);
        if (!route.matches()) {
            return new Response(404);
        }
        String repository = route.group(1);
        boolean reads = request.method.equals("GET") || request.method.equals("HEAD");
        String scope = ",scope=\"repository:" + repository + (reads ? ":pull\"" : ":pull,push\"");
        if (allowed == null) {
            return challenge(NO_TOKEN, scope);
        }
        if (!allowed.contains(repository + (reads ? ":pull" : ":push"))) {
            return switch (profile) {
                case HUB -> challenge(profile.notAllowed, scope + ",error=\"insufficient_scope\"");
                case QUAY -> challenge(profile.notAllowed, scope);
                case GHCR -> refuse(profile.notAllowed);
            };
        }
        return switch (route.group(2)) {
            case "manifests" ->
                reads ? manifest(request, repository, route.group(3)) : store(request, repository, route.group(3));
            case "blobs" -> blob(request, repository, route.group(3));
            default ->
                request.method.equals("POST")
                        ? startUpload(request, repository, allowed)
                        : upload(request, repository, route.group(3));
        };
    }

    private Response issueToken(Request request) {
        String shown = request.method.equals("POST") ? request.parameter("refresh_token") : credentials(request);
        boolean known = shown.equals("bee:honey") || shown.equals(IDENTITY_TOKEN);
        if (!request.parameter("service").equals(profile.service)) {
            return refuse(new Refusal(400, "INVALID_REQUEST", "unknown service"));
        }
        if (!known && !shown.equals("anonymous")) {
            return refuse(shown.equals("bee:expired") ? EXPIRED : profile.wrongPassword);
        }
        Set<String> allowed = new TreeSet<>();
        for (String scope : request.parameter("scope").split(" ", -1)) {
            if (scope.isEmpty()) {
                continue;
            }
            String[] parts = scope.split(":", 3);
            boolean readable = !parts[1].equals("user/image") && (known || !parts[1].startsWith("bee/private"));
            if (!readable && profile == RegistryProfile.GHCR) {
                return refuse(parts[1].equals("user/image") ? profile.wrongPassword : NO_TOKEN);
            }
            for (String action : parts[2].split(",", -1)) {
                if (action.equals("pull") ? readable : known && parts[1].startsWith("bee/")) {
                    allowed.add(parts[1] + ":" + action);
                }
            }
        }
        String token = UUID.randomUUID().toString();
        tokens.put("Bearer " + token, allowed);
        return json(
                200,
                profile == RegistryProfile.HUB
                        ? "{\"token\":\"%s\",\"access_token\":\"%s\",\"expires_in\":300}".formatted(token, token)
                        : "{\"token\":\"%s\"}".formatted(token));
    }

    private Response manifest(Request request, String repository, String version) {
        if (repository.equals(LIMITED) && request.method.equals("GET")) {
            return refuse(PULL_LIMIT);
        }
        return content.find(repository, version)
                .filter(item -> request.header("Accept").contains(item.mediaType))
                .map(MockRegistry::serve)
                .orElseGet(() -> refuse(UNKNOWN_MANIFEST));
    }

    private Response store(Request request, String repository, String version) {
        String own = Digests.of(request.body);
        Matcher digests = RegistryRecording.DIGEST.matcher(new String(request.body, UTF_8));
        while (digests.find()) {
            if (content.find(repository, digests.group()).isEmpty()) {
                return refuse(new Refusal(400, "MANIFEST_BLOB_UNKNOWN", "blob unknown to registry"));
            }
        }
        Item item = new Item("MANIFEST", request.header("Content-Type"), request.body);
        content.tag(repository, version, content.add(repository, item));
        return created(repository + "/manifests/", own);
    }

    private Response blob(Request request, String repository, String digest) {
        Optional<Item> item = content.find(repository, digest);
        if (item.isEmpty()) {
            return refuse(new Refusal(404, "BLOB_UNKNOWN", "blob unknown to registry"));
        }
        return request.method.equals("HEAD")
                ? serve(item.get())
                : new Response(profile == RegistryProfile.QUAY ? 302 : 307)
                        .with(
                                "Location",
                                "https://%s/%s/%s?signature=a%%2Fb%%3D".formatted(profile.storage, repository, digest));
    }

    /** Object stores reject a signed URL that was encoded again, or that comes with other credentials. */
    private Response download(Request request) {
        if (!"signature=a%2Fb%3D".equals(request.uri.getRawQuery()) || request.headers.containsKey("Authorization")) {
            return new Response(400);
        }
        String path = request.uri.getPath();
        int slash = path.lastIndexOf('/');
        Item item = content.find(path.substring(1, slash), path.substring(slash + 1))
                .orElseThrow();
        return new Response(200, "application/octet-stream", item.bytes);
    }

    private Response startUpload(Request request, String repository, Set<String> allowed) {
        Optional<Item> mounted = content.find(request.parameter("from"), request.parameter("mount"))
                .filter(_ -> allowed.contains(request.parameter("from") + ":pull"));
        if (mounted.isPresent()) {
            return created(
                    repository + "/blobs/",
                    content.add(repository, mounted.get()).digest());
        }
        String id = UUID.randomUUID().toString();
        uploads.put(id, new ByteArrayOutputStream());
        return accepted(repository, id, 0);
    }

    private Response upload(Request request, String repository, String id) {
        ByteArrayOutputStream received = uploads.get(id);
        if (received == null
                || (profile == RegistryProfile.HUB
                        && request.parameter("_state").isEmpty())) {
            return refuse(new Refusal(404, "BLOB_UPLOAD_UNKNOWN", "blob upload unknown to registry"));
        }
        received.writeBytes(request.body);
        if (request.method.equals("PATCH")) {
            return accepted(repository, id, received.size());
        }
        uploads.remove(id);
        if (request.method.equals("DELETE")) {
            return new Response(204);
        }
        byte[] bytes = received.toByteArray();
        if (!Digests.of(bytes).equals(request.parameter("digest"))) {
            return refuse(new Refusal(400, "DIGEST_INVALID", "provided digest did not match uploaded content"));
        }
        Item item = new Item(bytes[0] == '{' ? "CONFIG" : "LAYER", "application/octet-stream", bytes);
        return created(repository + "/blobs/", content.add(repository, item).digest());
    }

    private Response accepted(String repository, String id, int size) {
        String path = "/v2/" + repository + "/blobs/uploads/" + id;
        String location = switch (profile) {
            case HUB -> "https://" + profile.server + path + "?_state=opaque";
            case GHCR -> path;
            case QUAY -> "https://" + profile.server + path;
        };
        return new Response(202)
                .with("Location", location)
                .with("Docker-Upload-UUID", id)
                .with("Range", "0-" + Math.max(0, size - 1));
    }

    private static Response created(String path, String digest) {
        return new Response(201).with("Location", "/v2/" + path + digest).with("Docker-Content-Digest", digest);
    }

    private static Response serve(Item item) {
        return new Response(200, item.mediaType, item.bytes).with("Docker-Content-Digest", item.digest());
    }

    private Response challenge(Refusal refusal, String more) {
        return refuse(refusal)
                .with(
                        "WWW-Authenticate",
                        "Bearer realm=\"%s\",service=\"%s\"%s".formatted(profile.realm, profile.service, more));
    }

    private static Response refuse(Refusal refusal) {
        return json(refusal.status(), refusal.json());
    }

    private static Response json(int status, String text) {
        return new Response(status, "application/json", text.getBytes(UTF_8));
    }
}
