package io.skep.task;

import io.skep.agent.Controller;
import io.skep.agent.NetworkPlaces;
import io.skep.agent.Operation;
import io.skep.agent.TaskFailure;
import io.skep.common.EngineException;
import io.skep.engine.Containers;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.network.SwarmPlaces;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Attaches standalone containers to swarm networks. Managers respond to an attach request with an attachment task,
 * which carries the addresses and runs as long as the container is connected.
 */
final class ContainerPlaces implements SwarmPlaces {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerPlaces.class);
    private static final Duration PATIENCE = Duration.ofSeconds(20);
    private static final String NO_CONTAINER = "name-lookup";

    /** The state of one attachment, from request to release. */
    private static final class Held {
        final CompletableFuture<Task> given = new CompletableFuture<>();
        final CompletableFuture<Void> over = new CompletableFuture<>();
    }

    private final Supplier<Containers> containers;
    private final Map<String, Held> byTask = new ConcurrentHashMap<>();

    /** Containers that wait for a place. */
    private final Set<String> waiting = ConcurrentHashMap.newKeySet();

    private volatile @Nullable NetworkPlaces managers;

    ContainerPlaces(Supplier<Containers> containers) {
        this.containers = containers;
    }

    /** @param next leads to managers; null when the node is part of no swarm any more */
    void managers(@Nullable NetworkPlaces next) {
        managers = next;
    }

    @Override
    public boolean isInSwarm() {
        return managers != null;
    }

    /** The node protocol has no query for networks, so this requests an attachment and releases it. */
    @Override
    public boolean hasNetwork(String name) {
        NetworkPlaces asking = managers;
        if (asking == null) {
            return false;
        }
        try {
            asking.detach(asking.attach(
                    NetworkAttachmentConfig.newBuilder().setTarget(name).build(), NO_CONTAINER));
            return true;
        } catch (TaskFailure e) {
            if (e.isTemporary()) {
                throw new EngineException(
                        EngineException.Kind.UNAVAILABLE,
                        "failed to check whether \"" + name + "\" names a swarm network: " + e.getMessage()
                                + "; for a network of this host, use its name or its full id",
                        e);
            }
            return !String.valueOf(e.getMessage()).endsWith("not found");
        }
    }

    private Held held(String taskId) {
        return byTask.computeIfAbsent(taskId, _ -> new Held());
    }

    @Override
    public Place attach(String network, String container, EndpointSettings asked) {
        NetworkPlaces asking = managers;
        if (asking == null) {
            throw EngineException.notFound("network " + network + " not found");
        }
        NetworkAttachmentConfig.Builder wanted =
                NetworkAttachmentConfig.newBuilder().setTarget(network).addAllAliases(asked.getAliasesList());
        EndpointIpamConfig addresses = asked.getIpamConfig();
        for (String address : List.of(addresses.getIpv4Address(), addresses.getIpv6Address())) {
            if (!address.isEmpty()) {
                wanted.addAddresses(address);
            }
        }
        String taskId = "";
        waiting.add(container);
        try {
            taskId = asking.attach(wanted.build(), container);
            Task task = held(taskId).given.get(PATIENCE.toMillis(), TimeUnit.MILLISECONDS);
            NetworkAttachment attachment = task.getNetworks(0);
            return new Place(
                    OverlayRecords.of(attachment.getNetwork()),
                    asked.toBuilder()
                            .setIpamConfig(TaskContainer.place(attachment).getIpamConfig())
                            .build());
        } catch (TaskFailure e) {
            throw e.isTemporary()
                    ? new EngineException(EngineException.Kind.UNAVAILABLE, String.valueOf(e.getMessage()), e)
                    : new EngineException(EngineException.Kind.NOT_FOUND, String.valueOf(e.getMessage()), e);
        } catch (ExecutionException | TimeoutException e) {
            giveBack(taskId);
            throw EngineException.internal(
                    "attaching to network failed, make sure your network options are correct and check manager logs:"
                            + " no address was allocated within " + PATIENCE.toSeconds() + " s",
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            giveBack(taskId);
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e);
        } finally {
            waiting.remove(container);
        }
    }

    /** Releases an attachment whose container exited while no agent was running. */
    private void endIfLeft(String taskId, String container) {
        if (!waiting.contains(container)
                && containers.get().all().stream()
                        .noneMatch(each -> each.id().equals(container)
                                && each.record().getState().getPid() != 0)) {
            giveBack(taskId);
        }
    }

    @Override
    public boolean detach(String container, String networkId) {
        for (Map.Entry<String, Held> each : byTask.entrySet()) {
            Task task = each.getValue().given.getNow(null);
            if (task != null
                    && task.getSpec().getAttachment().getContainerId().equals(container)
                    && task.getNetworks(0).getNetwork().getId().equals(networkId)) {
                giveBack(each.getKey());
                return true;
            }
        }
        return false;
    }

    private void giveBack(String taskId) {
        // If managers do not hear of it now, they hear from the agent that the task has ended.
        held(taskId).over.complete(null);
        Thread.ofVirtual().name("detach-" + taskId).start(() -> {
            NetworkPlaces asking = managers;
            try {
                if (asking != null) {
                    asking.detach(taskId);
                }
            } catch (TaskFailure e) {
                LOG.info(
                        "failed to release network attachment, deferring to the task status report: task.id={}: {}",
                        taskId,
                        e.getMessage());
            }
        });
    }

    /** Returns the controller of an attachment task. */
    Controller controller(Task task) {
        return new PlaceController(task);
    }

    /** Controls an attachment task, which runs as long as its container is connected. */
    private final class PlaceController implements Controller {
        private final Task task;

        /** Whether the task ran before this agent did. */
        private boolean resumed = true;

        PlaceController(Task task) {
            this.task = task;
        }

        @Override
        public Operation prepare() {
            return Operation.done();
        }

        @Override
        public Operation start() {
            // The attachment of a name lookup has no container: if its release failed, it ends like any leftover.
            resumed = task.getSpec().getAttachment().getContainerId().equals(NO_CONTAINER);
            held(task.getId()).given.complete(task);
            return Operation.done();
        }

        @Override
        public Operation await() {
            Held held = held(task.getId());
            held.given.complete(task);
            if (resumed) {
                Thread.ofVirtual()
                        .name("place-" + task.getId())
                        .start(() -> endIfLeft(
                                task.getId(), task.getSpec().getAttachment().getContainerId()));
            }
            CompletableFuture<Void> ended = held.over.copy();
            return Operation.of(ended, () -> ended.completeExceptionally(TaskFailure.temporary("cancelled")));
        }

        @Override
        public Operation shutdown() {
            return Operation.done();
        }

        @Override
        public Operation terminate() {
            return Operation.done();
        }

        @Override
        public Operation remove() {
            byTask.remove(task.getId());
            return Operation.done();
        }
    }
}
