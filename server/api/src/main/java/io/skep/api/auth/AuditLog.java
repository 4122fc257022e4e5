package io.skep.api.auth;

import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.api.backend.TaskContainers;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.ApiRoute;
import io.skep.apitypes.access.AccessChange;
import io.skep.apitypes.access.AccessRoutes;
import io.skep.apitypes.access.AuditEntries;
import io.skep.apitypes.access.CertificateRevocation;
import io.skep.apitypes.access.RoleGrant;
import io.skep.apitypes.dashboard.DashboardRoutes;
import io.skep.apitypes.dashboard.DashboardSettings;
import io.skep.apitypes.dashboard.InvitationRequest;
import io.skep.apitypes.files.ShippedFileRoutes;
import io.skep.apitypes.json.JsonDecoder;
import io.skep.apitypes.json.JsonMismatchException;
import io.skep.apitypes.log.LogRoutes;
import io.skep.apitypes.registry.RegistryChange;
import io.skep.apitypes.registry.RegistryRoutes;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackRoutes;
import io.skep.apitypes.status.AcknowledgementRemoval;
import io.skep.apitypes.status.AcknowledgementRequest;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.apitypes.user.NewUser;
import io.skep.apitypes.user.UserRole;
import io.skep.apitypes.user.UserRoutes;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.text.ControlCharacters;
import io.skep.manager.ClusterAccess;
import io.skep.operations.ObjectLookup;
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
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Collectors;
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
    private static final String ACCESS_CHANGE = AccessRoutes.CHANGE.name();

    /** Routes that change nothing, regardless of their HTTP method and required permission. */
    private static final Set<String> READ_ONLY_ROUTES = Set.of(
            AccessRoutes.CHECK.name(),
            StackRoutes.CHECK.name(),
            ShippedFileRoutes.MISSING.name(),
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
                || route.equals(UserRoutes.RENAME.name())
                || ((route.contains(" " + DashboardRoutes.STATUS.pattern())
                                || route.contains(" " + UserRoutes.LIST.pattern()))
                        && isAudited(route));
    }

    /**
     * Returns whether a route is audited: it changes state, searches logs, reads a stack's stored files, or accesses a
     * container's processes or files.
     */
    static boolean isAudited(String route) {
        boolean reads = route.startsWith("GET ") || route.startsWith("HEAD ");
        return !READ_ONLY_ROUTES.contains(route)
                && (!reads
                        || route.equals(LogRoutes.SEARCH.name())
                        || route.equals(DeploymentRoutes.SOURCE.name())
                        || RoutePermissions.required(route) == RoutePermissions.Permission.EXEC);
    }

    /**
     * Returns the name of a request's target object. Call it before the request runs, which may remove the object.
     *
     * @param body the request body, used only to describe the target
     */
    static String describeTarget(@Nullable ClusterAccess cluster, Router.RouteMatch match, byte[] body) {
        if (match.route().equals(UserRoutes.SET_ROLE.name())) {
            return roleChange(bounded(match.pathParameters().getFirst()), body);
        }
        if (!match.pathParameters().isEmpty()) {
            return describeObject(cluster, match.route(), match.pathParameters().getFirst());
        }
        try {
            return body.length == 0 ? "" : describeTarget(match.route(), JsonIn.parse(body));
        } catch (ApiException | JsonMismatchException e) {
            LOG.trace("audit: failed to parse request body", e);
            return "";
        }
    }

    /** Returns the name of an object, followed by the ID if the request has given that. */
    static String describeObject(@Nullable ClusterAccess cluster, String route, String given) {
        String name = cluster == null ? given : name(cluster.localState(), route, given);
        return bounded(name.equals(given) ? given : name + " (" + given + ")");
    }

    /** Returns the file and the version that a request about a volume's or stack's files names, as options. */
    static String describeFile(String route, String uri) {
        StringBuilder text = new StringBuilder();
        if (route.contains(" " + VolumeFileRoutes.LIST.pattern()) || route.equals(DeploymentRoutes.SOURCE.name())) {
            try {
                new QueryStringDecoder(uri).parameters().forEach((name, values) -> {
                    if (name.matches("path|at|cluster|deployment")
                            && !values.getFirst().isEmpty()) {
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
    private static String describeTarget(String route, JsonIn body) throws JsonMismatchException {
        if (route.equals(ACCESS_CHANGE)) {
            return bounded(accessChange(read(AccessRoutes.CHANGE, body)), RULE_LENGTH_MAX);
        }
        if (route.equals(DashboardRoutes.ENABLE.name())) {
            DashboardSettings settings = read(DashboardRoutes.ENABLE, body);
            return bounded(settings.name())
                    + (settings.isPublic() ? " --public" : "")
                    + (settings.publicLogin() ? " --public-login" : "");
        }
        if (route.equals(UserRoutes.ADD.name())) {
            NewUser user = read(UserRoutes.ADD, body);
            return userChange(
                    "add " + user.user(), user.keepRules() ? "inherit" : user.role(), user.stacks(), user.allowed());
        }
        if (route.equals(DashboardRoutes.INVITE.name())) {
            InvitationRequest user = read(DashboardRoutes.INVITE, body);
            return userChange(
                    "invite " + user.user(),
                    Objects.requireNonNullElse(user.role(), "default"),
                    user.stacks(),
                    user.allowed());
        }
        if (route.equals(StatusRoutes.ACKNOWLEDGE.name())) {
            AcknowledgementRequest request = read(StatusRoutes.ACKNOWLEDGE, body);
            return bounded((request.code() + " " + request.name()).strip())
                    + (request.seconds() == null ? "" : " --for " + request.seconds() + "s");
        }
        if (route.equals(StatusRoutes.UNACKNOWLEDGE.name())) {
            AcknowledgementRemoval request = read(StatusRoutes.UNACKNOWLEDGE, body);
            return bounded((request.code() + " " + request.name()).strip());
        }
        if (route.equals(RegistryRoutes.CHANGE.name())) {
            RegistryChange change = read(RegistryRoutes.CHANGE, body);
            return bounded(
                    change.remove() != null
                            ? "remove " + change.remove()
                            : "enabled: " + Objects.toString(change.enabled(), "unchanged")
                                    + (change.removeImages() ? ", remove all images" : ""));
        }
        return bounded(body.text("Name"));
    }

    static <B> B read(ApiRoute<?, B, ?> route, JsonIn body) throws JsonMismatchException {
        return route.request().read(new JsonView(body.fields()));
    }

    /** Describes a change in the arguments of {@code skep access}. */
    private static String accessChange(AccessChange change) {
        RoleGrant rule = change.grant();
        if (rule != null) {
            return "grant " + rule.subject() + " " + rule.role() + options("--stack", rule.stacks())
                    + options("--label", rule.labels()) + options("--node", rule.nodes())
                    + options("--allow", rule.allowed());
        }
        CertificateRevocation certificate = change.revokeCertificate();
        if (certificate != null) {
            return "revoke certificate " + certificate.fingerprint() + " of " + certificate.name();
        }
        if (change.revoke() != null) {
            return "revoke " + change.revoke();
        }
        return change.enabled() == null ? "" : "enabled: " + change.enabled();
    }

    private static String roleChange(String user, byte[] body) {
        try {
            UserRole role = read(UserRoutes.SET_ROLE, JsonIn.parse(body));
            return userChange("role " + user, role.role(), role.stacks(), role.allowed());
        } catch (ApiException | JsonMismatchException _) {
            return user;
        }
    }

    private static String userChange(String command, String role, List<String> stacks, List<String> allowed) {
        return bounded(
                command + " --role " + role + options("--stack", stacks) + options("--allow", allowed),
                RULE_LENGTH_MAX);
    }

    private static String options(String option, List<String> values) {
        return values.stream().map(value -> " " + option + " " + value).collect(Collectors.joining());
    }

    private static String name(ClusterState state, String route, String given) {
        try {
            String[] segments = route.split("/", 4);
            boolean skepService = segments[1].equals("skep") && segments[2].equals("services");
            return switch (segments[skepService ? 2 : 1]) {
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
        byte[] json = JsonOut.of(new AuditEntries.Entry(
                now.toString(),
                caller == null ? "" : caller.getName(),
                caller == null ? List.of() : caller.getGroupsList(),
                caller == null ? "socket" : from,
                route,
                object,
                status));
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
    synchronized List<AuditEntries.Entry> tail(int count, Predicate<AuditEntries.Entry> wanted) throws IOException {
        List<AuditEntries.Entry> found = new ArrayList<>();
        for (RotatingLineFile lines : List.of(refusals, changes)) {
            Deque<AuditEntries.Entry> last = new ArrayDeque<>();
            lines.forEach(line -> {
                AuditEntries.Entry entry = entry(line);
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

    private static Instant time(AuditEntries.Entry entry) {
        try {
            return Instant.parse(entry.time());
        } catch (DateTimeParseException _) {
            return Instant.EPOCH;
        }
    }

    /** Returns null for a line truncated by a power loss. */
    private static AuditEntries.@Nullable Entry entry(String line) {
        try {
            JsonView json = JsonView.read(line.getBytes(StandardCharsets.UTF_8));
            return json.value() == null ? null : JsonDecoder.read(AuditEntries.Entry.class, json);
        } catch (IOException e) {
            return null;
        }
    }
}
