package io.skep.operations.backup;

import com.google.protobuf.Message;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.backup.app.AppSaver;
import io.skep.backup.app.AppSnapshots;
import io.skep.backup.app.AppVolumes;
import io.skep.backup.app.ImageSurvey;
import io.skep.backup.content.SnapshotSeries;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.run.BackupCluster;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.ProjectRunner;
import io.skep.common.Times;
import io.skep.common.container.SavedApps;
import io.skep.common.image.UpdatedImages;
import io.skep.common.label.StackLabels;
import io.skep.control.data.volume.BackupRecords;
import io.skep.control.model.Nodes;
import io.skep.control.model.StackUpdates;
import io.skep.control.model.TaskStates;
import io.skep.control.project.ProjectBackups;
import io.skep.control.service.dependency.ServiceStages;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.view.DisplayFormat;
import io.skep.store.view.StackFileTree;
import io.skep.wire.Annotations;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupSettings;
import io.skep.wire.ChangeServices;
import io.skep.wire.Command;
import io.skep.wire.Node;
import io.skep.wire.ProjectBackup;
import io.skep.wire.ProjectRestoreOrder;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeJob;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Returns a stack to a backup of the cluster state: its volumes, images, specs and project files. The stack is stopped
 * from the first change to the last, so an interruption never runs an image on another version's data.
 */
final class StackRestorer {
    private final ClusterProvider provider;
    private static final Duration STOP_TIMEOUT = Duration.ofMinutes(10);

    private final BackupCluster cluster;
    private final BackupRunner runner;
    private final ProjectRunner parts;
    private final ResticDirectories directories;
    private final EngineProvider engine;
    private final List<String> warnings = new ArrayList<>();

    StackRestorer(
            ClusterProvider provider,
            BackupCluster cluster,
            ResticDirectories directories,
            EngineProvider engine,
            ProjectRunner parts) {
        this.provider = provider;
        this.cluster = cluster;
        this.runner = new BackupRunner(cluster, directories);
        this.parts = parts;
        this.directories = directories;
        this.engine = engine;
    }

    AppRestoreReport restore(String name, @Nullable Instant at, boolean dryRun)
            throws IOException, InterruptedException {
        ResticSnapshot snapshot = runner.find(ResticSnapshot.STATE, "", at);
        ClusterState saved = runner.readState(snapshot);
        Optional<ResticSnapshot> sound = at == null ? lastSound(saved, name) : Optional.empty();
        if (sound.isPresent()) {
            warnings.add(SnapshotSeries.passedOver(snapshot, "is suspect"));
            snapshot = sound.get();
            saved = runner.readState(snapshot);
        }
        return restore(name, snapshot, saved, dryRun);
    }

    /** Returns the backup of the state that followed a stack's last sound data, if its latest data is suspect. */
    private Optional<ResticSnapshot> lastSound(ClusterState saved, String name)
            throws IOException, InterruptedException {
        ClusterState state = cluster.read();
        Optional<Instant> soundAt = AppSaver.find(saved, name).stream()
                .flatMap(stack -> new AppVolumes(saved).backedUp(stack).stream())
                .map(volume -> BackupRecords.verdict(
                        Objects.requireNonNullElse(state.volumes().get(volume.getName()), volume)))
                .filter(verdict -> !verdict.getSuspicion().isEmpty() && verdict.hasSoundAt())
                .map(verdict -> Times.of(verdict.getSoundAt()))
                .min(Comparator.naturalOrder());
        return soundAt.isEmpty()
                ? Optional.empty()
                : runner.snapshots().stream()
                        .filter(each -> each.tag().equals(ResticSnapshot.STATE)
                                && each.time().isAfter(soundAt.get()))
                        .findFirst();
    }

    private AppRestoreReport restore(String name, ResticSnapshot snapshot, ClusterState saved, boolean dryRun)
            throws IOException, InterruptedException {
        String stack = AppSaver.find(saved, name)
                .orElseThrow(() -> new ApiException(
                        404,
                        "snapshot " + snapshot.shortId() + " has no app named " + name
                                + "; see \"skep backup status\", or choose another time with --at"));
        List<Service> services = AppSaver.apps(saved).getOrDefault(stack, List.of());
        AppBackup app = AppSaver.recorded(saved, stack).orElse(AppBackup.getDefaultInstance());
        ClusterState state = cluster.read();
        Map<VolumeRecord, ResticSnapshot> volumes = new LinkedHashMap<>();
        List<String> missing = new ArrayList<>();
        for (VolumeRecord volume : new AppVolumes(saved).backedUp(stack)) {
            VolumeRecord now = state.volumes().get(volume.getName());
            if (now == null && !volume.getHostPath().isEmpty()) {
                missing.add("the record of " + volume.getHostPath() + "; deploy the stack again first");
            } else if (!Nodes.isReady(state, owner(state, volume))) {
                missing.add("the node of volume " + volume.getName() + "; run \"skep volume restore " + volume.getName()
                        + " --to NODE\" first");
            }
            volumes.put(volume, runner.find(ResticSnapshot.volumeTag(volume.getName()), "", snapshot.time()));
        }
        List<String> images =
                services.stream().map(ImageSurvey::reference).distinct().toList();
        images.stream()
                .filter(image ->
                        ImageSurvey.isInClusterRegistry(saved, image) && !ImageSurvey.isInClusterRegistry(state, image))
                .forEach(image ->
                        missing.add("image " + image + ", which the cluster registry no longer has; push it again"));
        app.getOmissionsList().forEach(omission -> warnings.add("the backup lacks " + omission.getText()));
        List<String> data = new ArrayList<>(volumes.keySet().stream()
                .map(volume -> volume.getHostPath().isEmpty() ? volume.getName() : volume.getHostPath())
                .toList());
        List<String> existing = new ArrayList<>(data);
        List<String> notes = new ArrayList<>();
        Map<ProjectBackup, Node> onNodes = new LinkedHashMap<>();
        for (ProjectBackup record : ProjectBackups.all(state)) {
            Node node = state.nodes().get(record.getNodeId());
            if (!record.getName().equals(SavedApps.ofStack(stack))
                    || ProjectBackups.all(saved).stream()
                            .noneMatch(then -> then.getKey().equals(record.getKey())
                                    && !then.getGone()
                                    && then.getOutcome().hasSucceededAt())) {
                continue;
            } else if (node == null || !Nodes.isReady(node)) {
                missing.add(
                        "the node of its other data; run \"skep app restore " + record.getKey() + " --to NODE\" first");
                continue;
            }
            onNodes.put(record, node);
            AppRestoreReport part = parts.restore(
                    record,
                    node,
                    snapshot.time(),
                    ProjectRestoreOrder.newBuilder().setDryRun(true));
            data.addAll(part.data());
            existing.addAll(part.outcome().existing());
            missing.addAll(part.outcome().missing());
            warnings.addAll(part.outcome().warnings());
            notes.addAll(part.outcome().notes());
        }
        if (!dryRun) {
            if (!missing.isEmpty()) {
                throw new ApiException(409, StackUpdates.title(stack) + " needs " + String.join("; and ", missing));
            }
            if (StackFileTree.required(saved).stream()
                    .anyMatch(tree -> tree.stack().equals(stack))) {
                var _ = runner.restoreFiles(runner.find(ResticSnapshot.FILES, "", snapshot.time()), saved);
            }
            replace(saved, stack, app, volumes, onNodes, snapshot.time());
        }
        return new AppRestoreReport(
                StackLabels.appName(stack),
                "",
                snapshot.shortId(),
                snapshot.time().truncatedTo(ChronoUnit.SECONDS),
                images.stream().map(UpdatedImages::shortName).toList(),
                data,
                new AppRestoreReport.Outcome(existing, missing, false, List.of(), warnings, notes));
    }

    /** Restores what a stack has on one node besides its recorded volumes. Its services there wait for that. */
    AppRestoreReport restorePart(
            ProjectBackup record, Node node, @Nullable Instant at, ProjectRestoreOrder.Builder order)
            throws IOException, InterruptedException {
        ClusterState state = provider.cluster().read();
        List<Service> running = state.tasksOfNode(node.getId()).stream()
                .filter(task -> !TaskStates.isTerminal(task))
                .flatMap(task -> Stream.ofNullable(state.services().get(task.getServiceId())))
                .filter(service -> !service.getStopped()
                        && !isJob(service)
                        && SavedApps.ofStack(StackUpdates.stackOf(service)).equals(record.getName()))
                .distinct()
                .toList();
        change(ChangeServices.Action.STOP, running);
        try {
            awaitStopped(running, node);
            return parts.restore(record, node, at, order);
        } finally {
            change(ChangeServices.Action.START, running);
        }
    }

    private void awaitStopped(List<Service> services, Node node) throws InterruptedException {
        Set<String> ids = services.stream().map(Service::getId).collect(Collectors.toSet());
        var _ = provider.cluster()
                .awaitLocalState(
                        state -> state.tasksOfNode(node.getId()).stream()
                                .noneMatch(task -> ids.contains(task.getServiceId()) && !TaskStates.isTerminal(task)),
                        STOP_TIMEOUT);
    }

    private static String owner(ClusterState state, VolumeRecord saved) {
        return Objects.requireNonNullElse(state.volumes().get(saved.getName()), saved)
                .getNodeId();
    }

    private void replace(
            ClusterState saved,
            String stack,
            AppBackup app,
            Map<VolumeRecord, ResticSnapshot> volumes,
            Map<ProjectBackup, Node> onNodes,
            Instant time)
            throws IOException, InterruptedException {
        String stopped = "; " + StackUpdates.title(stack) + " stays stopped until you repeat the restore";
        ImageRestorer images = new ImageRestorer(engine.engine().images(), directories);
        BackupSettings settings = BackupRunner.settings(cluster.localState());
        images.fetch(settings.getRepository(), app.getImagesList());
        change(
                ChangeServices.Action.STOP,
                present(stack).stream().filter(service -> !isJob(service)).toList());
        for (Map.Entry<VolumeRecord, ResticSnapshot> volume : volumes.entrySet()) {
            String name = volume.getKey().getName();
            VolumeJob job = runner.restoreVolume(name, state -> owner(state, volume.getKey()), volume.getValue())
                    .job();
            if (job.getPhase() != VolumeJob.Phase.SUCCEEDED) {
                throw new IOException("failed to restore volume " + name + ": " + job.getError() + stopped);
            }
        }
        for (Map.Entry<ProjectBackup, Node> part : onNodes.entrySet()) {
            awaitStopped(
                    present(stack).stream().filter(service -> !isJob(service)).toList(), part.getValue());
            var _ = parts.restore(part.getKey(), part.getValue(), time, ProjectRestoreOrder.newBuilder());
        }
        Node home =
                provider.cluster().localState().nodes().get(app.getDirectory().getNodeId());
        if (home != null && Nodes.isReady(home) && !onNodes.containsValue(home)) {
            try (Restic restic = new Restic(settings.getRepository(), directories)) {
                byte[] files =
                        AppSnapshots.readFiles(restic, runner.find(AppSnapshots.filesTag(stack), "", time), settings);
                warnings.addAll(new RemoteAppNodes(provider.cluster())
                        .restorePaths(home, files, true)
                        .warnings());
            }
        }
        images.giveNames(app.getImagesList());

        List<Service> wanted = AppSaver.apps(saved).getOrDefault(stack, List.of());
        ServiceStages.of(saved, wanted).forEach(stage -> stage.forEach(service -> apply(saved, service.getSpec())));
        Map<String, Service> byName =
                wanted.stream().collect(Collectors.toMap(DisplayFormat::serviceName, service -> service));
        List<Service> started = new ArrayList<>();
        for (Service service : present(stack)) {
            Service before = byName.get(DisplayFormat.serviceName(service));
            if (before == null) {
                warnings.add("service " + DisplayFormat.serviceName(service)
                        + " is newer than the backup, and stays stopped");
            } else if (!before.getStopped() && service.getStopped()) {
                started.add(service);
            }
        }
        change(ChangeServices.Action.START, started);
    }

    private static boolean isJob(Service service) {
        return service.getSpec().hasReplicatedJob() || service.getSpec().hasGlobalJob();
    }

    private List<Service> present(String stack) {
        return AppSaver.apps(provider.cluster().read()).getOrDefault(stack, List.of());
    }

    private void change(ChangeServices.Action action, List<Service> services) {
        if (!services.isEmpty()) {
            var _ = provider.execute(command -> command.getChangeServicesBuilder()
                    .setAction(action)
                    .setAtOnce(true)
                    .addAllServiceIds(services.stream().map(Service::getId).toList()));
        }
    }

    /** Creates the networks, secrets and configs that have been removed since, and then the service itself. */
    private void apply(ClusterState saved, ServiceSpec former) {
        ServiceSpec.Builder spec = former.toBuilder();
        for (var attachment : spec.getTaskBuilder().getNetworksBuilderList()) {
            attachment.setTarget(id(
                    saved,
                    Kind.NETWORK,
                    attachment.getTarget(),
                    network -> network.getSpec().getAnnotations(),
                    (command, network) -> command.getCreateNetworkBuilder().setSpec(network.getSpec())));
        }
        for (var used : spec.getTaskBuilder().getContainerBuilder().getSecretsBuilderList()) {
            used.setSecretId(id(
                    saved,
                    Kind.SECRET,
                    used.getSecretId(),
                    secret -> secret.getSpec().getAnnotations(),
                    (command, secret) -> command.getCreateSecretBuilder().setSpec(secret.getSpec())));
        }
        for (var used : spec.getTaskBuilder().getContainerBuilder().getConfigsBuilderList()) {
            used.setConfigId(id(
                    saved,
                    Kind.CONFIG,
                    used.getConfigId(),
                    config -> config.getSpec().getAnnotations(),
                    (command, config) -> command.getCreateConfigBuilder().setSpec(config.getSpec())));
        }
        Service service = provider.cluster()
                .read()
                .services()
                .byName(former.getAnnotations().getName());
        if (service == null) {
            var _ = provider.execute(
                    command -> command.getCreateServiceBuilder().setSpec(spec));
        } else if (!service.getSpec().equals(spec.build())) {
            var _ = provider.execute(command -> command.getUpdateServiceBuilder()
                    .setServiceId(service.getId())
                    .setServiceVersion(service.getMeta().getVersion())
                    .setSpec(spec));
        }
    }

    /** Returns the present ID of a saved object: its own, that of its namesake, or a new one. */
    private <T extends Message> String id(
            ClusterState saved,
            Kind<T> kind,
            String id,
            Function<T, Annotations> annotations,
            BiConsumer<Command.Builder, T> create) {
        T former = saved.table(kind).get(id);
        if (former == null || provider.cluster().read().table(kind).get(id) != null) {
            return id;
        }
        String name = annotations.apply(former).getName();
        if (provider.cluster().read().table(kind).byName(name) == null) {
            var _ = provider.execute(command -> create.accept(command, former));
        }
        return kind.id(
                Objects.requireNonNull(provider.cluster().read().table(kind).byName(name)));
    }
}
