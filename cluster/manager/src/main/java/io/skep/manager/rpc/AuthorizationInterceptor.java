package io.skep.manager.rpc;

import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.skep.store.ClusterState;
import io.skep.wire.CAGrpc;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterImagesGrpc;
import io.skep.wire.ClusterRegistryGrpc;
import io.skep.wire.DispatcherGrpc;
import io.skep.wire.LogBrokerGrpc;
import io.skep.wire.ManagerTakeoversGrpc;
import io.skep.wire.NeededImagesGrpc;
import io.skep.wire.NodeCAGrpc;
import io.skep.wire.NodeCallsGrpc;
import io.skep.wire.ResourceAllocatorGrpc;
import io.skep.wire.SharedStatesGrpc;
import io.skep.wire.StandbyTasksGrpc;
import io.skep.wire.VolumeLeasesGrpc;
import io.skep.wire.VolumeWorkGrpc;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Authorizes each RPC by the caller's certificate.
 *
 * <p>TLS has already verified the certificate, if there is one. This class checks that the role may call the method,
 * that the node has not been removed, and that the certificate belongs to this cluster, because an old root CA may have
 * signed for two. Methods not listed here are for managers only.
 *
 * <p>A node with an expired certificate may only renew it. Managers may still call each other: if all their
 * certificates expired during an outage, they must elect a leader before any can be renewed.
 */
public final class AuthorizationInterceptor implements ServerInterceptor {
    private static final Set<String> OPEN = Set.of(
            CAGrpc.getGetRootCACertificateMethod().getFullMethodName(),
            ManagerTakeoversGrpc.getDescribeMethod().getFullMethodName(),
            NodeCAGrpc.getIssueNodeCertificateMethod().getFullMethodName(),
            NodeCAGrpc.getNodeCertificateStatusMethod().getFullMethodName());
    private static final Set<String> SERVICES_FOR_NODES = Set.of(
            ClusterImagesGrpc.SERVICE_NAME,
            ClusterRegistryGrpc.SERVICE_NAME,
            DispatcherGrpc.SERVICE_NAME,
            LogBrokerGrpc.SERVICE_NAME,
            NeededImagesGrpc.SERVICE_NAME,
            NodeCallsGrpc.SERVICE_NAME,
            VolumeLeasesGrpc.SERVICE_NAME,
            ResourceAllocatorGrpc.SERVICE_NAME,
            SharedStatesGrpc.SERVICE_NAME,
            StandbyTasksGrpc.SERVICE_NAME,
            VolumeWorkGrpc.SERVICE_NAME);
    /** The most frequent method reads the caller from the call attributes, and needs no context. */
    private static final String WITHOUT_CONTEXT =
            DispatcherGrpc.getHeartbeatMethod().getFullMethodName();

    private final String clusterId;
    private final Supplier<ClusterState> state;

    public AuthorizationInterceptor(String clusterId, Supplier<ClusterState> state) {
        this.clusterId = clusterId;
        this.state = state;
    }

    @Override
    public <Q, A> ServerCall.Listener<Q> interceptCall(
            ServerCall<Q, A> call, Metadata headers, ServerCallHandler<Q, A> next) {
        RpcCaller caller = call.getAttributes().get(RpcCaller.ATTRIBUTE);
        String method = call.getMethodDescriptor().getFullMethodName();
        String refusal = denialReason(caller, call);
        if (OPEN.contains(method)) {
            caller = refusal == null ? caller : null;
        } else if (refusal != null) {
            call.close(Status.PERMISSION_DENIED.withDescription("Permission denied: " + refusal), new Metadata());
            return new ServerCall.Listener<>() {};
        }
        if (WITHOUT_CONTEXT.equals(method)) {
            return next.startCall(call, headers);
        }
        Context context = Context.current();
        if (caller != null) {
            context = context.withValue(RpcCaller.KEY, caller);
        }
        return Contexts.interceptCall(SkepNodeMetadata.read(context, headers), call, headers, next);
    }

    private @Nullable String denialReason(@Nullable RpcCaller caller, ServerCall<?, ?> call) {
        if (caller == null) {
            return "no client certificates in request";
        }
        String service = call.getMethodDescriptor().getServiceName();
        if (!caller.identity().isManager()
                && !(service != null && SERVICES_FOR_NODES.contains(service))
                && !OPEN.contains(call.getMethodDescriptor().getFullMethodName())) {
            return "unauthorized peer role: " + caller.identity().roleName();
        }
        Cluster cluster = state.get().cluster();
        if (cluster != null && cluster.containsBlacklistedCertificates(caller.nodeId())) {
            return removed(caller);
        }
        if (!caller.identity().clusterId().equals(clusterId)) {
            return "remote certificate not part of organization: " + clusterId;
        }
        return caller.expired() ? denialReasonIfExpired(caller, cluster, service) : null;
    }

    private @Nullable String denialReasonIfExpired(
            RpcCaller caller, @Nullable Cluster cluster, @Nullable String service) {
        // A removed node stays blacklisted only until a few days after its certificate expires.
        if (cluster != null && state.get().nodes().get(caller.nodeId()) == null) {
            return removed(caller);
        }
        return service != null && SERVICES_FOR_NODES.contains(service)
                ? "the certificate of node " + caller.nodeId() + " has expired and must be renewed first"
                : null;
    }

    private static String removed(RpcCaller caller) {
        return "node " + caller.nodeId() + " was removed from swarm";
    }
}
