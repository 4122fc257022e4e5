package io.skep.task;

import io.skep.common.EngineException;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.TaskStates;
import io.skep.engine.container.Container;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.volume.StorageProbe;
import io.skep.network.kernel.NamespaceProbe;
import io.skep.network.kernel.NamespaceProbe.BoundSocket;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.store.view.StackFileTree;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskContainer;
import io.skep.task.container.TaskTemplates;
import io.skep.task.data.path.HostPathCheck;
import io.skep.wire.PortConfig;
import io.skep.wire.StandbyCheck;
import io.skep.wire.StandbyDuty;
import io.skep.wire.StandbyTask;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Checks one version of a service on this node, without creating a container, a volume or a path. It covers what the
 * scheduler cannot know from the node's description.
 */
final class StandbyProbe {
    private static final Logger LOG = LoggerFactory.getLogger(StandbyProbe.class);
    private static final StorageProbe.ByPath<Boolean> LOOKUPS = new StorageProbe.ByPath<>();
    private static final int PROBLEM_CHARS_MAX = 400;

    private final EngineExecutor executor;
    private final Task task;
    private final String image;
    private final StandbyDownload pull;
    private final StandbyDownload trees;
    /** They are not read again, which would keep their disks awake. */
    private final Set<String> pathsWithFiles = new HashSet<>();

    private StandbyDuty duty;
    private String logged = "";

    StandbyProbe(EngineExecutor executor, StandbyTask order, Semaphore downloads, Runnable onNews) {
        this.executor = executor;
        this.task = order.getTask();
        this.duty = order.getDuty();
        this.image = task.getSpec().getContainer().getImage();
        String auth = task.getSpec().getContainer().getPullOptions().getRegistryAuth();
        this.pull = new StandbyDownload(() -> executor.images().pull(image, auth, _ -> {}), downloads, onNews);
        this.trees = new StandbyDownload(() -> executor.trees().requireStored(task), downloads, onNews);
    }

    /** Takes over a duty and returns true, if that is for the same version. */
    boolean continueWith(StandbyDuty next) {
        if (next.getSpecVersion() != duty.getSpecVersion()) {
            return false;
        } else if (!next.getImageId().equals(duty.getImageId())) {
            pull.resetDelay();
        }
        duty = next;
        return true;
    }

    void cancel() {
        pull.cancel();
        trees.cancel();
    }

    /** Returns null while the result is not known. */
    @Nullable
    StandbyCheck check() throws InterruptedException {
        StandbyCheck.Builder check = StandbyCheck.newBuilder().setDuty(duty);
        try {
            List<Task> own = executor.tasks()
                    .filter(each -> each.getServiceId().equals(task.getServiceId())
                            && ContainerStates.isRunning(executor.find(each.getId())))
                    .toList();
            if (!(own.isEmpty() ? checkStart(check) : describeRunning(own, check))) {
                return null;
            }
        } catch (IOException | RuntimeException e) {
            String problem = String.valueOf(e.getMessage());
            check.setProblem(problem.substring(0, Math.min(problem.length(), PROBLEM_CHARS_MAX)));
        }
        if (!check.getProblem().isEmpty() && !check.getProblem().equals(logged)) {
            LOG.warn(
                    "standby: a task could not start here: service.id={}: {}", task.getServiceId(), check.getProblem());
        }
        logged = check.getProblem();
        return check.build();
    }

    /** A node that runs the service pulls nothing. It reports what the standbys have to match. */
    private boolean describeRunning(List<Task> own, StandbyCheck.Builder check)
            throws IOException, InterruptedException {
        own.stream()
                .filter(each -> each.getSpec().getContainer().getImage().equals(image))
                .sorted(Comparator.comparing(TaskStates::createdAt))
                .flatMap(each -> Stream.ofNullable(executor.find(each.getId())))
                .forEach(container -> check.setImageId(container.record().getImageId()));
        if (check.getImageId().isEmpty()) {
            return false;
        }
        var _ = findPaths(check);
        return true;
    }

    private boolean checkStart(StandbyCheck.Builder check) throws IOException, InterruptedException {
        boolean shipsFiles = !StackFileTree.required(task.getServiceAnnotations(), task.getSpec())
                .isEmpty();
        if (shipsFiles) {
            trees.request();
        }
        List<String> missing = findPaths(check);
        CreateContainer create = TaskContainer.of(task, executor.node()).create();
        boolean hasImage = checkImage(check);
        if (!missing.isEmpty()) {
            throw new IOException("bind source " + missing.getFirst() + " does not exist there");
        }
        executor.containers().requireSupported(create.getHostConfig());
        executor.containers().requireMountSources(create.getHostConfig());
        executor.networks().requireConfigurations(task);
        boolean portsAreKnown = checkPorts();
        for (var mount : create.getHostConfig().getMountsList()) {
            String source = mount.getSource();
            executor.copyCheck().require(source.startsWith("/") ? MountLabels.normalized(source) : source);
        }
        String treeError = shipsFiles ? trees.error() : "";
        if (treeError != null && !treeError.isEmpty()) {
            throw new IOException(treeError);
        }
        return hasImage && portsAreKnown && treeError != null;
    }

    /** Returns false during the first pull. As for a task, a failed pull is accepted if the node has the image. */
    private boolean checkImage(StandbyCheck.Builder check) throws IOException {
        String pullError = pull.error();
        try {
            check.setImageId(executor.containers().requireRunnable(image));
        } catch (EngineException e) {
            pull.request();
            if (pullError == null) {
                return false;
            }
            throw new IOException(pullError.isEmpty() ? e.text() : "failed to pull " + image + ": " + pullError, e);
        }
        if (image.contains("@") || check.getImageId().equals(duty.getImageId())) {
            pull.resetDelay();
            return true;
        } else if (pullError == null || !duty.getImageId().isEmpty()) {
            pull.request();
        }
        return pullError != null;
    }

    /** Records the bind sources that exist, and returns those whose absence would fail a task. */
    private List<String> findPaths(StandbyCheck.Builder check) throws IOException, InterruptedException {
        List<String> missing = new ArrayList<>();
        TaskTemplates templates = new TaskTemplates(task, executor.node());
        for (MountData data : MountData.of(task)) {
            String source = switch (data) {
                case MountData.HostPath host -> host.source();
                case MountData.SystemFile file -> file.mount().getSource();
                default -> "";
            };
            String path = source.startsWith("/") ? MountLabels.normalized(templates.expand("mounts", source)) : "";
            if (path.isEmpty() || duty.getCopiedPathsList().contains(path)) {
                continue;
            }
            boolean exists =
                    LOOKUPS.start(path, () -> Files.exists(Path.of(path))).get();
            if (exists) {
                check.addFoundPaths(path);
            } else if (!data.mount().getBindOptions().getCreatemountpoint()) {
                missing.add(path);
            }
            if (data instanceof MountData.HostPath host && host.belongsToApplication() && !host.isWritableData()) {
                if (exists
                        && (pathsWithFiles.contains(path)
                                || HostPathCheck.read(path).state().getHasFiles())) {
                    pathsWithFiles.add(path);
                } else {
                    pathsWithFiles.remove(path);
                    check.addEmptyPaths(path);
                }
            }
        }
        return missing;
    }

    /**
     * Returns false if a port's user may be the service itself. Binds nothing, which could take a starting task's port.
     */
    private boolean checkPorts() throws IOException {
        List<PortConfig> ports = TaskContainer.hostPorts(task).stream()
                .filter(port -> port.getPublishedPort() != 0)
                .toList();
        if (ports.isEmpty()) {
            return true;
        }
        Set<String> used = new HashSet<>();
        try (NamespaceProbe host = NamespaceProbe.open(NetworkNamespace.ofProcess())) {
            for (BoundSocket socket : host.sockets(true)) {
                used.add(socket.port() + (socket.udp() ? "/udp" : "/tcp"));
            }
        }
        for (Container container : executor.containers().all()) {
            if (ContainerStates.isRunning(container)) {
                container
                        .record()
                        .getPortsMap()
                        .forEach((port, bindings) -> bindings.getBindingsList()
                                .forEach(binding ->
                                        used.add(binding.getHostPort() + "/" + port.substring(port.indexOf('/') + 1))));
            }
        }
        for (PortConfig port : ports) {
            String name =
                    port.getPublishedPort() + "/" + port.getProtocol().name().toLowerCase(Locale.ROOT);
            if (used.contains(name)) {
                if (hasOwnTask()) {
                    return false;
                }
                throw new IOException("host port " + name + " is in use there");
            }
        }
        return true;
    }

    /** A task of the service binds its ports before its container counts as running. */
    private boolean hasOwnTask() {
        return executor.tasks()
                .anyMatch(each ->
                        each.getServiceId().equals(task.getServiceId()) && each.getDesiredState() == TaskState.RUNNING);
    }
}
