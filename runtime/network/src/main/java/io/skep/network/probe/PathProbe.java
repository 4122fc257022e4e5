package io.skep.network.probe;

import io.skep.gossip.GossipNode;
import io.skep.gossip.GossipPing;
import io.skep.network.kernel.IcmpPinger;
import io.skep.network.kernel.Netlink;
import io.skep.network.kernel.NetworkInventory;
import io.skep.network.kernel.NetworkNamespace;
import java.io.IOException;
import java.net.ConnectException;
import java.net.DatagramPacket;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.nio.channels.DatagramChannel;
import java.nio.channels.SocketChannel;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.jspecify.annotations.Nullable;

/**
 * Sends real packets to another node on each path that a swarm needs. Every probe has a socket of its own, so it is a
 * new flow for a firewall: gossip's own packets often pass one as replies.
 *
 * <p>Thread-safe.
 */
final class PathProbe {
    /** A probe gives up after this many attempts, so single lost packets do not count. */
    private static final int ATTEMPTS = 4;

    private static final int ATTEMPT_MILLIS = 600;

    /** Docker Engines use this in overlay networks, also on a link with jumbo frames. */
    private static final int DOCKER_MTU = 1450;

    private static final Future<Reply> SKIPPED = CompletableFuture.completedFuture(Reply.SKIPPED);

    /** The outcome of one probe. */
    enum Reply {
        /** Not sent. */
        SKIPPED,
        /** Nothing came back, or an ICMP error that a firewall and a missing host both cause. */
        NONE,
        /** The port is closed, or a firewall rejected the probe. */
        REFUSED,
        /** The kernel accepted a connection, but no process answered. */
        CONNECTED,
        ANSWERED;

        /** Whether the other host sent something. */
        boolean provesHostIsUp() {
            return this != SKIPPED && this != NONE;
        }
    }

    /**
     * A node to probe.
     *
     * @param member null for a manager that gossip does not know
     * @param managerPort 0 for a worker
     */
    record Peer(InetAddress address, ProbeTargets.@Nullable Member member, int managerPort) {}

    /**
     * The outcomes for one node.
     *
     * @param host ICMP echo to its address
     * @param overlay ICMP echo through VXLAN, in the ingress network
     * @param mesh ICMP echo through the tunnel of the routing mesh, which the node forwards like a client's packet
     * @param droppedBytes the size of the full packets that the ingress network loses while small ones pass, or 0
     */
    record Replies(
            Reply host, Reply manager, Reply gossipTcp, Reply gossipUdp, Reply overlay, Reply mesh, int droppedBytes) {}

    private final NetworkNamespace host;

    /** The Windows nodes that have answered in the ingress network. */
    private final Set<ProbeTargets.Member> answered = ConcurrentHashMap.newKeySet();

    PathProbe(NetworkNamespace host) {
        this.host = host;
    }

    /** Takes up to a few seconds. */
    Replies probe(ProbeTargets swarm, Peer peer) throws InterruptedException, ExecutionException {
        InetAddress address = peer.address();
        InetSocketAddress gossip = new InetSocketAddress(address, GossipNode.PORT);
        ProbeTargets.Member member = peer.member();
        NetworkNamespace balancer = swarm.balancer();
        InetAddress mesh = member == null ? null : member.mesh();
        // Raw sockets have no channel, so a waiting ping would block a carrier thread.
        try (ExecutorService pings = Executors.newThreadPerTaskExecutor(
                        Thread.ofPlatform().name("path-probe").daemon().factory());
                ExecutorService sockets = Executors.newVirtualThreadPerTaskExecutor()) {
            Future<Reply> hostReply = pings.submit(() -> ping(host, List.of(address)));
            Future<Reply> manager = peer.managerPort() == 0
                    ? SKIPPED
                    : sockets.submit(() -> tcp(new InetSocketAddress(address, peer.managerPort()), new byte[0]));
            Future<Reply> gossipTcp = sockets.submit(() -> tcp(gossip, GossipPing.stream(swarm.keys())));
            Future<Reply> gossipUdp = sockets.submit(() -> udp(gossip, GossipPing.datagram(swarm.keys())));
            Future<Reply> overlay = member == null || balancer == null
                    ? SKIPPED
                    : pings.submit(() -> pingOverlay(swarm, balancer, member));
            Future<Reply> meshReply =
                    mesh == null || balancer == null ? SKIPPED : pings.submit(() -> ping(host, List.of(mesh)));
            try {
                int droppedBytes = member != null && balancer != null && overlay.get() == Reply.ANSWERED
                        ? pings.submit(() -> droppedBytes(balancer, member)).get()
                        : 0;
                return new Replies(
                        hostReply.get(),
                        manager.get(),
                        gossipTcp.get(),
                        gossipUdp.get(),
                        overlay.get(),
                        meshReply.get(),
                        droppedBytes);
            } finally {
                pings.shutdownNow();
                sockets.shutdownNow();
            }
        }
    }

    /** Windows attaches its ingress address to no interface, so silence counts there only after an answer. */
    private Reply pingOverlay(ProbeTargets swarm, NetworkNamespace balancer, ProbeTargets.Member member)
            throws IOException, InterruptedException {
        Reply reply = ping(balancer, member.ingress());
        if (member.windowsVtep() == null) {
            return reply;
        }
        if (reply == Reply.ANSWERED && answered.add(member)) {
            answered.retainAll(Set.copyOf(swarm.members()));
        }
        return answered.contains(member) ? reply : Reply.SKIPPED;
    }

    /** Returns the MTU of the ingress network if packets of that size are lost, or 0. */
    private static int droppedBytes(NetworkNamespace balancer, ProbeTargets.Member member)
            throws IOException, InterruptedException {
        if (member.windowsVtep() != null) {
            return 0;
        }
        NetworkInventory inventory = NetworkInventory.of(balancer);
        int mtu = inventory.links().stream()
                .filter(link -> inventory.addresses().getOrDefault(link.index(), List.of()).stream()
                        .anyMatch(own -> own.contains(member.ingress().getFirst())))
                .mapToInt(Netlink.Link::mtu)
                .min()
                .orElse(0);
        int bytes = member.mesh() == null ? Math.min(mtu, DOCKER_MTU) : mtu;
        // The small ping is repeated, because the node may just have gone down.
        return ping(balancer, member.ingress(), bytes) == Reply.NONE
                        && ping(balancer, member.ingress()) == Reply.ANSWERED
                ? bytes
                : 0;
    }

    private static Reply ping(NetworkNamespace from, List<InetAddress> anyOf) throws IOException, InterruptedException {
        return ping(from, anyOf, 0);
    }

    private static Reply ping(NetworkNamespace from, List<InetAddress> anyOf, int packetBytes)
            throws IOException, InterruptedException {
        if (anyOf.isEmpty()) {
            return Reply.SKIPPED;
        }
        try (IcmpPinger pinger = new IcmpPinger(from)) {
            for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
                for (InetAddress address : anyOf) {
                    pinger.ping(address, packetBytes);
                }
                if (!pinger.awaitReplies(ATTEMPT_MILLIS).isEmpty()) {
                    return Reply.ANSWERED;
                }
                if (Thread.interrupted()) {
                    throw new InterruptedException();
                }
            }
            return Reply.NONE;
        }
    }

    /** @param request empty to connect only */
    private Reply tcp(InetSocketAddress to, byte[] request) throws IOException {
        try (SocketChannel channel = host.run(SocketChannel::open)) {
            try {
                channel.socket().connect(to, ATTEMPTS * ATTEMPT_MILLIS);
            } catch (ConnectException e) {
                return Reply.REFUSED;
            } catch (IOException e) {
                return Reply.NONE;
            }
            if (request.length == 0) {
                return Reply.CONNECTED;
            }
            try {
                channel.socket().setSoTimeout(ATTEMPTS * ATTEMPT_MILLIS);
                channel.socket().getOutputStream().write(request);
                return channel.socket().getInputStream().read(new byte[256]) > 0 ? Reply.ANSWERED : Reply.CONNECTED;
            } catch (IOException e) {
                return Reply.CONNECTED;
            }
        }
    }

    private Reply udp(InetSocketAddress to, byte[] request) throws IOException {
        // Not connected: a host with several addresses may reply from another one.
        try (DatagramChannel channel = host.run(DatagramChannel::open)) {
            channel.socket().setSoTimeout(ATTEMPT_MILLIS);
            for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
                try {
                    channel.send(ByteBuffer.wrap(request), to);
                    channel.socket().receive(new DatagramPacket(new byte[1], 1));
                    return Reply.ANSWERED;
                } catch (SocketTimeoutException e) {
                    // Try again.
                } catch (IOException e) {
                    // No route, or this host's firewall drops it.
                    return Reply.NONE;
                }
            }
            return Reply.NONE;
        }
    }
}
