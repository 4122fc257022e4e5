package io.skep.task.network;

import io.skep.agent.exec.NetworkAttacher;
import io.skep.agent.exec.TaskController;
import io.skep.agent.exec.TaskFailure;
import io.skep.agent.exec.TaskOperation;
import io.skep.common.EngineException;
import io.skep.engine.container.Containers;
import io.skep.engine.record.EndpointIpamConfig;
import io.skep.engine.record.EndpointSettings;
import io.skep.network.SwarmNetworkAttacher;
import io.skep.task.container.NetworkKinds;
import io.skep.task.container.OverlayRecords;
import io.skep.task.container.TaskContainer;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.NetworkAttachmentConfig;
import io.skep.wire.Task;
import java.time.Duration;
import java.util.List;
import java.util.Map;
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
public final class ContainerAttachments implements SwarmNetworkAttacher {
    private static final Logger LOG = LoggerFactory.getLogger(ContainerAttachments.class);
    private static final Duration TIMEOUT = Duration.ofSeconds(20);
    private static final String NO_CONTAINER = "name-lookup";

    /** The state of one attachment, from request to release. */
    private static final class AttachmentState {
        final CompletableFuture<Task> assigned = new CompletableFuture<>();
        final CompletableFuture<Void> released = new CompletableFuture<>();

        /** Whether this process has requested it. */
        volatile boolean requested;
    }

    private final Supplier<Containers> containers;
    private final Map<String, AttachmentState> byTask = new ConcurrentHashMap<>();

    /** The ends of the attach calls that are under way, by container. */
    private final Map<String, CompletableFuture<Void>> requests = new ConcurrentHashMap<>();

    private volatile @Nullable NetworkAttacher attacher;

    public ContainerAttachments(Supplier<Containers> containers) {
        this.containers = containers;
    }

    /**
     * Sets how containers get their addresses in swarm networks.
     *
     * @param next the client for the managers; null once the node has left the swarm
     */
    public void setAttacher(@Nullable NetworkAttacher next) {
        attacher = next;
    }

    @Override
    public boolean isInSwarm() {
        return attacher != null;
    }

    /** The node protocol has no query for networks, so this requests an attachment and releases it. */
    @Override
    public boolean hasNetwork(String name) {
        NetworkAttacher current = attacher;
        if (current == null) {
            return false;
        }
        try {
            current.detach(current.attach(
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

    private AttachmentState stateOf(String taskId) {
        return byTask.computeIfAbsent(taskId, _ -> new AttachmentState());
    }

    @Override
    public SwarmAttachment attach(String network, String container, EndpointSettings requested) {
        NetworkAttacher current = attacher;
        if (current == null) {
            throw EngineException.notFound("network " + network + " not found");
        }
        NetworkAttachmentConfig.Builder wanted =
                NetworkAttachmentConfig.newBuilder().setTarget(network).addAllAliases(requested.getAliasesList());
        EndpointIpamConfig addresses = requested.getIpamConfig();
        for (String address : List.of(addresses.getIpv4Address(), addresses.getIpv6Address())) {
            if (!address.isEmpty()) {
                wanted.addAddresses(address);
            }
        }
        String taskId = "";
        CompletableFuture<Void> request = new CompletableFuture<>();
        requests.put(container, request);
        try {
            taskId = current.attach(wanted.build(), container);
            stateOf(taskId).requested = true;
            Task task = stateOf(taskId).assigned.get(TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
            NetworkAttachment attachment = task.getNetworks(0);
            if (NetworkKinds.isNodeLocal(attachment.getNetwork())) {
                return new SwarmAttachment(
                        OverlayRecords.of(attachment.getNetwork()),
                        requested,
                        TaskNetworks.createRequest(attachment.getNetwork().getSpec()));
            }
            return new SwarmAttachment(
                    OverlayRecords.of(attachment.getNetwork()),
                    requested.toBuilder()
                            .setIpamConfig(
                                    TaskContainer.endpointSettings(attachment).getIpamConfig())
                            .build());
        } catch (TaskFailure e) {
            throw e.isTemporary()
                    ? new EngineException(EngineException.Kind.UNAVAILABLE, String.valueOf(e.getMessage()), e)
                    : new EngineException(EngineException.Kind.NOT_FOUND, String.valueOf(e.getMessage()), e);
        } catch (ExecutionException | TimeoutException e) {
            release(taskId);
            throw EngineException.internal(
                    "attaching to network failed, make sure your network options are correct and check manager logs:"
                            + " no address was allocated within " + TIMEOUT.toSeconds() + " s",
                    e);
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            release(taskId);
            throw new EngineException(EngineException.Kind.UNAVAILABLE, "the engine is stopping", e);
        } finally {
            requests.remove(container, request);
            request.complete(null);
        }
    }

    /**
     * Releases an attachment whose container exited while no agent was running, or whose request has timed out. The
     * container's next start may need its address.
     */
    private void releaseIfOrphaned(Task task) {
        String container = task.getSpec().getAttachment().getContainerId();
        if (!stateOf(task.getId()).requested
                && containers.get().all().stream()
                        .noneMatch(each -> each.id().equals(container)
                                && each.record().getState().getPid() != 0
                                && each.record().getEndpointsMap().values().stream()
                                        .anyMatch(endpoint -> isAt(task, endpoint)))) {
            release(task.getId());
        }
    }

    private static boolean isAt(Task task, EndpointSettings endpoint) {
        return task.getNetworksList().stream()
                .flatMap(attachment -> attachment.getAddressesList().stream())
                .anyMatch(address -> (address + "/").startsWith(endpoint.getIpAddress() + "/"));
    }

    @Override
    public boolean detach(String container, String networkId) {
        for (Map.Entry<String, AttachmentState> each : byTask.entrySet()) {
            Task task = each.getValue().assigned.getNow(null);
            if (task != null
                    && !each.getValue().released.isDone()
                    && task.getSpec().getAttachment().getContainerId().equals(container)
                    && task.getNetworks(0).getNetwork().getId().equals(networkId)) {
                release(each.getKey());
                return true;
            }
        }
        return false;
    }

    private void release(String taskId) {
        // If the detach request fails, the managers learn of the release from the agent's task status report.
        stateOf(taskId).released.complete(null);
        Thread.ofVirtual().name("detach-" + taskId).start(() -> {
            NetworkAttacher current = attacher;
            try {
                if (current != null) {
                    current.detach(taskId);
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
    public TaskController controller(Task task) {
        return new AttachmentController(task);
    }

    /** Controls an attachment task, which runs as long as its container is connected. */
    private final class AttachmentController implements TaskController {
        private final Task task;

        /** Whether the task was already running when this agent started. */
        private boolean resumed = true;

        AttachmentController(Task task) {
            this.task = task;
        }

        @Override
        public TaskOperation prepare() {
            return TaskOperation.done();
        }

        @Override
        public TaskOperation start() {
            resumed = false;
            stateOf(task.getId()).assigned.complete(task);
            return TaskOperation.done();
        }

        @Override
        public TaskOperation await() {
            AttachmentState held = stateOf(task.getId());
            held.assigned.complete(task);
            // The response to a request may come after its task, or never.
            CompletableFuture<Void> request =
                    resumed ? null : requests.get(task.getSpec().getAttachment().getContainerId());
            Thread.ofVirtual().name("place-" + task.getId()).start(() -> {
                if (request != null) {
                    request.join();
                }
                releaseIfOrphaned(task);
            });
            CompletableFuture<Void> ended = held.released.copy();
            return TaskOperation.of(ended, () -> ended.completeExceptionally(TaskFailure.temporary("cancelled")));
        }

        @Override
        public TaskOperation shutdown() {
            return TaskOperation.done();
        }

        @Override
        public TaskOperation terminate() {
            return TaskOperation.done();
        }

        @Override
        public TaskOperation remove() {
            byTask.remove(task.getId());
            return TaskOperation.done();
        }
    }
}
