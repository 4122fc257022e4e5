package io.skep.manager;

import io.skep.certs.swarm.NodeIdentity;
import io.skep.common.SupportedReleases;
import io.skep.control.model.CommandException;
import io.skep.manager.ManagerSettings.Start;
import io.skep.manager.leader.CommandRouter;
import io.skep.manager.leader.CommittedResult;
import io.skep.manager.rpc.Causes;
import io.skep.manager.rpc.ManagerEnvironment;
import io.skep.store.Consensus.Leadership;
import io.skep.store.Consensus.LeadershipListener;
import io.skep.store.Consensus.Member;
import io.skep.wire.ChangeManager;
import io.skep.wire.Command;
import io.skep.wire.LeaderGrpc;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Brings this manager into the Raft cluster: bootstraps it, requests membership, or announces a changed address.
 * Retries until it succeeds, with a delay that a leadership change cuts short.
 */
final class ClusterJoiner implements LeadershipListener, AutoCloseable {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterJoiner.class);
    private static final Duration ATTEMPT = Duration.ofSeconds(10);
    private static final Duration PAUSE = Duration.ofSeconds(1);

    private final ManagerEnvironment ports;
    private final CommandRouter router;
    private final String address;
    private final CompletableFuture<Void> ready = new CompletableFuture<>();

    private volatile List<String> reported = List.of();
    private @Nullable Runnable next;
    private boolean asking;
    private boolean closed;

    /**
     * Creates the joiner.
     *
     * @param address the host:port advertised to other managers
     */
    ClusterJoiner(ManagerEnvironment ports, CommandRouter router, String address) {
        this.ports = ports;
        this.router = router;
        this.address = address;
    }

    /** Completes when this manager has joined; fails with {@link CommandException} if the cluster rejects it. */
    CompletableFuture<Void> ready() {
        return ready;
    }

    void start(Start start) {
        switch (start) {
            case Start.Bootstrap bootstrap ->
                completeWith(router.execute(Command.newBuilder()
                        .setRequestId(ports.ids().nextId())
                        .setInitCluster(bootstrap.cluster())
                        .build()));
            case Start.Join join -> join(join.addresses(), 0);
            case Start.Restart restart -> announceAddress();
            case Start.ForceNewCluster force -> announceAddress();
        }
    }

    /** Records the managers known to this node's agent, which may be more recent than those in the Raft log. */
    void setReportedManagers(List<String> addresses) {
        reported = List.copyOf(addresses);
    }

    private List<String> withReported(List<String> addresses) {
        return Stream.concat(addresses.stream(), reported.stream().filter(other -> !other.equals(address)))
                .filter(other -> !other.isEmpty())
                .distinct()
                .toList();
    }

    private void completeWith(CompletableFuture<?> outcome) {
        var _ = outcome.whenComplete((done, failure) -> {
            if (failure == null) {
                ready.complete(null);
            } else {
                onRejected(Causes.unwrap(failure));
            }
        });
    }

    private void onRejected(Throwable reason) {
        LOG.warn("manager: failed to join the Raft cluster: {}", Causes.message(reason));
        ready.completeExceptionally(reason);
    }

    private Command joinCommand() {
        return Command.newBuilder()
                .setRequestId(ports.ids().nextId())
                .setChangeManager(ChangeManager.newBuilder()
                        .setNodeId(ports.consensus().selfId())
                        .setFeatureLevel(SupportedReleases.LEVEL)
                        .setAddress(address))
                .build();
    }

    /** Tries each manager in turn until one accepts this one. */
    private void join(List<String> addresses, int index) {
        Member self = self();
        if (self != null && self.voter()) {
            ready.complete(null);
            return;
        }
        if (index == addresses.size()) {
            retryLater(() -> join(withReported(addresses), 0));
            return;
        }
        String asked = addresses.get(index);
        var _ = requestJoin(asked)
                .whenCompleteAsync((executed, failure) -> onJoinResponse(addresses, index, failure), ports.executor());
    }

    private void onJoinResponse(List<String> addresses, int index, @Nullable Throwable failure) {
        if (failure == null) {
            ready.complete(null);
        } else if (failure instanceof CommandException refusal && refusal.code() != CommandException.Code.UNAVAILABLE) {
            onRejected(refusal);
        } else {
            LOG.info(
                    "manager: failed to join the Raft cluster through {}: {}",
                    addresses.get(index),
                    Causes.message(failure));
            join(addresses, index + 1);
        }
    }

    /** Requests membership from each other manager once, until one accepts. Harmless for a current member. */
    void rejoin() {
        List<String> others = withReported(ports.consensus().members().stream()
                .filter(member -> !member.nodeId().equals(ports.consensus().selfId()))
                .map(Member::address)
                .toList());
        synchronized (this) {
            if (closed || asking || others.isEmpty()) {
                return;
            }
            asking = true;
        }
        rejoinThrough(others, 0);
    }

    private void rejoinThrough(List<String> others, int index) {
        if (index == others.size()) {
            synchronized (this) {
                asking = false;
            }
            return;
        }
        String asked = others.get(index);
        var _ = requestJoin(asked)
                .whenCompleteAsync(
                        (executed, failure) -> {
                            if (failure != null) {
                                LOG.info(
                                        "manager: failed to rejoin the Raft cluster through {}: {}",
                                        asked,
                                        Causes.message(failure));
                            }
                            rejoinThrough(others, failure == null ? others.size() : index + 1);
                        },
                        ports.executor());
    }

    private CompletableFuture<CommittedResult> requestJoin(String asked) {
        try {
            return CommandRouter.forward(
                    LeaderGrpc.newFutureStub(ports.peers().to(NodeIdentity.MANAGER_NAME, asked)),
                    joinCommand(),
                    ports.ticker().nanoTime() + ATTEMPT.toNanos(),
                    ports.ticker());
        } catch (RuntimeException e) {
            return CompletableFuture.failedFuture(e);
        }
    }

    private @Nullable Member self() {
        for (Member member : ports.consensus().members()) {
            if (member.nodeId().equals(ports.consensus().selfId())) {
                return member;
            }
        }
        return null;
    }

    /** Waits for a leader, then reports this manager's address if it has changed. */
    private void announceAddress() {
        var _ = router.read()
                .thenCompose(state -> {
                    ready.complete(null);
                    Member self = self();
                    CompletableFuture<?> told = self == null || self.address().equals(address)
                            ? CompletableFuture.completedFuture(state)
                            : router.execute(joinCommand());
                    return told;
                })
                .whenComplete((told, failure) -> {
                    if (failure != null) {
                        LOG.info("manager: waiting for a Raft leader: {}", Causes.message(failure));
                        retryLater(this::announceAddress);
                    }
                });
    }

    private void retryLater(Runnable then) {
        synchronized (this) {
            if (closed) {
                return;
            }
            next = then;
        }
        try {
            var _ = ports.executor().schedule(this::retry, PAUSE.toNanos(), TimeUnit.NANOSECONDS);
        } catch (RejectedExecutionException e) {
            LOG.debug("manager: stopped before joining the Raft cluster");
        }
    }

    private void retry() {
        Runnable then;
        synchronized (this) {
            then = next;
            next = null;
        }
        if (then != null) {
            then.run();
        }
    }

    /** Retries a pending attempt immediately. */
    @Override
    public void leadershipChanged(Leadership leadership) {
        synchronized (this) {
            if (next == null) {
                return;
            }
        }
        ports.executor().execute(this::retry);
    }

    @Override
    public synchronized void close() {
        closed = true;
        next = null;
    }
}
