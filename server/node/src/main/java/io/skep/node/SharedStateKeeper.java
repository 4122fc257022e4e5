package io.skep.node;

import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.agent.transport.KnownManagers;
import io.skep.agent.transport.ManagerTransport;
import io.skep.certs.PrivateFiles;
import io.skep.common.NodeCondition;
import io.skep.common.NodeConditions;
import io.skep.linux.AtomicFiles;
import io.skep.store.view.StackFileTree;
import io.skep.wire.FetchSharedStateRequest;
import io.skep.wire.Peer;
import io.skep.wire.SharedState;
import io.skep.wire.SharedStatesGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps a worker's encrypted copy of the cluster state current, with the shipped files that its standby duties need.
 *
 * <p>It fetches after each session message, because every pass of a periodic copy causes one, and otherwise once a
 * minute. An unchanged state is neither sent nor written. Thread-safe.
 */
final class SharedStateKeeper {
    private static final Logger LOG = LoggerFactory.getLogger(SharedStateKeeper.class);
    private static final Duration PERIOD = Duration.ofMinutes(1);
    private static final Duration PAUSE = Duration.ofSeconds(2);
    private static final Duration RETRY = Duration.ofSeconds(10);
    private static final Duration TIMEOUT = Duration.ofSeconds(30);

    /** Stores a tree of shipped files on this node. */
    interface TreeFetcher {
        void fetch(StackFileTree tree) throws IOException;
    }

    private final Path file;
    private final KnownManagers known;
    private final ManagerTransport transport;
    private final TreeFetcher fetcher;
    private final NodeConditions conditions;
    private final BlockingQueue<Boolean> wakes = new ArrayBlockingQueue<>(1);

    /** What the file has, without its content. */
    private volatile SharedState stored = SharedState.getDefaultInstance();

    /** The {@link System#nanoTime} since which no manager has responded. */
    private volatile OptionalLong silentSince = OptionalLong.empty();

    /** Null until a manager has said so. */
    private volatile @Nullable Boolean wanted;

    SharedStateKeeper(
            Path file,
            KnownManagers known,
            ManagerTransport transport,
            TreeFetcher fetcher,
            NodeConditions conditions) {
        this.file = file;
        this.known = known;
        this.transport = transport;
        this.fetcher = fetcher;
        this.conditions = conditions;
        try {
            SharedState found = read();
            if (found != null) {
                stored = found.toBuilder().clearContent().build();
            }
        } catch (IOException e) {
            LOG.warn("swarm: failed to read {}, which is fetched again: {}", file, e.getMessage());
        }
    }

    /** Does not block. */
    void setWanted(boolean next) {
        if (next || !Boolean.FALSE.equals(wanted)) {
            wanted = next;
            wakes.offer(true);
        }
    }

    void run(NodeThreads threads) throws InterruptedException {
        do {
            var _ = wakes.poll((silentSince.isPresent() ? RETRY : PERIOD).toMillis(), TimeUnit.MILLISECONDS);
            try {
                if (Boolean.FALSE.equals(wanted)) {
                    delete();
                } else if (wanted != null || stored.hasKey()) {
                    refresh();
                }
                silentSince = OptionalLong.empty();
            } catch (StatusRuntimeException e) {
                if (silentSince.isEmpty()) {
                    silentSince = OptionalLong.of(System.nanoTime());
                }
                LOG.debug("swarm: no manager has sent the cluster state: {}", e.getMessage());
            } catch (IOException e) {
                LOG.warn("swarm: failed to keep a copy of the cluster state: {}", e.getMessage());
                if (!threads.isStopping()) {
                    conditions.raise(new NodeCondition(
                            NodeCondition.Type.SHARED_STATE,
                            "",
                            "failed to refresh its copy of the cluster state, which a takeover needs",
                            "check the free space in " + file.getParent() + "; the node's log has the cause"));
                }
            }
        } while (!threads.awaitStop(PAUSE));
    }

    /** @throws StatusRuntimeException if no manager with a quorum responds */
    synchronized void refresh() throws IOException {
        SharedState next = fetch();
        if (next == null) {
            delete();
            return;
        }
        if (!next.getContent().isEmpty()) {
            PrivateFiles.write(file, next.toByteArray(), PrivateFiles.Readers.OWNER);
            stored = next.toBuilder().clearContent().build();
        }
        for (StackFileTree tree : trees()) {
            fetcher.fetch(tree);
        }
        clearCondition();
    }

    private @Nullable SharedState fetch() throws IOException {
        Peer manager = known.pickCurrent();
        if (manager == null) {
            throw Status.UNAVAILABLE.withDescription("no manager is known").asRuntimeException();
        }
        ManagerTransport.Connection connection = transport.open(manager.getAddr());
        try {
            return SharedStatesGrpc.newBlockingStub(connection.channel())
                    .withDeadlineAfter(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
                    .fetch(FetchSharedStateRequest.newBuilder()
                            .setRecipient(stored.getKey().getRecipient())
                            .setVersion(stored.getVersion())
                            .build());
        } catch (StatusRuntimeException e) {
            if (e.getStatus().getCode() == Status.Code.NOT_FOUND) {
                return null;
            } else if (e.getStatus().getCode() == Status.Code.FAILED_PRECONDITION) {
                throw new IOException(e.getStatus().getDescription(), e);
            }
            throw e;
        } finally {
            connection.close();
        }
    }

    private synchronized void delete() throws IOException {
        AtomicFiles.delete(file);
        stored = SharedState.getDefaultInstance();
        clearCondition();
    }

    @Nullable
    SharedState read() throws IOException {
        try {
            return SharedState.parseFrom(Files.readAllBytes(file));
        } catch (NoSuchFileException _) {
            return null;
        }
    }

    /** Returns whom to tell, and for how long the only manager has not responded. */
    Optional<Survivor.Silence> silence() {
        SharedState known = stored;
        OptionalLong since = silentSince;
        return known.hasAlarm() && since.isPresent()
                ? Optional.of(
                        new Survivor.Silence(known.getAlarm(), Duration.ofNanos(System.nanoTime() - since.getAsLong())))
                : Optional.empty();
    }

    Set<StackFileTree> trees() {
        return stored.getTreesList().stream()
                .map(tree -> new StackFileTree(tree.getStack(), tree.getDigest()))
                .collect(Collectors.toSet());
    }

    void clearCondition() {
        conditions.clear(NodeCondition.Type.SHARED_STATE, "");
    }
}
