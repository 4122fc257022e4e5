package io.skep.e2e.image;

import io.skep.e2e.image.MockRegistry.Request;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * What a registry saw of one operation of one engine, and what the engine told its client. It is a list of facts, in
 * which digests and upload IDs are replaced by their roles. The order of requests is left out, because engines work in
 * parallel, and so is that of the actions in a scope.
 */
final class RegistryRecording {
    static final Pattern DIGEST = Pattern.compile("sha256:[0-9a-f]{64}");

    private static final Pattern UPLOAD = Pattern.compile("(?<=/uploads/)[0-9a-f-]{36}");

    /** Headers that are part of a request's own fact. */
    private static final Set<String> DESCRIBED = Set.of("host", "authorization");

    /** A parameter that says what User-Agent does, and is compared with the headers. */
    private static final String CLIENT_ID = "client_id";

    private final List<String> facts = new ArrayList<>();

    /** The headers by kind of request, such as "GET manifest". */
    private final Map<String, Set<String>> headers = new TreeMap<>();

    private final String outcome;

    /** A request, and the status of its response. */
    record Exchange(Request request, int status) {}

    /** Describes the exchanges of an operation that has ended, so that the roles of pushed blobs are known. */
    RegistryRecording(MockRegistry registry, List<Exchange> exchanges, String outcome) {
        this.outcome = outcome;
        facts.add("result " + outcome.split(":", 2)[0]);
        for (Exchange exchange : exchanges) {
            Request request = exchange.request();
            String kind = request.method + " " + kind(registry.profile, request);
            String parameters = request.parameters.stream()
                    .filter(each -> !each.getKey().equals(CLIENT_ID))
                    .map(each -> " " + each.getKey() + "=" + each.getValue().replace(":push,pull", ":pull,push"))
                    .sorted()
                    .collect(Collectors.joining());
            String path = UPLOAD.matcher(request.uri.getPath()).replaceAll("ID");
            String fact = "%s %s%s%s as %s: %d"
                    .formatted(
                            kind,
                            path,
                            parameters,
                            request.body.length > 0 ? " with a body" : "",
                            registry.credentials(request),
                            exchange.status());
            facts.add(DIGEST.matcher(fact).replaceAll(digest -> registry.content.role(digest.group())));
            headers.computeIfAbsent(kind, _ -> new TreeSet<>()).addAll(headers(request));
        }
    }

    private static String kind(RegistryProfile profile, Request request) {
        String path = request.uri.getPath();
        if (request.uri.getHost().equals(profile.storage)) {
            return "storage";
        } else if (profile.realm.endsWith(request.uri.getHost() + path)) {
            return "token";
        } else if (path.contains("/uploads/")) {
            return "upload";
        } else if (path.contains("/blobs/")) {
            return "blob";
        }
        return path.contains("/manifests/") ? "manifest" : "base";
    }

    private static List<String> headers(Request request) {
        List<String> all = new ArrayList<>();
        for (String each : request.headers.keySet()) {
            String name = each.toLowerCase(Locale.ROOT);
            String value = request.header(each);
            if (name.equals("accept")) {
                Arrays.stream(value.split(", *", -1)).forEach(type -> all.add("accept: " + type));
            } else if (name.equals("content-length")) {
                all.add(name + (value.equals("0") ? ": 0" : ": SIZE"));
            } else if (!DESCRIBED.contains(name)) {
                all.add(name + ": " + value);
            }
        }
        if (!request.parameter(CLIENT_ID).isEmpty()) {
            all.add(CLIENT_ID + ": " + request.parameter(CLIENT_ID));
        }
        return all;
    }

    /** Returns the engine's HTTP status; after a failure also a colon and its message. */
    String outcome() {
        return outcome;
    }

    /**
     * Returns the facts that another recording lacks or has less often. Headers are compared for the kinds of request
     * that both have.
     */
    Stream<String> without(RegistryRecording other) {
        List<String> left = new ArrayList<>(facts);
        other.facts.forEach(left::remove);
        headers.forEach((kind, own) -> own.stream()
                .filter(header -> !other.headers.getOrDefault(kind, own).contains(header))
                .forEach(header -> left.add("header of " + kind + " " + header)));
        return left.stream();
    }
}
