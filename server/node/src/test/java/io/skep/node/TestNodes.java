package io.skep.node;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeCredentialStore.Stored;
import io.skep.certs.swarm.NodeCredentials;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.certs.swarm.TrustRoot;
import io.skep.common.NodeConditions;
import io.skep.common.network.NetworkSettings;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.node.SwarmNode.InitRequest;
import io.skep.node.SwarmNode.JoinRequest;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterSpec;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.JoinTokens;
import io.skep.wire.KeyRotation;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeSpec;
import io.skep.wire.UpdateClusterRequest;
import io.skep.wire.UpdateNodeRequest;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/** Runs several nodes in one process, each with its own loopback address and data directory. */
final class TestNodes implements AutoCloseable {
    static final Duration SOON = Duration.ofSeconds(40);

    private final Path root;
    private final int port;
    private final Map<Integer, NodeRunner> running = new TreeMap<>();
    private final Map<Integer, TrustedClock> clocks = new TreeMap<>();
    private final Map<Integer, Duration> clockOffsets = new ConcurrentHashMap<>();
    private Duration backupInterval = Duration.ZERO;

    TestNodes(Path root) throws IOException {
        this.root = root;
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            port = free.getLocalPort();
        }
    }

    /** Enables local backups on the hosts that start from now on. */
    void setBackupInterval(Duration interval) {
        backupInterval = interval;
    }

    String address(int host) {
        return "127.0.0." + (10 + host) + ":" + port;
    }

    /** Takes the port of a host, so that nothing else can listen there. */
    ServerSocket occupy(int host) throws IOException {
        return new ServerSocket(port, 1, InetAddress.getByName("127.0.0." + (10 + host)));
    }

    Path swarmDirectory(int host) {
        return root.resolve("host" + host).resolve("swarm");
    }

    /** Starts or restarts the node on a host. */
    NodeRunner start(int host, String... managerHints) {
        return start(host, "", managerHints);
    }

    NodeRunner start(int host, String advertise, String... managerHints) {
        NodeConditions conditions = new NodeConditions(InstantSource.system());
        TrustedClock clock = new TrustedClock(
                root.resolve("clock" + host),
                conditions,
                () -> Instant.now().plus(clockOffsets.getOrDefault(host, Duration.ZERO)),
                System::nanoTime,
                Optional::empty);
        clocks.put(host, clock);
        NodeRunner node = new NodeRunner(new NodeSettings(
                root.resolve("host" + host),
                root.resolve("run" + host),
                "0.1.0-test",
                Map::of,
                List.of(),
                null,
                "no containers in this test",
                "",
                advertise,
                List.of(managerHints),
                NetworkSettings.DEFAULT,
                "",
                null,
                null,
                (_, _, call) -> call.cancel("this node has no API", null),
                Optional.empty(),
                backupInterval,
                conditions,
                clock,
                Duration.ZERO));
        node.start();
        running.put(host, node);
        return node;
    }

    /** Sets the system clock of a host, running or not, this far ahead of the real time. */
    void setClock(int host, Duration offset) {
        clockOffsets.put(host, offset);
        if (running.containsKey(host)) {
            Objects.requireNonNull(clocks.get(host)).check();
        }
    }

    NodeRunner node(int host) {
        NodeRunner node = running.get(host);
        if (node == null) {
            throw new IllegalArgumentException("host " + host + " does not run");
        }
        return node;
    }

    /** Replaces the certificate of a host that is down by one that expired a moment ago. */
    void expireCertificate(int host, RootCertificateAuthority authority) throws IOException, CredentialException {
        NodeCredentials before = credentials(host);
        Instant lastValid = Instant.now().minusSeconds(2);
        CertificateRequest request = CertificateRequest.generate();
        ByteString chain = authority.sign(
                request.pem(),
                before.identity(),
                RootCertificateAuthority.MINIMUM_VALIDITY,
                lastValid.minus(RootCertificateAuthority.MINIMUM_VALIDITY).plusSeconds(1));
        new SwarmDirectory(root.resolve("host" + host))
                .credentials()
                .save(before.renewed(chain, request, lastValid), null);
    }

    /** Returns the remaining validity of a host's certificate. Does not read the key, which may be being replaced. */
    Duration certificateLeft(int host) {
        try (InputStream file = Files.newInputStream(swarmDirectory(host).resolve("certificates/swarm-node.crt"))) {
            X509Certificate leaf =
                    (X509Certificate) CertificateFactory.getInstance("X.509").generateCertificate(file);
            return Duration.between(Instant.now(), leaf.getNotAfter().toInstant());
        } catch (IOException | CertificateException e) {
            throw new AssertionError(e);
        }
    }

    /** Returns the root that a host trusts. */
    TrustRoot trustRoot(int host) {
        try {
            return new SwarmDirectory(root.resolve("host" + host))
                    .credentials()
                    .loadRoot()
                    .orElseThrow();
        } catch (IOException | CredentialException e) {
            throw new AssertionError(e);
        }
    }

    /** Starts a rotation to another root CA. */
    void setRoot(int asked, RootCertificateAuthority next) {
        Cluster cluster = clusterObject(asked);
        ClusterSpec.Builder spec = cluster.getSpec().toBuilder();
        spec.getCaConfigBuilder().setSigningCaCert(next.certificatePem()).setSigningCaKey(next.keyPem());
        execute(
                asked,
                Command.newBuilder()
                        .setUpdateCluster(UpdateClusterRequest.newBuilder()
                                .setClusterId(cluster.getId())
                                .setClusterVersion(cluster.getMeta().getVersion())
                                .setSpec(spec)));
    }

    private NodeCredentials credentials(int host) throws IOException, CredentialException {
        if (new SwarmDirectory(root.resolve("host" + host)).credentials().load(null) instanceof Stored.Ready ready) {
            return ready.credentials();
        }
        throw new AssertionError("host " + host + " has no certificate that can be read");
    }

    ClusterAccess cluster(int host) {
        ClusterAccess cluster = node(host).cluster();
        if (cluster == null) {
            throw new AssertionError(
                    "host " + host + " is no manager: " + node(host).status());
        }
        return cluster;
    }

    void stop(int host) {
        NodeRunner node = running.remove(host);
        if (node != null) {
            node.close();
            Objects.requireNonNull(clocks.remove(host)).close();
        }
    }

    String init(int host, boolean autoLock) {
        return node(host)
                .init(new InitRequest(
                        address(host),
                        "",
                        "",
                        0,
                        false,
                        ClusterSpec.getDefaultInstance(),
                        autoLock,
                        NodeSpec.Availability.ACTIVE,
                        List.of(),
                        0));
    }

    String forceNewCluster(int host) {
        return node(host)
                .init(new InitRequest(
                        address(host),
                        "",
                        "",
                        0,
                        true,
                        ClusterSpec.getDefaultInstance(),
                        false,
                        NodeSpec.Availability.ACTIVE,
                        List.of(),
                        0));
    }

    void join(int host, int remote, String token) {
        node(host)
                .join(new JoinRequest(
                        address(host), "", "", List.of(address(remote)), token, NodeSpec.Availability.ACTIVE));
    }

    JoinTokens tokens(int host) {
        return clusterObject(host).getRootCa().getJoinTokens();
    }

    Cluster clusterObject(int host) {
        Cluster found = cluster(host).read().cluster();
        if (found == null) {
            throw new AssertionError("host " + host + " has no cluster");
        }
        return found;
    }

    /** Initializes a swarm on host 1, and joins hosts 2 to {@code count} as managers. */
    void formManagers(int count) {
        start(1);
        init(1, false);
        String token = tokens(1).getManager();
        for (int host = 2; host <= count; host++) {
            start(host);
            join(host, 1, token);
        }
    }

    Node nodeObject(int asked, int host) {
        Node found = cluster(asked).read().nodes().get(node(host).status().nodeId());
        if (found == null) {
            throw new AssertionError("host " + asked + " does not know the node of host " + host);
        }
        return found;
    }

    void setRole(int asked, int host, NodeRole role) throws InterruptedException {
        await("the role of host " + host + " can be set", () -> {
            Node node = nodeObject(asked, host);
            try {
                execute(
                        asked,
                        Command.newBuilder()
                                .setUpdateNode(UpdateNodeRequest.newBuilder()
                                        .setNodeId(node.getId())
                                        .setNodeVersion(node.getMeta().getVersion())
                                        .setSpec(node.getSpec().toBuilder().setDesiredRole(role))));
                return true;
            } catch (CommandException e) {
                if (e.text().contains("out of sequence")) {
                    return false;
                }
                throw e;
            }
        });
    }

    void updateCluster(int asked, boolean autoLock, KeyRotation rotation) {
        Cluster cluster = clusterObject(asked);
        ClusterSpec.Builder spec = cluster.getSpec().toBuilder();
        spec.getEncryptionConfigBuilder().setAutoLockManagers(autoLock);
        execute(
                asked,
                Command.newBuilder()
                        .setUpdateCluster(UpdateClusterRequest.newBuilder()
                                .setClusterId(cluster.getId())
                                .setClusterVersion(cluster.getMeta().getVersion())
                                .setSpec(spec)
                                .setRotation(rotation)));
    }

    CommandResult execute(int asked, Command.Builder command) {
        return cluster(asked)
                .execute(command.setRequestId(UUID.randomUUID().toString()).build());
    }

    int leader(int asked) {
        for (Member member : cluster(asked).members()) {
            if (member.leader()) {
                for (Map.Entry<Integer, NodeRunner> each : running.entrySet()) {
                    if (each.getValue().status().nodeId().equals(member.nodeId())) {
                        return each.getKey();
                    }
                }
            }
        }
        return 0;
    }

    long voters(int asked) {
        return cluster(asked).members().stream().filter(Member::voter).count();
    }

    /** Reads the cluster state through a host; returns an empty state if that fails. */
    ClusterState tryRead(int asked) {
        try {
            return cluster(asked).read();
        } catch (CommandException | SwarmException e) {
            return ClusterState.empty();
        }
    }

    /** Polls a condition that has no event to wait for. */
    static void await(String what, BooleanSupplier condition) throws InterruptedException {
        CountDownLatch never = new CountDownLatch(1);
        long end = System.nanoTime() + SOON.toNanos();
        while (!condition.getAsBoolean()) {
            if (System.nanoTime() > end) {
                throw new AssertionError("not within " + SOON.toSeconds() + " s: " + what);
            }
            if (never.await(50, TimeUnit.MILLISECONDS)) {
                return;
            }
        }
    }

    @Override
    public void close() {
        for (Integer host : List.copyOf(running.keySet())) {
            stop(host);
        }
    }
}
