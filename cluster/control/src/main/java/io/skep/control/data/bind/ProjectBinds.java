package io.skep.control.data.bind;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.common.volume.MountLabels;
import io.skep.control.data.DataRecords;
import io.skep.control.data.mount.BackupMounts;
import io.skep.control.data.mount.ManagedBinds;
import io.skep.control.data.mount.MountData;
import io.skep.control.model.CommandException;
import io.skep.control.model.ConvertedBinds;
import io.skep.control.model.Nodes;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.ConvertedPath;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.TaskSpec;
import io.skep.wire.VolumeRecord;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * Protects the relative binds that a stack uses in place from the docker CLI. On the project's node it sends the same
 * binds without the labels, which are added again. Elsewhere it would replace the data with its own files, and is
 * rejected.
 */
public final class ProjectBinds {
    private ProjectBinds() {}

    /** A path of the project that a service mounts, or has mounted last. */
    private record Used(String directory, String nodeId, Mount mount, boolean managed, boolean backedUp) {}

    /** Returns the binds of a spec that are paths of its project. */
    public static List<Mount> of(TaskSpec spec, Annotations service) {
        return spec.getContainer().getMountsList().stream()
                .filter(mount -> isOnHost(mount)
                        && !MountLabels.projectDirectory(service.getLabelsMap(), mount.getTarget())
                                .isEmpty())
                .toList();
    }

    /**
     * Returns the spec to store for a service.
     *
     * @throws CommandException if its tasks would not get the project's files
     */
    public static ServiceSpec keep(ClusterState state, ServiceSpec given, @Nullable Service current) {
        ServiceSpec before = current == null ? ServiceSpec.getDefaultInstance() : current.getSpec();
        if (given.getAnnotations().containsLabels(SkepLabel.PROJECT_DIRECTORY.key())) {
            if (of(before.getTask(), before.getAnnotations()).isEmpty()) {
                ProjectPlacement.check(state, given);
            }
            return given;
        } else if (!given.getAnnotations().containsLabels(StackLabels.NAMESPACE)
                || given.getTask().getContainer().getMountsCount() == 0) {
            return given;
        }
        requireConverted(state, given);
        ServiceSpec.Builder spec = given.toBuilder();
        for (Used used : current == null ? remembered(state, given.getAnnotations()) : mounted(before)) {
            for (Mount.Builder mount :
                    spec.getTaskBuilder().getContainerBuilder().getMountsBuilderList()) {
                if (!MountData.of(used.mount()).isAt(mount.getTarget())) {
                    continue;
                }
                if (isOnHost(mount.build())
                        && MountLabels.normalized(mount.getSource())
                                .equals(used.mount().getSource())) {
                    carry(used, mount, spec);
                } else if (isOfOtherComputer(used, mount.build(), given)) {
                    throw new CommandException(
                            CommandException.Code.FAILED_PRECONDITION,
                            mount.getTarget() + " of service "
                                    + given.getAnnotations().getName() + " has its data in "
                                    + used.mount().getSource() + " on node "
                                    + Nodes.name(state, used.nodeId())
                                    + ", and this client would start it without that; deploy with the skep command");
                }
            }
        }
        return spec.build();
    }

    /** {@link ConvertedBinds} recognizes a converted directory only by its path on the node. */
    private static void requireConverted(ClusterState state, ServiceSpec given) {
        String name = given.getAnnotations().getName();
        for (VolumeRecord volume : ConvertedBinds.all(state)) {
            ConvertedPath path = volume.getProtection().getConverted();
            Used used = new Used(
                    path.getProjectDirectory(),
                    path.getNodeId(),
                    Mount.newBuilder().setSource(path.getHostPath()).build(),
                    false,
                    false);
            for (Mount mount : given.getTask().getContainer().getMountsList()) {
                if (!used.directory().isEmpty()
                        && isOfOtherComputer(used, mount, given)
                        && DataRecords.latestCopies(state, volume.getName()).stream()
                                .anyMatch(use -> use.getService().equals(name)
                                        && MountData.of(mount).isAt(use.getTarget()))) {
                    throw new CommandException(
                            CommandException.Code.FAILED_PRECONDITION,
                            mount.getTarget() + " of service " + name + " has its data in the volume "
                                    + volume.getName()
                                    + ", and this client would replace that with its own files; deploy with the skep command");
                }
            }
        }
    }

    /** A project may also have a socket. */
    private static boolean isOnHost(Mount mount) {
        MountData data = MountData.of(mount);
        return data instanceof MountData.SystemFile || (data instanceof MountData.HostPath host && host.isBind());
    }

    private static List<Used> mounted(ServiceSpec spec) {
        Annotations service = spec.getAnnotations();
        return of(spec.getTask(), service).stream()
                .map(mount -> new Used(
                        service.getLabelsOrDefault(SkepLabel.PROJECT_DIRECTORY.key(), ""),
                        service.getLabelsOrDefault(SkepLabel.PROJECT_NODE.key(), ""),
                        mount,
                        ManagedBinds.lists(service, mount.getTarget()),
                        BackupMounts.lists(service, mount.getTarget())))
                .toList();
    }

    /** Reads all data records. */
    private static List<Used> remembered(ClusterState state, Annotations service) {
        List<Used> found = new ArrayList<>();
        for (DataRecord data : state.dataRecords().values()) {
            for (DataUse use : data.getUsesList()) {
                if (!use.getProjectDirectory().isEmpty()
                        && use.getState() == DataUse.State.CURRENT
                        && use.getService().equals(service.getName())
                        && use.getStack().equals(service.getLabelsOrDefault(StackLabels.NAMESPACE, ""))) {
                    Mount mount = Mount.newBuilder()
                            .setType(Mount.Type.BIND)
                            .setSource(data.getSource())
                            .setTarget(use.getTarget())
                            .build();
                    found.add(new Used(use.getProjectDirectory(), use.getNodeId(), mount, false, use.getPinned()));
                }
            }
        }
        return found;
    }

    private static void carry(Used used, Mount.Builder mount, ServiceSpec.Builder spec) {
        if (spec.hasGlobal() || spec.hasGlobalJob()) {
            return;
        }
        if (used.mount().getBindOptions().getCreatemountpoint()) {
            mount.getBindOptionsBuilder().setCreatemountpoint(true);
        }
        Annotations.Builder service = spec.getAnnotationsBuilder();
        Set<String> targets =
                new TreeSet<>(MountLabels.entries(service.getLabelsMap(), SkepLabel.PROJECT_MOUNTS.key()));
        targets.add(MountLabels.normalized(mount.getTarget()));
        service.putLabels(SkepLabel.PROJECT_DIRECTORY.key(), used.directory())
                .putLabels(SkepLabel.PROJECT_NODE.key(), used.nodeId())
                .putLabels(SkepLabel.PROJECT_MOUNTS.key(), String.join(",", targets));
        if (used.managed()) {
            service.putLabels(SkepLabel.DATA_MOUNTS.key(), ManagedBinds.with(service.build(), mount.getTarget()));
        } else if (used.backedUp() && !mount.getReadonly() && !spec.hasReplicatedJob()) {
            BackupMounts.add(service, mount.getTarget());
        }
    }

    /** Such a mount has shipped files, or a path that the docker CLI has resolved in its own directory. */
    private static boolean isOfOtherComputer(Used used, Mount mount, ServiceSpec given) {
        String ending = MountLabels.normalized(
                MountLabels.relative(used.directory(), used.mount().getSource()));
        return !mount.getReadonly()
                && !used.mount().getReadonly()
                && (mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key())
                        || (isOnHost(mount)
                                && !given.getAnnotations().containsLabels(SkepLabel.COMPOSE.key())
                                && (ending.equals("/")
                                        || MountLabels.normalized(mount.getSource())
                                                .endsWith(ending))));
    }
}
