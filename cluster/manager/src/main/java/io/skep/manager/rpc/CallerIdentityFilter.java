package io.skep.manager.rpc;

import io.grpc.Attributes;
import io.grpc.Grpc;
import io.grpc.ServerTransportFilter;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeIdentity;
import java.net.InetSocketAddress;
import java.security.cert.X509Certificate;
import java.time.InstantSource;
import java.util.function.Function;
import javax.net.ssl.SSLPeerUnverifiedException;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Identifies the client of each new connection from its verified TLS certificate, if it presented one. */
public final class CallerIdentityFilter extends ServerTransportFilter {
    private static final Logger LOG = LoggerFactory.getLogger(CallerIdentityFilter.class);

    private final Function<InetSocketAddress, @Nullable ConnectionLiveness> links;
    private final InstantSource clock;

    /**
     * Creates the filter.
     *
     * @param links looks up the liveness of a connection by its remote address
     */
    public CallerIdentityFilter(Function<InetSocketAddress, @Nullable ConnectionLiveness> links, InstantSource clock) {
        this.links = links;
        this.clock = clock;
    }

    /** Reads the certificate once for each connection. */
    @Override
    public Attributes transportReady(Attributes attributes) {
        SSLSession session = attributes.get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
        if (session == null) {
            return attributes;
        }
        try {
            X509Certificate leaf = (X509Certificate) session.getPeerCertificates()[0];
            NodeIdentity identity = NodeIdentity.of(leaf);
            boolean expired = clock.instant().isAfter(leaf.getNotAfter().toInstant());
            RpcCaller caller = attributes.get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR) instanceof InetSocketAddress remote
                    ? new RpcCaller(identity, remote.getAddress().getHostAddress(), links.apply(remote), expired)
                    : new RpcCaller(identity, "", null, expired);
            return attributes.toBuilder().set(RpcCaller.ATTRIBUTE, caller).build();
        } catch (SSLPeerUnverifiedException e) {
            return attributes;
        } catch (CredentialException e) {
            LOG.warn(
                    "rpc: client {} presented a certificate that is not a node certificate: {}",
                    attributes.get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR),
                    e.getMessage());
            return attributes;
        }
    }
}
