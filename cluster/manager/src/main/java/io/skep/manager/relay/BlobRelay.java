package io.skep.manager.relay;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.control.model.CommandException;
import io.skep.control.model.ImageCopies;
import io.skep.control.model.ImageKeepers;
import io.skep.control.model.ImagesInUse;
import io.skep.control.model.NodeCapabilities;
import io.skep.control.model.Nodes;
import io.skep.control.model.ProtoTimes;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.RpcCaller;
import io.skep.store.ClusterState;
import io.skep.store.Consensus;
import io.skep.store.Consensus.Member;
import io.skep.wire.ClusterImagesGrpc;
import io.skep.wire.HeldImage;
import io.skep.wire.ImagePart;
import io.skep.wire.ImageTurn;
import io.skep.wire.ImageTurnsGrpc;
import io.skep.wire.Node;
import io.skep.wire.NodeAnswer;
import io.skep.wire.NodeCallHeader;
import io.skep.wire.NodeRequest;
import io.skep.wire.ReadImageRequest;
import io.skep.wire.TakeTurnRequest;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Relays image blobs from the nodes that have them to the nodes that pull them.
 *
 * <p>Up to {@value #NODES_MAX} nodes are queried in parallel for an image, and the result is cached for a few seconds.
 * Data is streamed at the pace of the requesting node. A worker may pull only the images of its own tasks and
 * deployments, and those that it has to keep. A blob that was fetched with registry credentials is served only to a
 * pull with the same credentials.
 *
 * <p>Blobs are verified by digest, so any node may serve them. Tags cannot be verified, and the node that resolves one
 * decides which code runs. Managers therefore take precedence. A worker's tag is used only if no manager has it and,
 * with access control enabled, only if the worker has the label that permits pushing. A node that is lost still counts
 * with its last report; see {@link ImageCopies}.
 */
public final class BlobRelay extends ClusterImagesGrpc.ClusterImagesImplBase {
    private static final Logger LOG = LoggerFactory.getLogger(BlobRelay.class);
    private static final int NODES_MAX = 64;
    private static final int HOLDERS_REMEMBERED_MAX = 256;
    private static final Duration SEARCH_MAX = Duration.ofSeconds(2);
    private static final Duration KNOWN = Duration.ofSeconds(10);

    private final Supplier<ClusterState> state;
    private final Consensus consensus;
    private final Supplier<NodeCaller> nodes;
    private final Executor executor;

    private final Map<String, Holders> holders = new LinkedHashMap<>(16, 0.75f, true) {
        @Override
        protected boolean removeEldestEntry(Map.Entry<String, Holders> eldest) {
            return size() > HOLDERS_REMEMBERED_MAX;
        }
    };

    /**
     * The nodes that have at least one blob of an image.
     *
     * @param allManagers whether every manager responded in time
     */
    private record Holders(List<String> nodeIds, boolean allManagers, long sinceNanos) {}

    /** A node's response, of which the headers have arrived. */
    private record NodeResponse(BlockingClientCall<NodeRequest, NodeAnswer> call, NodeAnswer head) {
        String header(String name) {
            return head.getHeadersList().stream()
                    .filter(each -> each.getName().equalsIgnoreCase(name))
                    .map(NodeCallHeader::getValue)
                    .findFirst()
                    .orElse("");
        }

        Instant taggedAt() {
            return Instant.ofEpochMilli(Long.parseLong(header("Skep-Named-At")));
        }

        /** Returns the fingerprint of the credentials that the blob requires; empty for none. */
        String credentials() {
            return header("Skep-Credentials");
        }

        ImagePart.Builder firstPart() {
            return ImagePart.newBuilder()
                    .setNeedsCredentials(!credentials().isEmpty())
                    .setMediaType(header("Skep-Media-Type"))
                    .setDigest(header("Docker-Content-Digest"))
                    .setSize(Long.parseLong(header("Skep-Size")))
                    .setNamedAt(ProtoTimes.timestamp(taggedAt()));
        }

        void cancel() {
            call.cancel("response no longer needed", null);
        }
    }

    public BlobRelay(Supplier<ClusterState> state, Consensus consensus, Supplier<NodeCaller> nodes, Executor executor) {
        this.state = state;
        this.consensus = consensus;
        this.nodes = nodes;
        this.executor = executor;
    }

    @Override
    public void read(ReadImageRequest request, StreamObserver<ImagePart> response) {
        RpcCaller caller = RpcCaller.current();
        Downstream reader = new Downstream((ServerCallStreamObserver<ImagePart>) response);
        if (!isAuthorized(caller, request.getImage())) {
            response.onError(Status.PERMISSION_DENIED
                    .withDescription("no task on this node uses image " + request.getImage())
                    .asRuntimeException());
            return;
        }
        executor.execute(() -> {
            try {
                serve(request, caller.nodeId(), reader);
            } catch (StatusException e) {
                reader.fail(e.getStatus());
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                reader.fail(Status.UNAVAILABLE.withDescription("this manager is stopping"));
            } catch (RuntimeException e) {
                LOG.error("blob relay: failed to relay a blob of image {}", request.getImage(), e);
                reader.fail(Status.INTERNAL.withDescription("internal error in the manager: " + Causes.message(e)));
            }
        });
    }

    private boolean isAuthorized(RpcCaller caller, String image) {
        return caller.identity().isManager()
                || ImagesInUse.ofNode(state.get(), caller.nodeId()).anyMatch(image::equals)
                || ImageKeepers.isCopying(state.get(), caller.nodeId(), image);
    }

    /** The stream to the requesting node. Sending blocks until the stream is ready. */
    private static final class Downstream {
        private final ServerCallStreamObserver<ImagePart> out;
        private final Semaphore news = new Semaphore(0);
        private final CountDownLatch gone = new CountDownLatch(1);
        private final Queue<Runnable> onGone = new ConcurrentLinkedQueue<>();

        Downstream(ServerCallStreamObserver<ImagePart> out) {
            this.out = out;
            out.setOnReadyHandler(news::release);
            out.setOnCancelHandler(() -> {
                gone.countDown();
                news.release();
                onGone.forEach(Runnable::run);
            });
        }

        /** Runs an action when the node cancels the call, or immediately if it already has. */
        void onCancel(Runnable action) {
            onGone.add(action);
            if (out.isCancelled()) {
                action.run();
            }
        }

        /** Sends a message; returns false if the node has cancelled the call. */
        boolean send(ImagePart part) throws InterruptedException {
            while (!out.isReady() && !out.isCancelled()) {
                news.acquire();
                news.drainPermits();
            }
            if (!out.isCancelled()) {
                out.onNext(part);
            }
            return !out.isCancelled();
        }

        void fail(Status status) {
            if (!out.isCancelled()) {
                out.onError(status.asRuntimeException());
            }
        }
    }

    private void serve(ReadImageRequest request, String asking, Downstream reader)
            throws StatusException, InterruptedException {
        if (request.getDigest().isEmpty()) {
            serveTag(request, asking, reader);
            return;
        }
        NodeResponse found = firstAvailable(holders(request.getImage(), false).nodeIds(), request, asking);
        if (found != null) {
            relay(found, found.firstPart(), reader);
            return;
        }
        BlockingClientCall<?, ImageTurn> turn = acquirePullLock(request.getDigest(), asking);
        reader.onCancel(() -> turn.cancel("the requesting node disconnected", null));
        try {
            ImageTurn mine;
            try {
                mine = turn.read();
            } catch (StatusException e) {
                // Without a leader, pulls are not coordinated.
                LOG.debug("blob relay: pull coordination is unavailable: {}", e.getMessage());
                mine = null;
            }
            found = mine == null ? null : firstAvailable(mine.getBeforeList(), request, asking);
            if (found == null) {
                if (reader.send(ImagePart.newBuilder().setNowhere(true).build())) {
                    reader.gone.await();
                }
                return;
            }
        } finally {
            turn.cancel("pull lock released", null);
        }
        relay(found, found.firstPart(), reader);
    }

    private void serveTag(ReadImageRequest request, String asking, Downstream reader)
            throws StatusException, InterruptedException {
        Holders known = holders(request.getImage(), true);
        ClusterState now = state.get();
        List<String> others = request.getImage().contains("@")
                ? List.of()
                : known.nodeIds().stream().filter(each -> !each.equals(asking)).toList();
        NodeResponse found =
                newest(others.stream().filter(each -> isManager(each)).toList(), request);
        boolean fromWorker = found == null && known.allManagers();
        if (fromWorker) {
            found = newest(
                    others.stream().filter(each -> isTrustedWorker(now, each)).toList(), request);
        }
        HeldImage kept = new ImageCopies(now, request.getImage()).version();
        if (kept != null
                && (found == null
                        || ImageCopies.Rank.of(kept).compareTo(new ImageCopies.Rank(!fromWorker, found.taggedAt()))
                                > 0)) {
            // The asking node may have the last copy itself, without the tag.
            NodeResponse copy = firstAvailable(
                    known.nodeIds(),
                    request.toBuilder().setDigest(kept.getDigest()).build(),
                    "");
            if (copy != null) {
                if (found != null) {
                    found.cancel();
                }
                relay(
                        copy,
                        copy.firstPart()
                                .setKept(true)
                                .setNamedAt(kept.getNamedAt())
                                .setFallback(kept.getFromWorker() && isManager(asking)),
                        reader);
                return;
            }
        }
        if (found != null && isPermitted(found, request)) {
            ImagePart.Builder first = found.firstPart().setFallback(fromWorker && isManager(asking));
            relay(found, first.setKept(kept != null && kept.getDigest().equals(first.getDigest())), reader);
            return;
        }
        if (found != null) {
            found.cancel();
        }
        reader.send(ImagePart.newBuilder().setNowhere(true).build());
        reader.out.onCompleted();
    }

    private boolean isManager(String nodeId) {
        return consensus.members().stream().anyMatch(member -> member.nodeId().equals(nodeId));
    }

    private boolean isTrustedWorker(ClusterState state, String nodeId) {
        Node node = state.nodes().get(nodeId);

        return node != null && !isManager(nodeId) && ImageCopies.isTrustedWorker(state, node);
    }

    private static boolean isPermitted(NodeResponse answer, ReadImageRequest request) {
        return answer.credentials().isEmpty() || answer.credentials().equals(request.getCredentialsFingerprint());
    }

    private BlockingClientCall<?, ImageTurn> acquirePullLock(String digest, String asking) {
        String leader = consensus.leadership().leaderId();
        String address = consensus.members().stream()
                .filter(member -> member.nodeId().equals(leader))
                .map(Member::address)
                .findFirst()
                .orElse("");
        return ImageTurnsGrpc.newBlockingV2Stub(
                        leader == null ? nodes.get().self() : nodes.get().to(leader, address))
                .take(TakeTurnRequest.newBuilder()
                        .setDigest(digest)
                        .setNodeId(asking)
                        .build());
    }

    /** Relays a node's whole response. */
    private static void relay(NodeResponse found, ImagePart.Builder first, Downstream reader)
            throws StatusException, InterruptedException {
        reader.onCancel(found::cancel);
        try {
            reader.send(first.build());
            while (true) {
                NodeAnswer part = found.call().read();
                if (part == null) {
                    throw Status.UNAVAILABLE
                            .withDescription("lost the connection to the node that has the blob")
                            .asException();
                }
                if (part.getEnd()) {
                    reader.out.onCompleted();
                    return;
                }
                ByteString data = part.getData();
                if (!data.isEmpty()
                        && !reader.send(ImagePart.newBuilder().setData(data).build())) {
                    return;
                }
            }
        } finally {
            found.cancel();
        }
    }

    /**
     * Returns the nodes that have a blob of the image.
     *
     * @param bypassCache whether to bypass the cache, because the tag may have been set since
     */
    private Holders holders(String image, boolean bypassCache) throws InterruptedException {
        long now = System.nanoTime();
        synchronized (holders) {
            Holders known = holders.get(image);
            if (!bypassCache && known != null && now - known.sinceNanos() < KNOWN.toNanos()) {
                return known;
            }
        }
        List<String> asked = state.get().nodes().values().stream()
                .filter(node -> Nodes.isReady(node) && NodeCapabilities.isSkep(node))
                // Managers first, because images are usually built there.
                .sorted(Comparator.comparing((Node node) -> !isManager(node.getId())))
                .limit(NODES_MAX)
                .map(Node::getId)
                .toList();
        Queue<String> found = new ConcurrentLinkedQueue<>();
        Set<String> pending = ConcurrentHashMap.newKeySet();
        pending.addAll(asked);
        CountDownLatch answers = new CountDownLatch(asked.size());
        ReadImageRequest question =
                ReadImageRequest.newBuilder().setImage(image).build();
        for (String nodeId : asked) {
            executor.execute(() -> {
                NodeResponse answer = requestFrom(nodeId, question, "&any=1");
                if (answer != null) {
                    found.add(nodeId);
                    answer.cancel();
                }
                pending.remove(nodeId);
                answers.countDown();
            });
        }
        var _ = answers.await(SEARCH_MAX.toMillis(), TimeUnit.MILLISECONDS);
        boolean allManagers = pending.stream().noneMatch(each -> isManager(each));
        Holders all = new Holders(List.copyOf(found), allManagers, now);
        synchronized (holders) {
            holders.put(image, all);
        }
        return all;
    }

    /** Tries the nodes in turn, starting at one chosen by the digest to spread the load. */
    private @Nullable NodeResponse firstAvailable(List<String> nodeIds, ReadImageRequest request, String asking) {
        int start = nodeIds.isEmpty() ? 0 : Math.floorMod(request.getDigest().hashCode(), nodeIds.size());
        List<String> turned = new ArrayList<>(nodeIds.subList(start, nodeIds.size()));
        turned.addAll(nodeIds.subList(0, start));
        for (String nodeId : turned) {
            NodeResponse answer = nodeId.equals(asking) ? null : requestFrom(nodeId, request, "");
            if (answer != null && isPermitted(answer, request)) {
                return answer;
            } else if (answer != null) {
                answer.cancel();
            }
        }
        return null;
    }

    /** Returns the response of the node on which the tag was set most recently. */
    private @Nullable NodeResponse newest(List<String> nodeIds, ReadImageRequest request) {
        NodeResponse newest = null;
        for (String nodeId : nodeIds) {
            NodeResponse answer = requestFrom(nodeId, request, "");
            if (answer != null && (newest == null || answer.taggedAt().isAfter(newest.taggedAt()))) {
                if (newest != null) {
                    newest.cancel();
                }
                newest = answer;
            } else if (answer != null) {
                answer.cancel();
            }
        }
        return newest;
    }

    /** Returns null if the node lacks the requested content or does not respond. */
    private @Nullable NodeResponse requestFrom(String nodeId, ReadImageRequest request, String more) {
        String uri = "/parts?image=" + URLEncoder.encode(request.getImage(), StandardCharsets.UTF_8) + "&digest="
                + URLEncoder.encode(request.getDigest(), StandardCharsets.UTF_8) + "&offset=" + request.getOffset()
                + more;
        BlockingClientCall<NodeRequest, NodeAnswer> call = null;
        try {
            call = nodes.get()
                    .call(
                            NodeRequest.newBuilder()
                                    .setNodeId(nodeId)
                                    .setMethod("GET")
                                    .setUri(uri)
                                    .build(),
                            consensus.members());
            call.write(NodeRequest.newBuilder().setEnd(true).build());
            NodeAnswer head = call.read();
            if (head != null && head.getStatus() == 200) {
                return new NodeResponse(call, head);
            }
        } catch (CommandException | StatusException e) {
            LOG.debug("blob relay: request failed node.id={} image={}: {}", nodeId, request.getImage(), e.getMessage());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        if (call != null) {
            call.cancel("blob not available on this node", null);
        }
        return null;
    }
}
