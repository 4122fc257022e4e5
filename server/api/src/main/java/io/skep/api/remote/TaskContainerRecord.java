package io.skep.api.remote;

import io.skep.common.EngineException;
import io.skep.control.model.TaskStates;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ContainerState;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.EndpointSettings;
import io.skep.image.oci.Reference;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.util.Map;

/** Derives a container record from a task in the cluster state, for nodes that cannot be queried. */
final class TaskContainerRecord {
    private static final String LABEL = "com.docker.swarm.";

    private TaskContainerRecord() {}

    static ContainerRecord of(ClusterState state, Task task) {
        ContainerSpec spec = task.getSpec().getContainer();
        String name = ObjectLookup.taskName(state, task);
        ContainerRecord.Builder record = ContainerRecord.newBuilder()
                .setId(task.getStatus().getContainer().getContainerId())
                .setName(name)
                .setCreated(task.getMeta().getCreatedAt())
                .setConfig(Config.newBuilder()
                        .setImage(image(spec.getImage()))
                        .addAllEntrypoint(spec.getCommandList())
                        .addAllCmd(spec.getArgsList())
                        .putAllLabels(spec.getLabelsMap())
                        .putAllLabels(Map.of(
                                LABEL + "task", "",
                                LABEL + "task.id", task.getId(),
                                LABEL + "task.name", name,
                                LABEL + "node.id", task.getNodeId(),
                                LABEL + "service.id", task.getServiceId(),
                                LABEL + "service.name",
                                        task.getServiceAnnotations().getName())))
                .setState(state(task));
        task.getNetworksList()
                .forEach(attached -> record.putEndpoints(
                        attached.getNetwork().getSpec().getAnnotations().getName(),
                        EndpointSettings.newBuilder()
                                .setNetworkId(attached.getNetwork().getId())
                                .build()));
        return record.build();
    }

    /** Returns an image as users named it, without the digest that a manager added. */
    private static String image(String name) {
        int digest = name.indexOf('@');
        try {
            return Reference.parse(digest < 0 ? name : name.substring(0, digest))
                    .familiar();
        } catch (EngineException e) {
            return name;
        }
    }

    private static ContainerState state(Task task) {
        ContainerState.Builder state = ContainerState.newBuilder()
                .setPid(task.getStatus().getContainer().getPid());
        TaskState known = TaskStates.isStoppedByUser(task)
                ? TaskState.SHUTDOWN
                : task.getStatus().getState();
        if (known == TaskState.RUNNING) {
            return state.setStatus(ContainerStatus.RUNNING)
                    .setStartedAt(task.getStatus().getTimestamp())
                    .build();
        }
        return known.getNumber() < TaskState.RUNNING_VALUE
                ? state.setStatus(ContainerStatus.CREATED).build()
                : state.setStatus(ContainerStatus.EXITED)
                        .setExitCode(task.getStatus().getContainer().getExitCode())
                        .setFinishedAt(task.getStatus().getTimestamp())
                        .build();
    }
}
