package io.skep.node;

import io.skep.agent.transport.ManagerChannels;
import io.skep.agent.transport.ManagerTransport;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.NodeCredentialStore;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.tls.TlsIdentity;
import io.skep.certs.tls.TlsMaterial;
import io.skep.registry.ClusterRegistryClient;
import io.skep.registry.RemoteRegistry;
import io.skep.wire.Peer;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Relays the cluster's registry for a Docker Engine worker on this host while this daemon is not a swarm node itself.
 * It authenticates to managers as that worker. The worker's certificate and manager list are read for each connection,
 * because the worker updates both.
 */
final class DockerRegistryRelay implements AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(DockerRegistryRelay.class);

    /** The settings are polled, because this daemon has no agent session that would deliver changes. */
    private static final Duration REFRESH_PERIOD = Duration.ofSeconds(5);

    private final Path dataRoot;
    private final SwarmDirectory directory;
    private final NodeSettings settings;
    private final ClusterRegistryClient client;
    private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor(
            Thread.ofVirtual().name("registry-relay").factory());
    private boolean complained;

    /** @param dataRoot the data-root of the Docker Engine */
    DockerRegistryRelay(Path dataRoot, NodeSettings settings) {
        this.dataRoot = dataRoot;
        this.directory = new SwarmDirectory(dataRoot);
        this.settings = settings;
        this.client = new ClusterRegistryClient(this::managers, this::open);
        var _ = timer.scheduleWithFixedDelay(this::refresh, 0, REFRESH_PERIOD.toMillis(), TimeUnit.MILLISECONDS);
    }

    RemoteRegistry registry() {
        return client;
    }

    private List<Peer> managers() throws IOException {
        List<Peer> managers = directory.managers();
        if (managers.isEmpty()) {
            throw new IOException(
                    "it is not part of a swarm; join it to one, or set registry-for-docker to the correct data-root");
        }
        return managers;
    }

    private ManagerTransport.Connection open(String address) throws IOException {
        try {
            if (!(directory.credentials().load(null)
                    instanceof NodeCredentialStore.Stored.Ready(NodeCredentials node))) {
                throw new IOException("it has no node certificate");
            }
            return new ManagerChannels(settings.version(), "", settings.clock())
                    .transport(new TlsIdentity(TlsMaterial.of(node), settings.clock()))
                    .open(address);
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    private void refresh() {
        try {
            client.refresh();
            complained = false;
        } catch (IOException e) {
            if (!complained) {
                LOG.warn("registry: failed to relay for the Docker Engine in {}: {}", dataRoot, e.getMessage());
            }
            complained = true;
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
    }

    @Override
    public void close() {
        timer.shutdownNow();
        client.close();
    }
}
