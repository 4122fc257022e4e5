package io.skep.network;

import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.Sandbox;
import io.skep.network.dns.EmbeddedDnsServer;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.util.concurrent.ExecutorService;
import java.util.function.Function;

/** Starts the embedded DNS servers of containers on user-defined networks. */
final class SandboxDns {
    private final NetworkNamespace host;
    private final NetworkFiles files;
    private final Function<LiveSandbox, EmbeddedDnsServer.Resolver> resolvers;
    private final ExecutorService executor;

    SandboxDns(
            NetworkNamespace host,
            NetworkFiles files,
            Function<LiveSandbox, EmbeddedDnsServer.Resolver> resolvers,
            ExecutorService executor) {
        this.host = host;
        this.files = files;
        this.resolvers = resolvers;
        this.executor = executor;
    }

    /** Copies a container's DNS settings into its sandbox, and starts its server if it needs one. */
    void configure(LiveSandbox live, ContainerRecord container) throws IOException {
        NetworkFiles.ResolvConf resolver = files.resolver(container.getHostConfig());
        live.update(live.sandbox().toBuilder()
                .clearDns()
                .addAllDns(container.getHostConfig().getDnsList())
                .setNdotsGiven(resolver.options().stream().anyMatch(each -> each.startsWith("ndots:")))
                .build());
        start(live);
    }

    /** Starts the server of a container that has outlived the previous daemon. */
    void restore(LiveSandbox live) throws IOException {
        start(live);
        EmbeddedDnsServer server = live.dnsServer();
        if (server != null) {
            server.redirectExistingFlows();
        }
    }

    /** Starts the server from the settings in the sandbox, unless it runs or is not needed. */
    void start(LiveSandbox live) throws IOException {
        boolean needed = live.endpoints().stream()
                .anyMatch(each ->
                        !each.getLink().isEmpty() && !each.getNetworkName().equals(LocalNetwork.BRIDGE));
        NetworkNamespace namespace = live.namespace();
        if (!needed || live.hasDnsServer() || namespace == null) {
            return;
        }
        EmbeddedDnsServer.Resolver resolver = resolvers.apply(live);
        Sandbox sandbox = live.sandbox();
        EmbeddedDnsServer server = new EmbeddedDnsServer(
                namespace,
                resolver,
                files.upstreams(sandbox.getDnsList(), namespace, host),
                sandbox.getNdotsGiven(),
                executor);
        live.setDnsServer(server, resolver);
    }
}
