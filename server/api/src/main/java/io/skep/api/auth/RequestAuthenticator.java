package io.skep.api.auth;

import com.google.protobuf.ByteString;
import io.netty.channel.Channel;
import io.netty.handler.codec.http.HttpHeaderNames;
import io.netty.handler.codec.http.HttpHeaders;
import io.netty.handler.ssl.SslHandler;
import io.netty.util.AttributeKey;
import io.skep.api.follow.WebhookEndpoint;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.login.BrowserSession;
import io.skep.api.login.SessionEndpoints;
import io.skep.apitypes.ApiException;
import io.skep.certs.api.ClientIdentity;
import io.skep.common.Timings;
import io.skep.common.Timings.Operation;
import io.skep.control.access.CallerPermissions;
import io.skep.control.access.RegistryAddresses;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.wire.ApiCaller;
import java.io.InputStream;
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import org.jspecify.annotations.Nullable;

/**
 * Identifies the caller of each request, audits the request and passes it to the caller's router.
 *
 * <p>A caller on the daemon's unix socket is an administrator, because the file mode controls access. A caller on a
 * scoped socket is that socket's subject. On the dashboard's socket, it is the user of the connection's session. All
 * others are identified by their client certificate; without one they are anonymous and have no permissions while
 * access control is enabled.
 */
public final class RequestAuthenticator {
    private static final AttributeKey<Boolean> LOCAL = AttributeKey.valueOf("skep-api-local");
    private static final AttributeKey<Boolean> REGISTRY = AttributeKey.valueOf("skep-api-registry");

    /** Set once a registry connection is known to belong to root. */
    private static final AttributeKey<Boolean> ROOT = AttributeKey.valueOf("skep-api-root");

    private static final AttributeKey<ApiCaller> CALLER = AttributeKey.valueOf("skep-api-caller");

    /** The permissions under which the latest request of a connection was authorized. */
    private static final AttributeKey<CallerPermissions> AUTHORIZED = AttributeKey.valueOf("skep-api-authorized");

    private static final AttributeKey<Boolean> DASHBOARD = AttributeKey.valueOf("skep-api-dashboard");
    private static final AttributeKey<BrowserSession> SESSION = AttributeKey.valueOf("skep-api-session");
    private static final AttributeKey<Boolean> WEBHOOK = AttributeKey.valueOf("skep-api-webhook");

    private static final int ROUTERS_MAX = 64;

    private final SwarmNode node;
    private final AuditLog audit;
    private final SessionEndpoints sessions;
    private final CertificateUseRecorder certificateUses;
    private final Timings timings = new Timings();
    private final Router local;
    private final Router registry;
    private final Router webhook = new Router();
    private final Function<ApiCaller, Router> routerFactory;
    private final Map<ApiCaller, Router> routers = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<ApiCaller, Router> eldest) {
            return size() > ROUTERS_MAX;
        }
    };

    /**
     * Creates the authenticator.
     *
     * @param local the router for the daemon's unix socket
     * @param registry the router for the registry port
     * @param routerFactory creates the router for any other caller
     */
    public RequestAuthenticator(
            SwarmNode node, AuditLog audit, Router local, Router registry, Function<ApiCaller, Router> routerFactory) {
        this.node = node;
        this.audit = audit;
        this.sessions = new SessionEndpoints(new ClusterProvider(node), audit::add);
        this.certificateUses = new CertificateUseRecorder(node);
        this.local = local;
        this.registry = registry;
        this.routerFactory = routerFactory;
        new WebhookEndpoint(node).addTo(webhook);
    }

    public Timings timings() {
        return timings;
    }

    /** Marks a connection as accepted on the daemon's unix socket. */
    public static void markLocal(Channel channel) {
        channel.attr(LOCAL).set(true);
    }

    /** Marks a connection as accepted on the scoped socket of a subject. */
    public static void markScoped(Channel channel, String subject) {
        markCaller(channel, ApiCaller.newBuilder().setName(subject).build());
    }

    /** Marks a connection as that of a known caller. */
    public static void markCaller(Channel channel, ApiCaller caller) {
        channel.attr(CALLER).set(caller);
    }

    /** Marks a connection as accepted on the proxy's socket, where it reaches only the webhook. */
    public static void markWebhook(Channel channel) {
        channel.attr(WEBHOOK).set(true);
    }

    /** Marks a connection as accepted on the socket of the dashboard's process. */
    public static void markDashboard(Channel channel) {
        channel.attr(DASHBOARD).set(true);
    }

    /** Marks a connection as accepted on the registry port. */
    public static void markRegistry(Channel channel) {
        markLocal(channel);
        channel.attr(REGISTRY).set(true);
    }

    /** Returns the input mode of a request's endpoint, which is the same for all callers. */
    public Router.InputMode inputMode(String method, String uri) {
        return (uri.startsWith(WebhookEndpoint.PATH) ? webhook : local).inputMode(method, uri);
    }

    public Reply errorReply(String method, String uri, Throwable cause) {
        return local.errorReply(method, uri, cause);
    }

    public Reply handle(Channel channel, String method, String uri, HttpHeaders headers, ByteString body) {
        return handleAudited(channel, method, uri, headers, body, router -> router.handle(method, uri, headers, body));
    }

    public Reply handle(Channel channel, String method, String uri, HttpHeaders headers, InputStream input) {
        return handleAudited(
                channel, method, uri, headers, ByteString.EMPTY, router -> router.handle(method, uri, headers, input));
    }

    /** Handles a request and records it in the audit log. */
    private Reply handleAudited(
            Channel channel,
            String method,
            String uri,
            HttpHeaders headers,
            ByteString body,
            Function<Router, Reply> handler) {
        Router.RouteMatch match = auditedRoute(channel, method, uri);
        if (match == null) {
            return handle(channel, method, uri, headers, handler);
        }
        List<AuditedChange> changes = AuditedChange.of(node.cluster(), match, uri, body.toByteArray());
        Reply reply = handle(channel, method, uri, headers, handler);
        for (AuditedChange change : changes) {
            if (change.isRecorded(reply.status())) {
                audit.add(caller(channel), clientAddress(channel), change.route(), change.object(), reply.status());
            }
        }
        return reply;
    }

    private static String clientAddress(Channel channel) {
        BrowserSession session = channel.attr(SESSION).get();
        if (session != null) {
            return session.client();
        }
        return channel.remoteAddress() instanceof InetSocketAddress address ? address.getHostString() : "";
    }

    /**
     * Changes of rules and logins, and requests of scoped sockets and dashboard users, are audited even while access
     * control is disabled.
     */
    private Router.@Nullable RouteMatch auditedRoute(Channel channel, String method, String uri) {
        ApiCaller known = channel.attr(CALLER).get();
        boolean enforced = node.access().getEnabled()
                || channel.attr(SESSION).get() != null
                || (known != null && known.getName().startsWith(CallerPermissions.SOCKET));
        Router.RouteMatch match =
                enforced || method.equals("POST") || method.equals("DELETE") ? local.match(method, uri) : null;
        return match != null && (enforced ? AuditLog.isAudited(match.route()) : AuditLog.changesAccess(match.route()))
                ? match
                : null;
    }

    private Reply handle(
            Channel channel, String method, String uri, HttpHeaders headers, Function<Router, Reply> handler) {
        long startNanos = System.nanoTime();
        try {
            requireLoopbackName(channel, headers);
            OlderClients.requireSupported(method, uri, headers);
            return handler.apply(router(channel));
        } catch (ApiException e) {
            return local.errorReply(method, uri, e);
        } finally {
            Router.RouteMatch match = timings.hasListener() ? local.match(method, uri) : null;
            if (match != null) {
                timings.finished(Operation.API_REQUEST, match.route(), startNanos);
            }
        }
    }

    /** Otherwise an operator's service could reach any repository through a DNS name for the loopback address. */
    private void requireLoopbackName(Channel channel, HttpHeaders headers) {
        if (!Boolean.TRUE.equals(channel.attr(REGISTRY).get()) || !node.access().getEnabled()) {
            return;
        }
        String host = headers.get(HttpHeaderNames.HOST, "localhost");
        if (!RegistryAddresses.isLoopback(host)) {
            throw new ApiException(
                    403,
                    "access denied: while access control is enabled, the cluster registry must be named localhost, not "
                            + host);
        }
    }

    private Router router(Channel channel) {
        if (Boolean.TRUE.equals(channel.attr(WEBHOOK).get())) {
            return webhook;
        }
        if (Boolean.TRUE.equals(channel.attr(REGISTRY).get())) {
            // Cached per connection: the lookup gets slower with the number of connections, and a push has many
            // requests.
            if (channel.attr(ROOT).get() == null) {
                if (!LoopbackPeer.isRoot(channel)) {
                    throw new ApiException(
                            403,
                            "access denied: only root may use the cluster registry on this port; use sudo, or connect to"
                                    + " the API port with a client certificate");
                }
                channel.attr(ROOT).set(true);
            }
            return registry;
        }
        if (Boolean.TRUE.equals(channel.attr(DASHBOARD).get())) {
            BrowserSession session = channel.attr(SESSION).get();
            if (session == null) {
                return sessions.router(channel.attr(SESSION)::set);
            }
            if (!session.isValid(node.cluster())) {
                throw BrowserSession.missing();
            }
            return routerOf(session.caller());
        }
        ApiCaller caller = caller(channel);
        if (caller == null) {
            return local;
        }
        CallerPermissions permissions = recordPermissions(channel, caller);
        if (permissions.isRevoked()) {
            throw new ApiException(
                    403,
                    "access denied: the certificate of " + permissions.callerName()
                            + " was revoked; request a new one");
        }
        certificateUses.used(caller.getFingerprint());
        return routerOf(caller);
    }

    private Router routerOf(ApiCaller caller) {
        synchronized (routers) {
            return routers.computeIfAbsent(caller, routerFactory);
        }
    }

    /** Returns a connection's caller; null for a local administrator. */
    private static @Nullable ApiCaller caller(Channel channel) {
        if (Boolean.TRUE.equals(channel.attr(LOCAL).get())) {
            return null;
        }
        BrowserSession session = channel.attr(SESSION).get();
        ApiCaller known =
                session != null ? session.caller() : channel.attr(CALLER).get();
        if (known != null) {
            return known;
        }
        ApiCaller found = fromCertificate(channel.pipeline().get(SslHandler.class));
        channel.attr(CALLER).set(found);
        return found;
    }

    private static ApiCaller fromCertificate(@Nullable SslHandler tls) {
        try {
            if (tls != null && tls.engine().getSession().getPeerCertificates()[0] instanceof X509Certificate shown) {
                ClientIdentity identity = ClientIdentity.of(shown);
                return ApiCaller.newBuilder()
                        .setName(identity.name())
                        .addAllGroups(identity.groups())
                        .setFingerprint(identity.fingerprint())
                        .build();
            }
        } catch (SSLPeerUnverifiedException _) {
            // Without client verification, the client may have no certificate.
        }
        return ApiCaller.getDefaultInstance();
    }

    /**
     * Records the caller's current permissions on the connection. A connection serves one request at a time, so this
     * never replaces the record of a running stream.
     */
    private CallerPermissions recordPermissions(Channel channel, ApiCaller caller) {
        CallerPermissions current = CallerPermissions.of(node.access(), caller);
        CallerPermissions recorded;
        do {
            recorded = current;
            channel.attr(AUTHORIZED).set(recorded);
            // Read again: the check for a rule change between the read and the write would have missed this record.
            current = CallerPermissions.of(node.access(), caller);
        } while (!current.equals(recorded));
        return recorded;
    }

    /**
     * Closes a connection, and any stream on it, if its caller is not an administrator and no longer has the
     * permissions under which the connection was authorized, or if its dashboard session has ended.
     */
    public void closeIfPermissionsChanged(Channel channel) {
        BrowserSession session = channel.attr(SESSION).get();
        if (session != null && !session.isValid(node.cluster())) {
            var _ = channel.close();
        }
        // The record is read before the rules, so it is never the newer of the two.
        CallerPermissions authorized = channel.attr(AUTHORIZED).get();
        ApiCaller caller = channel.attr(CALLER).get();
        if (authorized == null || caller == null) {
            return;
        }
        CallerPermissions current = CallerPermissions.of(node.access(), caller);
        if (current.isAdministrator()) {
            var _ = channel.attr(AUTHORIZED).compareAndSet(authorized, current);
        } else if (!current.equals(authorized)) {
            var _ = channel.close();
        }
    }
}
