package io.skep.task;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.engine.container.Container;
import io.skep.engine.container.Containers;
import io.skep.task.container.ContainerStates;
import io.skep.task.container.TaskContainer;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.Supplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Tracks the projects that Docker Compose runs on this engine as standalone containers. Thread-safe. */
final class ComposeContainers {
    private static final Logger LOG = LoggerFactory.getLogger(ComposeContainers.class);
    private static final String PROJECT = "com.docker.compose.project";
    /** Unlike the project's label, no container inherits it from an image that Compose has built. */
    private static final String NUMBER = "com.docker.compose.container-number";

    private static final Set<String> ACTIONS = Set.of("start", "die", "stop", "destroy");
    private static final int PROJECTS_MAX = 200;

    private final Supplier<Containers> containers;
    private final AtomicBoolean scanPending = new AtomicBoolean();
    private volatile List<String> projects = List.of();
    private volatile Runnable listener = () -> {};

    ComposeContainers(Supplier<Containers> containers) {
        this.containers = containers;
    }

    /** Returns the sorted names of the projects that have a running container. Never waits. */
    List<String> projects() {
        return projects;
    }

    void setListener(Runnable changed) {
        listener = changed;
        requestScan();
    }

    void onEvent(EngineEvent event) {
        if (ACTIONS.contains(event.action()) && isFromCompose(event.attributes())) {
            requestScan();
        }
    }

    /** Scans on another thread, because the engine may still be starting. */
    private void requestScan() {
        if (scanPending.compareAndSet(false, true)) {
            Thread.startVirtualThread(this::scan);
        }
    }

    private synchronized void scan() {
        scanPending.set(false);
        Set<String> running = new TreeSet<>();
        try {
            for (Container container : containers.get().listed()) {
                Map<String, String> labels = container.record().getConfig().getLabelsMap();
                if (isFromCompose(labels) && ContainerStates.isRunning(container)) {
                    running.add(labels.getOrDefault(PROJECT, ""));
                }
            }
        } catch (EngineException e) {
            LOG.debug("agent: failed to list the containers of Compose projects: {}", e.getMessage());
            return;
        }
        List<String> found = running.stream().limit(PROJECTS_MAX).toList();
        if (!found.equals(projects)) {
            projects = found;
            listener.run();
        }
    }

    private static boolean isFromCompose(Map<String, String> labels) {
        return labels.containsKey(PROJECT)
                && labels.containsKey(NUMBER)
                && !labels.containsKey(TaskContainer.LABEL_TASK);
    }
}
