package io.skep.control.data.mount;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Annotations;
import io.skep.wire.Driver;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskSpec;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * What a mount holds. Placement, backups, safe updates, previews, warnings and listings all ask this type, and none of
 * them reads a mount's type or driver.
 *
 * <p>The kind follows from the mount alone. {@link NamedMount} adds the name under which its data can have a volume
 * record, and {@code MountStorage} says where the data of one task is.
 */
public sealed interface MountData {

    /** Classifies a mount. */
    static MountData of(Mount mount) {
        return switch (mount.getType()) {
            case TMPFS -> new InMemory(mount);
            case NPIPE -> new SystemFile(mount);
            case BIND -> ofHost(mount, mount.getSource());
            case VOLUME -> ofVolume(mount);
            case CLUSTER, UNRECOGNIZED -> new External(mount);
        };
    }

    /** Returns the mounts that a spec declares, without the volumes of its image. */
    static List<MountData> declared(TaskSpec spec) {
        return spec.getContainer().getMountsList().stream().map(MountData::of).toList();
    }

    static List<MountData> declared(Service service) {
        return declared(service.getSpec().getTask());
    }

    /** Returns the mounts of a service's spec, and then the volumes of its image, also if it has no task. */
    static List<MountData> of(ClusterState state, Service service) {
        return of(
                service.getSpec().getTask(),
                ProtectedMounts.annotations(service),
                ImageVolumeTargets.of(state, service));
    }

    /** Returns the mounts of a task, and then the volumes of its image. */
    static List<MountData> of(Task task) {
        return of(task.getSpec(), task.getServiceAnnotations(), ImageVolumeTargets.of(task));
    }

    private static List<MountData> of(TaskSpec spec, Annotations service, List<String> imageTargets) {
        List<MountData> all = new ArrayList<>(declared(spec));
        for (String target : Stream.concat(BackupMounts.targets(service).stream(), imageTargets.stream())
                .toList()) {
            if (all.stream().noneMatch(data -> data.isAt(target))) {
                all.add(Anonymous.ofImage(target));
            }
        }
        return all;
    }

    /** Returns what a spec mounts at a path where a task has reported a volume: by default, the image's. */
    static MountData at(ServiceSpec spec, String target) {
        return declared(spec.getTask()).stream()
                .filter(data -> data.isAt(target))
                .findFirst()
                .orElseGet(() -> Anonymous.ofImage(target));
    }

    private static MountData ofVolume(Mount mount) {
        Driver driver = mount.getVolumeOptions().getDriverConfig();
        if (!driver.getName().isEmpty() && !driver.getName().equals("local")) {
            return new External(mount);
        } else if (!driver.containsOptions("device")) {
            return mount.getSource().isEmpty() ? new Anonymous(mount, false) : new Named(mount);
        }
        List<String> options = List.of(driver.getOptionsOrDefault("o", "").split(",", -1));
        if (options.contains("bind") || options.contains("rbind")) {
            return ofHost(mount, driver.getOptionsOrThrow("device"));
        }
        return driver.getOptionsOrDefault("type", "").equals("tmpfs") ? new InMemory(mount) : new External(mount);
    }

    private static MountData ofHost(Mount mount, String source) {
        String path = MountLabels.normalized(source);
        return SystemFile.PATHS.matcher(path).matches() ? new SystemFile(mount) : new HostPath(mount, source, path);
    }

    /** Returns the mount of the spec, or an equivalent one for a volume of the image. */
    Mount mount();

    /** Returns the path in the container, as the spec spells it. */
    default String target() {
        return mount().getTarget();
    }

    /** Returns the name of a volume or the path of a bind, as the spec spells it; empty for an anonymous volume. */
    default String name() {
        return mount().getSource();
    }

    /** Returns whether this is a volume of any driver, so that other mounts reach its data by its name. */
    default boolean isVolume() {
        return mount().getType() == Mount.Type.VOLUME;
    }

    default boolean isAt(String path) {
        return MountLabels.normalized(target()).equals(MountLabels.normalized(path));
    }

    /** Returns whether a task can write application data to a disk through this mount. */
    default boolean isWritableData() {
        return !mount().getReadonly() && !(this instanceof InMemory || this instanceof SystemFile);
    }

    /** Returns whether the mount's own label makes it scratch space, which never ties a task to a node. */
    default boolean isEphemeral() {
        return VolumeKinds.label(mount()).equals(VolumeKinds.EPHEMERAL);
    }

    /** Returns whether the owner has declared that the data may be lost. Turning its backups off does not say that. */
    default boolean isDisposable(Annotations service) {
        return isEphemeral() || BackupMounts.listsAsDisposable(service, target());
    }

    /** Returns whether the owner accepts that Skep can neither back up this data nor roll it back. */
    default boolean needsNoCopy(Annotations service) {
        return isDisposable(service)
                || BackupMounts.isOff(service.getLabelsMap())
                || BackupMounts.isOff(mount().getVolumeOptions().getLabelsMap());
    }

    /** Returns whether the next task of a service on the same node finds the data that this one writes. */
    default boolean outlivesTask(ServiceSpec spec) {
        return isWritableData();
    }

    /** Returns whether this is an anonymous volume in which a task can keep data of its own. */
    default boolean isKeepable() {
        return false;
    }

    /** Returns whether this is a bind that {@link SkepLabel#BACKUP_MOUNTS} can back up. */
    default boolean isDataBind() {
        return false;
    }

    /** A volume with a name, which may be a template, in the node's volume directory. */
    record Named(Mount mount) implements MountData {}

    /**
     * A volume without a name in the node's volume directory. It ends with its task unless it is kept.
     *
     * @param isFromImage whether the spec does not mount it
     */
    record Anonymous(Mount mount, boolean isFromImage) implements MountData {
        /** Returns the volume that an image declares at a path. */
        public static Anonymous ofImage(String target) {
            return new Anonymous(
                    Mount.newBuilder()
                            .setType(Mount.Type.VOLUME)
                            .setTarget(target)
                            .build(),
                    true);
        }

        @Override
        public boolean isKeepable() {
            return !mount.getReadonly()
                    && !mount.getTarget().contains("{{")
                    && mount.getVolumeOptions().getDriverConfig().getOptionsCount() == 0
                    && !mount.getVolumeOptions().containsLabels(SkepLabel.FILES.key());
        }

        @Override
        public boolean outlivesTask(ServiceSpec spec) {
            return isKeepable()
                    && !isEphemeral()
                    && (BackupMounts.lists(spec.getAnnotations(), target())
                            || (!isFromImage
                                    && MountLabels.keepsVolumes(
                                            spec.getAnnotations().getLabelsMap())));
        }
    }

    /**
     * A directory or file of the host: a bind, or a volume with the option {@code o=bind}.
     *
     * @param source the path as the spec spells it
     * @param path the normalized path
     */
    record HostPath(Mount mount, String source, String path) implements MountData {
        /** The system directories in which applications do keep data. */
        private static final Pattern DATA_IN_SYSTEM_PATH = Pattern.compile("/(etc|run|var/run)/.+");

        /** Returns false for a volume. A node finds the containers that use a path only by their binds. */
        public boolean isBind() {
            return mount.getType() == Mount.Type.BIND;
        }

        /** Returns whether the path is the same on each Linux node, and is not the root directory. */
        public boolean isFixed() {
            return source.startsWith("/") && !source.contains("{{") && !path.equals("/");
        }

        @Override
        public boolean isDataBind() {
            return isBind() && isWritableData() && isFixed();
        }

        /** Returns whether a service's labels ask for a volume record for this path. */
        public boolean isRequested(Annotations service) {
            return (isDataBind() && BackupMounts.lists(service, target()))
                    || (isBind() && ManagedBinds.lists(service, target()))
                    || (isBind() && isFixed() && ProtectedMounts.lists(service, target()));
        }

        /** Returns whether the task may mount a file system there itself, as rclone does. */
        public boolean providesMounts() {
            return switch (mount.getBindOptions().getPropagation()) {
                case SHARED, RSHARED -> true;
                default -> false;
            };
        }

        /** Returns whether a stack remembers which node has this data. */
        public boolean isRemembered() {
            return isWritableData() && !isEphemeral() && belongsToApplication();
        }

        /** Returns false for a directory of which each node has its own, such as {@code /var/lib/docker}. */
        public boolean belongsToApplication() {
            return isFixed()
                    && (!MountLabels.isSystemPath(path)
                            || DATA_IN_SYSTEM_PATH.matcher(path).matches());
        }
    }

    /** A socket, a named pipe, or a file of the host that holds no application data. */
    record SystemFile(Mount mount) implements MountData {
        /** Disks may be mounted below {@code /run}. */
        private static final Pattern PATHS = Pattern.compile("(?!(/var)?/run/(media|mnt)/)(.*\\.sock(et)?"
                + "|/(dev|proc|sys|run|var/run|tmp/\\.X11-unix)(/.*)?"
                + "|/etc/(localtime|timezone|hosts|hostname|resolv\\.conf|machine-id))");

        public boolean isPipe() {
            return mount.getType() == Mount.Type.NPIPE;
        }
    }

    /** A volume that a plugin, a file server or a device stores. */
    record External(Mount mount) implements MountData {
        /** Returns whether it is on a block device, which another node does not have. */
        public boolean isOnDevice() {
            return mount.getVolumeOptions()
                    .getDriverConfig()
                    .getOptionsOrDefault("device", "")
                    .startsWith("/dev/");
        }

        /** Returns the mount without its driver's options, which may include a password. */
        public Mount withoutOptions() {
            Mount.Builder plain = mount.toBuilder();
            plain.getVolumeOptionsBuilder().getDriverConfigBuilder().clearOptions();
            return plain.build();
        }
    }

    /** A tmpfs mount, or a volume with the option {@code type=tmpfs}. */
    record InMemory(Mount mount) implements MountData {}

    /**
     * Returns whether this is a volume in the node's volume directory. The scheduler asks, so it skips binds at once.
     */
    static boolean isLocalVolume(Mount mount) {
        return mount.getType() == Mount.Type.VOLUME
                && switch (ofVolume(mount)) {
                    case Named _, Anonymous _ -> true;
                    case HostPath _, SystemFile _, External _, InMemory _ -> false;
                };
    }

    /** Returns the binds of a spec whose source is a fixed path. */
    static Stream<Mount> fixedBinds(TaskSpec spec) {
        return spec.getContainer().getMountsList().stream()
                .filter(mount -> of(mount) instanceof MountData.HostPath host && host.isBind() && host.isFixed());
    }

    /** Returns an anonymous volume for each listed target that a spec does not mount. */
    static List<Mount> listedImageVolumes(TaskSpec spec, Annotations service) {
        return BackupMounts.targets(service).stream()
                .filter(target -> spec.getContainer().getMountsList().stream()
                        .noneMatch(mount ->
                                MountLabels.normalized(mount.getTarget()).equals(target)))
                .map(target -> MountData.Anonymous.ofImage(target).mount())
                .toList();
    }
}
