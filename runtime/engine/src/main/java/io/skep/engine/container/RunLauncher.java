package io.skep.engine.container;

import com.google.protobuf.Any;
import com.google.protobuf.FieldMask;
import io.skep.common.EngineException;
import io.skep.common.container.OciMount;
import io.skep.containerd.ContainerdTasks;
import io.skep.containerd.containers.UpdateContainerRequest;
import io.skep.containerd.tasktypes.Status;
import io.skep.containerd.types.Mount;
import io.skep.engine.device.CdiEdits;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.file.LayeredFileReader;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.runtime.AppArmor;
import io.skep.engine.runtime.DeviceIoLimits;
import io.skep.engine.runtime.Devices;
import io.skep.engine.runtime.HostConfigValidator;
import io.skep.engine.runtime.OciSpecification;
import io.skep.engine.runtime.OciSpecification.RuntimeEnvironment;
import io.skep.engine.runtime.RecursiveReadOnly;
import io.skep.engine.runtime.SecurityOptions;
import io.skep.engine.runtime.SharedMemory;
import io.skep.network.Networking;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Prepares the runs of one container: it activates the mounts, writes the OCI spec, and starts the process.
 *
 * <p>It reads the record that it is given and never changes the container's state. Thread-safe.
 */
final class RunLauncher {
    private static final Logger LOG = LoggerFactory.getLogger(RunLauncher.class);

    /** The root file system and the runtime environment of a run that is ready to start. */
    record Prepared(List<Mount> rootfs, RuntimeEnvironment environment) {}

    private final ContainerContext context;
    private final ContainerdTasks tasks;
    private final boolean buildStep;

    /** Environment variables for later runs that are not part of the record. */
    private volatile @Nullable SecretVariables secrets;

    /** The mounts of the container's snapshot, which never change. Saves a call to containerd in each exec. */
    private volatile @Nullable List<Mount> knownRootfs;

    RunLauncher(ContainerContext context, ContainerdTasks tasks, boolean buildStep) {
        this.context = context;
        this.tasks = tasks;
        this.buildStep = buildStep;
    }

    void setSecretVariables(SecretVariables variables) {
        secrets = variables;
    }

    /** Activates the container's mounts and stores its OCI spec in containerd. */
    Prepared prepare(ContainerRecord record, Networking.AttachResult network) throws IOException {
        RecursiveReadOnly readOnly = readOnlySupport(record.getHostConfig());
        List<OciMount> mounts = new ArrayList<>(SharedMemory.activate(sharedMemory(), record));
        context.mounts().activate(record).forEach(mount -> mounts.add(readOnly.adapt(mount)));
        // The network files go after the user's mounts, which may cover all of /etc, but do not replace one of them.
        network.files().stream()
                // A build step sees the image's /etc/hostname.
                .filter(file -> !buildStep || !file.destination().equals("/etc/hostname"))
                .filter(file ->
                        mounts.stream().noneMatch(each -> each.destination().equals(file.destination())))
                .toList()
                .forEach(mounts::add);
        List<Mount> rootfs = context.layers().verifiedMounts(record.getId());
        HostConfig host = record.getHostConfig();
        ContainerUser user = user(record, record.getConfig().getUser(), rootfs);
        CdiEdits cdi = context.cdi().resolve(host.getResources().getDeviceRequestsList());
        RuntimeEnvironment environment = new RuntimeEnvironment(
                record.getId(),
                user.uid(),
                user.gid(),
                user.groups(),
                network.namespace(),
                cgroupPath(record),
                context.host().unifiedCgroups(),
                mounts,
                context.host().capabilities(),
                joinedNamespaces(host),
                Devices.of(host, cdi, user.uid(), user.gid()),
                cdi,
                host.getInit() ? context.host().requireInit() : "");
        AppArmor.OF_HOST.require(SecurityOptions.of(record.getHostConfig()).apparmor());
        updateSpecification(record, environment);
        return new Prepared(rootfs, environment);
    }

    private RecursiveReadOnly readOnlySupport(HostConfig host) {
        RecursiveReadOnly support = context.runtimes().readOnly(host.getRuntime());
        if (support == RecursiveReadOnly.NONE
                && host.getMountsList().stream()
                        .anyMatch(mount ->
                                mount.getReadOnly() && mount.getBindOptions().getReadOnlyForceRecursive())) {
            throw EngineException.invalid("ReadOnlyForceRecursive is not supported by runtime " + host.getRuntime()
                    + ": use runc 1.1 or crun 1.4 or newer; without the option, submounts of the source stay writable");
        }
        return support;
    }

    /** Starts a run and returns the pid of its init process. */
    int start(ContainerRecord record, Prepared prepared, ContainerRun run) throws IOException {
        SecretVariables variables = secrets;
        Any options = variables == null
                ? null
                : variables.prepare(
                        processConfig(record), record.getHostConfig(), prepared.environment(), context.runtimes());
        return run.start(prepared.rootfs(), options, pid -> context.mounts().beforeStart(record, pid));
    }

    /** Changes the limits of a running container. */
    void updateLimits(ContainerRecord record, Resources resources) {
        updateThroughRuntime(record, resources);
        boolean unified = context.host().unifiedCgroups();
        new DeviceIoLimits(Path.of("/sys/fs/cgroup", unified ? "" : "blkio", cgroupPath(record)), unified)
                .apply(resources);
    }

    private void updateThroughRuntime(ContainerRecord record, Resources resources) {
        if (context.host().unifiedCgroups()) {
            tasks.update(record.getId(), OciSpecification.resources(resources, true));
            return;
        }
        // With cgroup v1, crun 1.8.1 cannot remove these two limits.
        tasks.update(record.getId(), OciSpecification.resources(OciSpecification.withoutUnlimited(resources), false));
        if (resources.getCpuQuota() < 0 && resources.getNanoCpus() <= 0) {
            removeLimit(record, "cpu", "cpu.cfs_quota_us", "-1");
        }
        if (resources.getPidsLimit() < 0) {
            removeLimit(record, "pids", "pids.max", "max");
        }
    }

    private void removeLimit(ContainerRecord record, String controller, String file, String unlimited) {
        try {
            Files.writeString(Path.of("/sys/fs/cgroup", controller, cgroupPath(record), file), unlimited);
        } catch (IOException e) {
            throw EngineException.internal("failed to remove the " + controller + " limit: " + e.getMessage(), e);
        }
    }

    /** Deletes the task of a failed start and deactivates its mounts. A task that cannot be deleted is only logged. */
    void cleanUpFailedStart(ContainerRecord record) {
        try {
            tasks.kill(record.getId(), "", SignalNames.KILL, true);
            tasks.delete(record.getId());
        } catch (EngineException e) {
            LOG.warn("container {}: failed to clean up after a failed start: {}", record.getName(), e.getMessage());
        }
        try {
            OrphanedHooks.kill(record.getId());
        } catch (IOException e) {
            LOG.warn("container {}: failed to kill orphaned runtime hooks: {}", record.getName(), e.getMessage());
        }
        deactivateMounts(record);
        deactivateSharedMemory(record);
    }

    void deactivateMounts(ContainerRecord record) {
        context.mounts().deactivate(record);
    }

    void deactivateSharedMemory(ContainerRecord record) {
        SharedMemory.deactivate(sharedMemory(), record);
    }

    private Path sharedMemory() {
        return context.pipeDirectory().resolveSibling("shm");
    }

    /** Returns the OCI process spec for an exec process. */
    Any execProcessSpec(ContainerRecord record, ExecConfig requested) {
        Config.Builder config = processConfig(record).toBuilder()
                .clearEntrypoint()
                .clearCmd()
                .addAllCmd(requested.getCmdList())
                .setTty(requested.getTty())
                .addAllEnv(requested.getEnvList());
        if (!requested.getWorkingDir().isEmpty()) {
            config.setWorkingDir(requested.getWorkingDir());
        }
        ContainerUser user = user(
                record,
                requested.getUser().isEmpty() ? record.getConfig().getUser() : requested.getUser(),
                rootfs(record));
        // The process joins the container as it is, so it must start even if a device was unplugged since.
        RuntimeEnvironment environment = new RuntimeEnvironment(
                record.getId(),
                user.uid(),
                user.gid(),
                user.groups(),
                "",
                cgroupPath(record),
                context.host().unifiedCgroups(),
                List.of(),
                context.host().capabilities(),
                Map.of(),
                List.of(),
                cdiGroups(record),
                "");
        // A resize after the start is too late for a program that reads the size at once.
        HostConfig host = record.getHostConfig().toBuilder()
                .clearConsoleSize()
                .addAllConsoleSize(requested.getConsoleSizeList())
                .build();
        return OciSpecification.process(config.build(), host, environment, requested.getPrivileged());
    }

    /** An exec process needs the groups of CDI devices to open them. As in Docker, it does not get their variables. */
    private CdiEdits cdiGroups(ContainerRecord record) {
        try {
            CdiEdits all =
                    context.cdi().resolve(record.getHostConfig().getResources().getDeviceRequestsList());
            return new CdiEdits(List.of(), List.of(), List.of(), List.of(), all.groups());
        } catch (EngineException e) {
            LOG.debug("container {}: exec without the groups of its CDI devices: {}", record.getName(), e.text());
            return CdiEdits.NONE;
        }
    }

    private List<Mount> rootfs(ContainerRecord record) {
        List<Mount> rootfs = knownRootfs;
        if (rootfs == null) {
            rootfs = context.layers().mounts(record.getId());
            knownRootfs = rootfs;
        }
        return rootfs;
    }

    private static ContainerUser user(ContainerRecord record, String name, List<Mount> rootfs) {
        return ContainerUser.find(name, record.getHostConfig().getGroupAddList(), new LayeredFileReader(rootfs));
    }

    String cgroupPath(ContainerRecord record) {
        String parent = record.getHostConfig().getResources().getCgroupParent();
        String path = (parent.isEmpty() ? context.cgroupParent() : parent) + "/" + record.getId();
        return path.startsWith("/") ? path : "/" + path;
    }

    /** Returns the namespaces of other containers that this one joins. */
    private Map<String, String> joinedNamespaces(HostConfig host) {
        Map<String, String> joined = new HashMap<>();
        Map.of("pid", host.getPidMode(), "ipc", host.getIpcMode()).forEach((kind, mode) -> {
            if (mode.startsWith(HostConfigValidator.CONTAINER_MODE_PREFIX)) {
                String other = mode.substring(HostConfigValidator.CONTAINER_MODE_PREFIX.length());
                joined.put(kind, "/proc/" + pidOf(other, kind) + "/ns/" + kind);
            }
        });
        return joined;
    }

    private int pidOf(String other, String kind) {
        return tasks.get(other, "")
                .filter(process -> process.getStatus() == Status.RUNNING)
                .orElseThrow(() -> EngineException.conflict(
                        "cannot join " + kind + " namespace of a non running container: " + other))
                .getPid();
    }

    /** Returns the configuration with the environment variables of linked containers. */
    private static Config processConfig(ContainerRecord record) {
        Config config = record.getConfig();
        return config.toBuilder()
                .clearEnv()
                .addAllEnv(record.getLinkEnvironmentList())
                .addAllEnv(config.getEnvList())
                .build();
    }

    private void updateSpecification(ContainerRecord record, RuntimeEnvironment environment) {
        context.containerd()
                .containers()
                .update(UpdateContainerRequest.newBuilder()
                        .setContainer(io.skep.containerd.containers.Container.newBuilder()
                                .setId(record.getId())
                                .setSpec(OciSpecification.of(
                                        processConfig(record), withSupportedLimits(record), environment)))
                        .setUpdateMask(FieldMask.newBuilder().addPaths("spec"))
                        .build());
    }

    /** The host may have booted with fewer cgroup controllers since the creation. The record keeps the limits. */
    private HostConfig withSupportedLimits(ContainerRecord record) {
        HostConfig host = record.getHostConfig();
        List<String> discarded = new ArrayList<>();
        Resources supported = context.host().controllers().supportedLimits(host.getResources(), discarded::add);
        if (!supported.equals(host.getResources())) {
            LOG.warn(
                    "container {} starts without some of its limits: {}",
                    record.getName(),
                    String.join(" ", discarded));
        }
        return host.toBuilder().setResources(supported).build();
    }
}
