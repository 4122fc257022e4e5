package io.skep.control.service.scheduler;

import io.skep.apitypes.finding.WaitingReason;
import io.skep.control.data.DataRecords;
import io.skep.control.data.bind.BindPlacement;
import io.skep.control.data.bind.BindSources;
import io.skep.control.data.bind.ProjectPlacement;
import io.skep.control.data.ledger.DataPlacement;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.data.volume.DataArchitecture;
import io.skep.control.data.volume.MountStorage;
import io.skep.control.data.volume.NodeSelection;
import io.skep.control.data.volume.VolumeObstacle;
import io.skep.control.data.volume.VolumePlacement;
import io.skep.control.deployment.isolation.StackIsolation;
import io.skep.control.model.NearGroups;
import io.skep.control.model.NetworkModes;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The rules that decide where a task can run, beyond its {@link NodeFilters}. An earlier rule takes precedence.
 * {@link TaskPlacement} applies them to a pending task, and {@link NodeFit} to one that would move.
 */
enum PlacementRule {
    /** The paths of a project that are used in place. */
    PROJECT_PATHS {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return ProjectPlacement.applies(state, task);
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            return ProjectPlacement.applies(placement.state(), placement.task())
                    ? new ProjectPlacement(placement.state(), placement.task())::require
                    : null;
        }

        @Override
        @Nullable
        String moveRejection(ClusterState state, Task task, Node node) {
            return ProjectPlacement.applies(state, task) ? new ProjectPlacement(state, task).rejection(node) : null;
        }
    },

    /** Unpinned data. */
    DATA {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return DataPlacement.mayApply(state, task);
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            DataPlacement data = new DataPlacement(placement.state(), placement.task());
            return data.applies() ? data::select : null;
        }

        @Override
        @Nullable
        String moveRejection(ClusterState state, Task task, Node node) {
            return new DataPlacement(state, task.toBuilder().clearNodeId().build()).rejection(node.getId());
        }

        @Override
        Stream<String> moveDrawbacks(ClusterState state, List<Task> tasks, Node node) {
            return tasks.stream()
                    .flatMap(task -> MountStorage.leftBehind(state, task).stream()
                            .filter(data -> DataRecords.latestCopies(state, data.name()).stream()
                                    .noneMatch(use -> use.getNodeId().equals(node.getId())))
                            .map(data -> data.name() + " of service "
                                    + task.getServiceAnnotations().getName() + " is not pinned, and stays behind"));
        }
    },

    /** Bind sources. Moves accept a missing source that no node has had, even if it cannot be created. */
    BINDS {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return BindSources.applyTo(state, task);
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            return BindSources.applyTo(placement.state(), placement.task()) ? placement.binds()::select : null;
        }

        @Override
        @Nullable
        String moveRejection(ClusterState state, Task task, Node node) {
            return BindSources.applyTo(state, task)
                    ? new BindPlacement(state, task, VolumePlacement.of(state, task)).rejection(node)
                    : null;
        }
    },

    /** Volumes that have a record. Moves do not check them here, because they change the owner. */
    VOLUMES {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return VolumePlacement.mayApply(state, task);
        }

        @Override
        @Nullable
        VolumeObstacle obstacle(TaskPlacement placement) {
            return placement.volumes().obstacle();
        }

        @Override
        @Nullable
        VolumeObstacle exclusion(TaskPlacement placement, String nodeId) {
            return placement.volumes().exclusion(nodeId);
        }
    },

    /** Shared network namespaces and isolation. Moves check only for a global provider, which cannot move along. */
    NETWORK {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return StackIsolation.isRequired(state, task) || NetworkModes.sharesNamespace(state, task);
        }

        @Override
        @Nullable
        VolumeObstacle obstacle(TaskPlacement placement) {
            return placement.network().obstacle();
        }

        @Override
        @Nullable
        VolumeObstacle exclusion(TaskPlacement placement, String nodeId) {
            return placement.network().exclusion(nodeId);
        }

        @Override
        @Nullable
        String moveRejection(ClusterState state, Task task, Node node) {
            Service provider = NetworkModes.provider(state, task.getSpec());
            return provider != null
                            && provider.getSpec().hasGlobal()
                            && NetworkModes.liveTaskOn(state, provider, node.getId()) == null
                    ? "service " + DisplayFormat.serviceName(provider) + " has no task there"
                    : null;
        }
    },

    /** A network that only one node has. */
    NETWORK_NODE {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return TiedNetworks.rejection(state, task, null) != null;
        }

        @Override
        @Nullable
        VolumeObstacle exclusion(TaskPlacement placement, String nodeId) {
            String cause = TiedNetworks.rejection(
                    placement.state(),
                    placement.task(),
                    placement.state().nodes().get(nodeId));
            return cause == null ? null : new VolumeObstacle(WaitingReason.NO_SUITABLE_NODE, cause, List.of());
        }

        @Override
        @Nullable
        String moveRejection(ClusterState state, Task task, Node node) {
            return TiedNetworks.rejection(state, task, node);
        }
    },

    /** The preference for the architecture of a shared volume's last writer. Moves compare that of the owner. */
    ARCHITECTURE {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            // Only together with VOLUMES, which need not be evaluated twice.
            return false;
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            for (VolumeRecord volume : placement.volumes().volumes()) {
                if (volume.getKind() == VolumeRecord.Kind.SHARED
                        && !volume.getNodeId().isEmpty()
                        && NamedMount.of(placement.task()).stream()
                                .anyMatch(mount ->
                                        mount.isWriter() && mount.name().equals(volume.getName()))) {
                    return candidateIds -> {
                        List<String> alike = candidateIds.stream()
                                .filter(id -> !DataArchitecture.differs(placement.state(), volume.getNodeId(), id))
                                .toList();
                        return NodeSelection.of(alike.isEmpty() ? candidateIds : alike);
                    };
                }
            }
            return null;
        }
    },

    /** The preference, after the loss of a node, for one that has confirmed that it can start the task. */
    STANDBY {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return StandbyPlacement.mayApply(state, task);
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            return StandbyPlacement.selector(placement.state(), placement.task());
        }
    },

    /** The preference for the node of a project whose paths are used in place. */
    PROJECT_NODE {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            // Only together with PROJECT_PATHS.
            return false;
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            return ProjectPlacement.applies(placement.state(), placement.task())
                    ? new ProjectPlacement(placement.state(), placement.task())::prefer
                    : null;
        }
    },

    /** The preference for the node of other services. */
    NEAR {
        @Override
        boolean mayApply(ClusterState state, NearGroups near, Task task) {
            return !near.members(state, task.getServiceId()).isEmpty();
        }

        @Override
        @Nullable
        Selector selector(TaskPlacement placement) {
            List<Service> group =
                    placement.near().members(placement.state(), placement.task().getServiceId());
            return group.isEmpty() || !placement.fixedNodeId().isEmpty()
                    ? null
                    : new NearPlacement(placement.state(), placement.task(), group)::select;
        }

        @Override
        Stream<String> moveDrawbacks(ClusterState state, List<Task> tasks, Node node) {
            NearGroups near = new NearGroups(state);
            Set<String> moving = tasks.stream().map(Task::getServiceId).collect(Collectors.toSet());
            return tasks.stream()
                    .flatMap(task -> new NearPlacement(state, task, near.members(state, task.getServiceId()))
                            .separations(moving, node.getId()));
        }
    };

    static final List<PlacementRule> IN_ORDER = List.of(values());

    /** Selects among the nodes that the filters and the earlier rules allow. */
    @FunctionalInterface
    interface Selector {
        NodeSelection select(List<String> candidateIds);
    }

    /** Returns whether the rule may affect a task or another slot of its service. */
    abstract boolean mayApply(ClusterState state, NearGroups near, Task task);

    /** Returns why the task stays pending regardless of the filters, or null. */
    @Nullable
    VolumeObstacle obstacle(TaskPlacement placement) {
        return null;
    }

    /** Returns why a task that has a choice of nodes must not take this one, or null. */
    @Nullable
    VolumeObstacle exclusion(TaskPlacement placement, String nodeId) {
        return null;
    }

    /** Returns null unless the rule has to compare the task's candidates, which costs O(nodes). */
    @Nullable
    Selector selector(TaskPlacement placement) {
        return null;
    }

    /** Returns the preferences of the rule that tasks would give up by moving to a node together. */
    Stream<String> moveDrawbacks(ClusterState state, List<Task> tasks, Node node) {
        return Stream.empty();
    }

    /** Returns why a task could not move to a node together with its pinned volumes, or null. */
    @Nullable
    String moveRejection(ClusterState state, Task task, Node node) {
        return null;
    }
}
