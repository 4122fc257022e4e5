package io.skep.api.auth;

import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.backend.TaskContainers;
import io.skep.api.http.ApiException;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.api.login.DashboardEndpoints;
import io.skep.api.login.UserEndpoints;
import io.skep.common.ControlCharacters;
import io.skep.common.JsonTree;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ApiCaller;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Instant;
import java.time.format.DateTimeParseException;
import java.time.temporal.ChronoUnit;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Records mutating API requests on this node, one JSON line each, in files that only root can read.
 *
 * <p>An entry contains names but no payload: no secret value, command or environment. Rejected requests go to separate
 * files, so that they cannot rotate real changes out of the log. If an entry cannot be written, the error is logged and
 * the request is still served. Thread-safe.
 */
public final class AuditLog {
    private static final Logger LOG = LoggerFactory.getLogger(AuditLog.class);
    private static final long FILE_BYTES_MAX = 10L << 20;
    private static final int NAME_LENGTH_MAX = 256;

    /** Long enough for the largest rule that can be granted. */
    private static final int RULE_LENGTH_MAX = 32 << 10;

    /** The route that changes the rules. */
    private static final String ACCESS_CHANGE = "POST /skep/access";

    /** Routes that change nothing, regardless of their HTTP method and required permission. */
    private static final Set<String> READ_ONLY_ROUTES = Set.of(
            "POST /skep/access/check",
            "POST /skep/stacks/check",
            "POST /skep/files/missing",
            "POST /containers/{id}/wait",
            "POST /containers/{id}/resize",
            "POST /exec/{id}/resize",
            "GET /exec/{id}/json",
            "GET /containers/{id}/top");

    private final Path file;
    private final RotatingLineFile changes;
    private final RotatingLineFile refusals;
    private final Forwarder copy;

    /** Forwards each entry to another destination. Must not block. */
    @FunctionalInterface
    public interface Forwarder {
        void send(Instant time, String line);
    }

    /** Creates a log without a forwarder, for reading entries. */
    public AuditLog(Path file) {
        this(file, (_, _) -> {});
    }

    public AuditLog(Path file, Forwarder copy) {
        this(file, FILE_BYTES_MAX, copy);
    }

    AuditLog(Path file, long bytesMax, Forwarder copy) {
        this.file = file;
        this.changes = new RotatingLineFile(file, bytesMax);
        this.refusals = new RotatingLineFile(file.resolveSibling("refused-" + file.getFileName()), bytesMax);
        this.copy = copy;
    }

    /** Returns whether a route changes who has access. */
    static boolean changesAccess(String route) {
        return route.equals(ACCESS_CHANGE)
                || ((route.contains(" " + DashboardEndpoints.PATH) || route.contains(" " + UserEndpoints.PATH))
                        && isAudited(route));
    }

    /**
     * Returns whether a route is audited: it changes state, searches logs, or accesses a container's processes or
     * files.
     */
    static boolean isAudited(String route) {
        boolean reads = route.startsWith("GET ") || route.startsWith("HEAD ");
        return !READ_ONLY_ROUTES.contains(route)
                && (!reads
                        || route.equals("GET /skep/logs/{names}")
                        || RoutePermissions.required(route) == RoutePermissions.Permission.EXEC);
    }

    /**
     * Returns the name of a request's target object. Call it before the request runs, which may remove the object.
     *
     * @param body the request body, used only to describe the target
     */
    static String describeTarget(@Nullable ClusterAccess cluster, Router.RouteMatch match, byte[] body) {
        if (!match.pathParameters().isEmpty()) {
            String given = match.pathParameters().getFirst();
            String name = cluster == null ? given : name(cluster.localState(), match.route(), given);
            return bounded(name.equals(given) ? given : name + " (" + given + ")");
        }
        try {
            return body.length == 0 ? "" : describeTarget(match.route(), JsonIn.parse(body));
        } catch (ApiException e) {
            LOG.trace("audit: failed to parse request body", e);
            return "";
        }
    }

    /** Returns the file and the backup that a request about a volume's files names, as options. */
    static String describeFile(String route, String uri) {
        StringBuilder text = new StringBuilder();
        if (route.contains(" /skep/volumes/{name}/files")) {
            try {
                new QueryStringDecoder(uri).parameters().forEach((name, values) -> {
                    if (name.matches("path|at|cluster") && !values.getFirst().isEmpty()) {
                        text.append(" --" + name + " " + bounded(values.getFirst(), RULE_LENGTH_MAX));
                    }
                });
            } catch (IllegalArgumentException e) {
                LOG.trace("audit: failed to parse query", e);
            }
        }
        return text.toString();
    }

    /** Reads the body as its endpoint does, so that no spelling of a key hides a change from the log. */
    private static String describeTarget(String route, JsonIn body) {
        if (route.equals(ACCESS_CHANGE)) {
            return bounded(accessChange(body), RULE_LENGTH_MAX);
        }
        if (route.equals("POST " + DashboardEndpoints.PATH)) {
            return bounded(body.text("Name")) + (body.flag("Public") ? " --public" : "");
        }
        if (route.equals("POST " + UserEndpoints.PATH)) {
            return bounded(
                    "add " + body.text("User") + " --role " + body.text("Role") + scopeOptions(body), RULE_LENGTH_MAX);
        }
        if (route.equals("POST " + DashboardEndpoints.LOGINS)) {
            String role = body.has("Role") ? body.text("Role") : "viewer";
            return bounded("invite " + body.text("User") + " --role " + role + scopeOptions(body), RULE_LENGTH_MAX);
        }
        if (route.equals("POST /skep/registry")) {
            return bounded(
                    body.has("Remove")
                            ? "remove " + body.text("Remove")
                            : "enabled: " + (body.has("Enabled") ? body.flag("Enabled") : "unchanged")
                                    + (body.flag("RemoveImages") ? ", remove all images" : ""));
        }
        return bounded(body.text("Name"));
    }

    /** Describes a change in the arguments of {@code skep access}. */
    private static String accessChange(JsonIn body) {
        if (body.has("Grant")) {
            JsonIn rule = body.object("Grant");
            return "grant " + rule.text("Subject") + " " + rule.text("Role") + scopeOptions(rule);
        }
        if (body.has("RevokeCertificate")) {
            JsonIn certificate = body.object("RevokeCertificate");
            return "revoke certificate " + certificate.text("Fingerprint") + " of " + certificate.text("Name");
        }
        if (body.has("Revoke")) {
            return "revoke " + body.text("Revoke");
        }
        return body.has("Enabled") ? "enabled: " + body.flag("Enabled") : "";
    }

    private static String scopeOptions(JsonIn rule) {
        StringBuilder text = new StringBuilder();
        rule.texts("Stacks").forEach(each -> text.append(" --stack ").append(each));
        rule.texts("Labels").forEach(each -> text.append(" --label ").append(each));
        rule.texts("Nodes").forEach(each -> text.append(" --node ").append(each));
        rule.texts("Allowed").forEach(each -> text.append(" --allow ").append(each));
        return text.toString();
    }

    private static String name(ClusterState state, String route, String given) {
        try {
            return switch (route.replace("/skep/services/", "/services/").split("/", 3)[1]) {
                case "services" -> Kind.SERVICE.name(ObjectLookup.find(state, Kind.SERVICE, given));
                case "secrets" -> Kind.SECRET.name(ObjectLookup.find(state, Kind.SECRET, given));
                case "configs" -> Kind.CONFIG.name(ObjectLookup.find(state, Kind.CONFIG, given));
                case "networks" -> Kind.NETWORK.name(ObjectLookup.find(state, Kind.NETWORK, given));
                case "nodes" -> ObjectLookup.nodeName(ObjectLookup.find(state, Kind.NODE, given));
                case "containers" -> {
                    TaskContainers.TaskContainer found = TaskContainers.find(state, given);
                    yield found == null ? given : ObjectLookup.taskName(state, found.task());
                }
                default -> given;
            };
        } catch (ApiException e) {
            return given;
        }
    }

    private static String bounded(String text) {
        return bounded(text, NAME_LENGTH_MAX);
    }

    private static String bounded(String text, int length) {
        return text.length() <= length ? text : text.substring(0, length) + "…";
    }

    /**
     * Appends an entry.
     *
     * @param caller null for an administrator on the local socket
     * @param from the caller's address, or empty
     */
    void add(@Nullable ApiCaller caller, String from, String route, String object, int status) {
        Instant now = Instant.now().truncatedTo(ChronoUnit.MILLIS);
        byte[] json = JsonOut.object(out -> {
            out.text("time", now.toString());
            out.text("user", caller == null ? "" : caller.getName());
            out.texts("groups", caller == null ? List.of() : caller.getGroupsList());
            out.text("from", caller == null ? "socket" : from);
            out.text("action", route);
            out.text("object", object);
            out.number("status", status);
        });
        String line = ControlCharacters.escape(new String(json, StandardCharsets.UTF_8));
        copy.send(now, line);
        try {
            write(status >= 400 && status < 500 ? refusals : changes, line.getBytes(StandardCharsets.UTF_8));
        } catch (IOException e) {
            LOG.error("audit: failed to write entry for {} to {}: {}", route, file, e.getMessage());
        }
    }

    private synchronized void write(RotatingLineFile lines, byte[] line) throws IOException {
        lines.add(line);
    }

    /** Returns the last matching entries, oldest first. */
    synchronized List<Map<?, ?>> tail(int count, Predicate<Map<?, ?>> wanted) throws IOException {
        List<Map<?, ?>> found = new ArrayList<>();
        for (RotatingLineFile lines : List.of(refusals, changes)) {
            Deque<Map<?, ?>> last = new ArrayDeque<>();
            lines.forEach(line -> {
                Map<?, ?> entry = entry(line);
                if (entry != null && wanted.test(entry)) {
                    last.addLast(entry);
                    if (last.size() > count) {
                        last.removeFirst();
                    }
                }
            });
            found.addAll(last);
        }
        found.sort(Comparator.comparing(AuditLog::time));
        return found.subList(Math.max(0, found.size() - count), found.size());
    }

    private static Instant time(Map<?, ?> entry) {
        try {
            return Instant.parse(String.valueOf(entry.get("time")));
        } catch (DateTimeParseException _) {
            return Instant.EPOCH;
        }
    }

    /** Returns null for a line truncated by a power loss. */
    private static @Nullable Map<?, ?> entry(String line) {
        try {
            return JsonTree.read(line.getBytes(StandardCharsets.UTF_8)) instanceof Map<?, ?> entry ? entry : null;
        } catch (IOException e) {
            return null;
        }
    }
}
