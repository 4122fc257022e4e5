package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.blocker;
import static io.skep.apitypes.finding.AdoptionFindings.note;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.adopt.AdoptionRequest;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.config.Configuration;
import io.skep.http.DockerSnapshot;
import io.skep.http.PlainContainers;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The steps that switch a host outside any swarm from Docker to Skep, and undo that. Each can be repeated after a
 * failure at any point. Volumes move only while neither engine can start.
 */
final class ComposeHostSwitch {
    private static final String PLAN = "switch.json";
    private static final String ORIGINAL_SETTINGS = "original-daemon.json";
    private static final String STOPPED = "containers-stopped";
    private static final String CREATED = "containers-created";
    private static final String STARTED = "containers-started";
    private static final String FINISHED = "switch-finished";
    private static final Path MOUNT_DROP_IN = Path.of("/etc/systemd/system/skepd.service.d/adopted-data-root.conf");
    private static final String UNFINISHED = "the adoption of this host is unfinished, and apps may be down; run"
            + " \"skep cluster adopt\" again, or with --undo";

    private final AdoptionRecords records;
    private final OfflineEngine engine;
    private final Consumer<Finding> report;

    ComposeHostSwitch(AdoptionRecords records, OfflineEngine engine, Consumer<Finding> report) {
        this.records = records;
        this.engine = engine;
        this.report = report;
    }

    /** Returns the images that have a name or a container. */
    static List<JsonView> images(DockerSnapshot docker) {
        return docker.images().stream()
                .filter(image -> !image.list("RepoTags").isEmpty() || isUsed(docker, image.text("Id")))
                .toList();
    }

    private static boolean isUsed(DockerSnapshot docker, String imageId) {
        return docker.containers().stream()
                .anyMatch(container -> container.text("Image").equals(imageId));
    }

    void check() throws IOException, InterruptedException {
        DockerSnapshot docker = new DockerSnapshot(JsonView.EMPTY);
        try {
            docker = DockerSnapshot.query(LocalApi.client());
        } catch (IOException e) {
            report.accept(blocker(
                    FindingCode.ADOPTION_HOST_UNSUPPORTED,
                    "failed to query Docker, which must be running: " + e.getMessage()));
        }
        for (Path socket : ComposeHostCheck.rootlessSockets()) {
            String text =
                    "the rootless Docker at " + socket + " cannot be adopted, because its files have remapped owners";
            report.accept(
                    docker.containers().isEmpty()
                            ? blocker(FindingCode.ADOPTION_USER_NAMESPACES, text + "; move its projects by hand")
                            : warning(FindingCode.ADOPTION_USER_NAMESPACES, text + "; it keeps running"));
        }
        if (docker.root().isEmpty()) {
            return;
        }
        DockerSettings settings = DockerSettings.ofComposeHost(docker);
        settings.findings().forEach(report);
        Path dataRoot = settings.configuration().dataRoot();
        List<String> plugins = LocalApi.managedPlugins();
        DockerHostCheck.checkHost(new DockerHostRecord(docker), plugins, dataRoot)
                .forEach(report);
        if (records.has(DockerReturn.PLAN)) {
            report.accept(blocker(FindingCode.ADOPTION_HOST_UNSUPPORTED, DockerReturn.UNFINISHED));
        }
        new ComposeHostCheck(docker, LocalApi.get("/system/df"), dataRoot, report).run(plugins);
        PlainContainerCopy.check(
                LocalApi.client(),
                carried(docker, OwnerUnits.transientContainers(OwnerUnits.findActive(), docker)),
                report);
        Set<String> registries = new HostLogins(report).readAll().keySet();
        if (!registries.isEmpty()) {
            report.accept(
                    note(FindingCode.ADOPTION_HOST_CARRIED_OVER, "registry logins: " + String.join(", ", registries)));
        }
    }

    /** Does all that needs no downtime. */
    void prepare() throws IOException, InterruptedException {
        if (records.stage().compareTo(AdoptionStage.PREPARED) > 0) {
            return;
        }
        disableIdleSkep();
        DockerSnapshot docker = DockerSnapshot.query(LocalApi.client());
        if (!records.has(ORIGINAL_SETTINGS)) {
            records.write(
                    ORIGINAL_SETTINGS,
                    Files.exists(DockerSettings.SKEP_FILE)
                            ? Files.readAllBytes(DockerSettings.SKEP_FILE)
                            : "{}\n".getBytes(StandardCharsets.US_ASCII));
        }
        DockerSettings.ofComposeHost(docker).write();
        copyImages(docker);
        records.enter(AdoptionStage.PREPARED);
    }

    private static void disableIdleSkep() throws IOException, InterruptedException {
        if (EngineUnits.isActive("skepd.service")) {
            throw new IOException(
                    "skepd is running, but not because of an adoption; use \"skep cluster leave\" to return to Docker");
        }
        EngineUnits.stopSkep();
    }

    private void copyImages(DockerSnapshot docker) throws IOException, InterruptedException {
        Configuration configuration = configuration();
        engine.use(configuration, running -> {
            DockerImageCopy copy = new DockerImageCopy(
                    running.images(), records.read(AdoptionRecords.IMAGES).texts());
            for (Map.Entry<String, String> failure : copy.copy(images(docker)).entrySet()) {
                if (isUsed(docker, failure.getKey())) {
                    String source = copy.replace(
                            docker, failure.getKey(), new HostLogins(_ -> {}).readAll(), failure.getValue());
                    report.accept(warning(FindingCode.ADOPTION_HOST_DIFFERS, failure.getValue() + "; " + source));
                    continue;
                }
                report.accept(
                        warning(FindingCode.ADOPTION_HOST_DIFFERS, failure.getValue() + "; no container uses it"));
            }
            for (JsonView container : docker.containers()) {
                copy.importFiles(container);
            }

            records.writeJson(AdoptionRecords.IMAGES, copy.ids());
        });
        DiskSync.fileSystem(configuration.dataRoot());
    }

    /** Replaces Docker with Skep, or continues to. The request is needed only at the start. */
    void switchOver(AdoptionRequest request) throws IOException, InterruptedException {
        if (records.stage() == AdoptionStage.PREPARED) {
            plan(request);
        } else if (records.stage() == AdoptionStage.REVERTING) {
            throw new IOException("an undo is unfinished; run \"skep cluster adopt --undo\"");
        } else if (records.has(DockerReturn.PLAN)) {
            throw new IOException(DockerReturn.UNFINISHED);
        } else if (records.stage() == AdoptionStage.NONE || !records.has(PLAN)) {
            throw new IOException(
                    "the adoption was undone, as happens after a power cut; run \"skep cluster adopt\" again");
        } else if (!keepsCompose(records)) {
            throw new IOException(
                    "this Skep cannot continue to turn the projects into stacks; upgrade the client, or add --undo");
        }
        if (!records.has(FINISHED)) {
            BootRecovery.arm("compose-recover", UNFINISHED, configuration().dataRoot());
        }
        if (records.stage() != AdoptionStage.CONVERTED) {
            records.enter(AdoptionStage.CONVERTING);
            convert();
            records.enter(AdoptionStage.CONVERTED);
        }
        EngineUnits.startSkep();
        if (!records.has(FINISHED)) {
            startProjects();
        }
    }

    /** Returns false if the adoption is one with which 0.5.0 or 0.6.0 has turned the projects into stacks. */
    static boolean keepsCompose(AdoptionRecords records) throws IOException {
        return records.read(PLAN).flag(AdoptionRequest.KEEPS_COMPOSE);
    }

    /** The apps do not wait for the cluster. */
    private void startProjects() throws IOException, InterruptedException {
        DockerSnapshot docker = snapshot();
        if (!records.has(CREATED)) {
            new KeptNetworks(docker).create(LocalApi.client());
            plainContainers().create(records.read(AdoptionRecords.IMAGES).texts(), report);
            records.mark(CREATED);
        }
        if (!records.has(STARTED)) {
            new HostContainers(LocalApi.SOCKET, docker, carried().all()).start(report);
            records.mark(STARTED);
        }
        DockerStandIn.install();
        OwnerUnits.release();
        OwnerUnits.start(records.read(PLAN).strings("Units"));
    }

    private void plan(AdoptionRequest request) throws IOException, InterruptedException {
        copyImages(DockerSnapshot.query(LocalApi.client()));
        DockerSnapshot docker = DockerSnapshot.query(LocalApi.client());
        if (!docker.containers().stream()
                .map(container -> container.text("Id"))
                .collect(Collectors.toSet())
                .equals(Set.copyOf(request.containers()))) {
            throw new IOException(
                    "Docker's containers have changed since the plan; nothing was stopped, so run the command again");
        }
        Path dataRoot = configuration().dataRoot();
        Map<String, AdoptedVolume> planned = AdoptedVolume.plan(docker, dataRoot.resolve("engine/volumes"));
        Collection<AdoptedVolume> volumes = planned.values();
        for (AdoptedVolume volume : volumes) {
            Path home = DataMove.parent(volume.data().target());
            if (Files.exists(home)) {
                throw new IOException("Skep has a volume " + volume.name() + " already; move " + home + " away");
            }
        }
        records.delete(STOPPED, CREATED, STARTED, FINISHED);
        AtomicFiles.deleteTree(containerFiles(dataRoot));
        records.write(AdoptionRecords.SNAPSHOT, docker.toBytes());
        List<String> units = OwnerUnits.findActive();
        records.writeJson(
                PLAN,
                Map.of(
                        "Volumes",
                        volumes.stream().map(AdoptedVolume::json).toList(),
                        "Units",
                        units,
                        AdoptionRequest.KEEPS_COMPOSE,
                        true,
                        "OfUnits",
                        OwnerUnits.transientContainers(units, docker),
                        "ShowsPaths",
                        DockerPaths.obstacle(docker, dataRoot, planned, DockerPaths.strays(docker))
                                .isEmpty()));
        plainContainers().save();
        if (!dataRoot.equals(DockerSettings.DEFAULT_DATA_ROOT)) {
            // Without its disk, skepd would start on an empty directory.
            EngineUnits.write(MOUNT_DROP_IN, "[Unit]\nRequiresMountsFor=\"" + dataRoot + "\"\n");
        }
    }

    private void convert() throws IOException, InterruptedException {
        DockerSnapshot docker = snapshot();
        DockerPaths.remove(records);
        if (!records.has(STOPPED) || EngineUnits.runsDocker()) {
            OwnerUnits.hold(records.read(PLAN).strings("Units"));
            HostCommand.run("systemctl", "start", "docker.service");
            new HostContainers(LocalApi.SOCKET, docker).stop();
            plainContainers().save();
            records.mark(STOPPED);
        }
        EngineUnits.stopDocker();
        if (EngineUnits.isActive("skepd.service")) {
            // An installation of the package since an interruption has started it.
            EngineUnits.stopSkep();
        }
        DockerHostRecord host = new DockerHostRecord(docker);
        Set<String> bridges = new TreeSet<>(host.bridges());
        bridges.addAll(host.unusedNamedBridges());
        DockerNetworkCleanup.run(bridges);
        Set<String> unused = new HashSet<>();
        engine.use(configuration(), running -> {
            for (AdoptedVolume volume : volumes()) {
                running.volumes().create(volume.request());
                volume.take();
            }
            DiskSync.directory(running.volumesDirectory());
            running.networks().renameDefaultBridge("docker0").ifPresent(unused::add);
        });
        DockerNetworkCleanup.removeBridges(unused);
        if (records.read(PLAN).flag("ShowsPaths")) {
            new DockerPaths(Path.of(docker.root()), configuration().dataRoot().resolve("engine")).install(records);
        }
    }

    /** Ends the time in which Docker's old containers may be started again. */
    void finish() throws IOException, InterruptedException {
        if (records.stage() != AdoptionStage.CONVERTED) {
            throw new IOException("Skep has not replaced Docker on this host; run \"skep cluster adopt\" again");
        }
        DockerPaths.watch(records);
        records.mark(FINISHED);
        BootRecovery.disarm();
        AtomicFiles.deleteTree(containerFiles(configuration().dataRoot()));
    }

    /** Gives Docker its volumes back, and starts its containers as they ran. */
    void undo() throws IOException, InterruptedException {
        if (records.stage().compareTo(AdoptionStage.PREPARED) > 0) {
            requireUndoable();
            BootRecovery.arm("compose-recover", UNFINISHED, configuration().dataRoot());
            records.enter(AdoptionStage.REVERTING);
            revert();
            records.enter(AdoptionStage.PREPARED);
        } else {
            disableIdleSkep();
        }
        if (records.has(ORIGINAL_SETTINGS)) {
            AtomicFiles.write(DockerSettings.SKEP_FILE, Files.readAllBytes(records.path(ORIGINAL_SETTINGS)));
        }
        forget(records);
        BootRecovery.disarm();
    }

    /** Deletes the records of an adoption, once Docker has the host again. */
    static void forget(AdoptionRecords records) throws IOException {
        records.enter(AdoptionStage.NONE);
        records.delete(PLAN, STOPPED, CREATED, STARTED, FINISHED, ORIGINAL_SETTINGS, AdoptionRecords.SNAPSHOT);
        AtomicFiles.delete(MOUNT_DROP_IN);
    }

    void requireUndoable() throws IOException, InterruptedException {
        if (records.stage().compareTo(AdoptionStage.PREPARED) <= 0) {
            return;
        }
        String advice = ", so Docker's old containers may not match the data; use \"skep cluster leave\"";
        if (!records.has(PLAN) || records.has(FINISHED) || records.has(DockerReturn.PLAN)) {
            throw new IOException("the adoption has finished" + advice);
        }
        if (records.stage() != AdoptionStage.CONVERTED) {
            return;
        }
        for (AdoptedVolume volume : volumes()) {
            if (volume.moves() && !Files.isDirectory(volume.data().target())) {
                throw new IOException("volume " + volume.name() + " was moved, replicated or removed" + advice);
            }
        }
        if (EngineUnits.isActive("skepd.service")) {
            Collection<String> adopted =
                    records.read(AdoptionRecords.IMAGES).texts().values();
            Set<String> projects = snapshot().projects().keySet();
            for (JsonView container : skepContainers()) {
                String app = container.text(
                        "Labels", keepsCompose(records) ? DockerSnapshot.PROJECT_LABEL : StackLabels.NAMESPACE);
                if (projects.contains(app) && !adopted.contains(container.text("ImageID"))) {
                    throw new IOException((keepsCompose(records) ? "project " : "stack ") + app
                            + " has run another image since the adoption" + advice);
                }
            }
        }
    }

    private static List<JsonView> skepContainers() {
        try {
            return LocalApi.client()
                    .get("/containers/json?all=1", Duration.ofSeconds(30))
                    .list();
        } catch (IOException _) {
            // A daemon that does not work is a reason for the undo.
            return List.of();
        }
    }

    private void revert() throws IOException, InterruptedException {
        Configuration configuration = configuration();
        DockerSnapshot docker = snapshot();
        ChangedContainers changed = new ChangedContainers(
                carried(),
                Files.getLastModifiedTime(records.path(PLAN)).toInstant(),
                configuration.dataRoot().resolve("container-files-" + records.timeOf(PLAN)),
                report);
        List<String> units = records.read(PLAN).strings("Units");
        if (DockerStandIn.isInstalled()) {
            OwnerUnits.hold(units);
            DockerStandIn.remove(records);
        }
        if (records.has(STOPPED) && DataMove.hasEntries(configuration.dataRoot().resolve("engine/containers"))) {
            changed.save(LocalApi.skepSocket());
        }
        EngineUnits.stopSkep();
        DockerPaths.remove(records);
        if (records.has(STOPPED)) {
            for (AdoptedVolume volume : volumes()) {
                volume.giveBack();
            }
            RetiredState retired = new RetiredState(configuration.dataRoot(), "undone-" + records.timeOf(PLAN));
            retired.takeClusterAndContainers();
            HostAdoption.cleanUpEngine(engine, report);
            retired.takeVolumes(FindingCode.ADOPTION_UNDO_DATA_KEPT, report);
            records.delete(STOPPED);
        }
        if (!EngineUnits.isActive("docker.service")) {
            for (JsonView container : docker.containers()) {
                // If a power cut has stopped it, Docker would remove it with its anonymous volumes.
                if (container.flag("HostConfig", "AutoRemove")
                        || changed.originals().contains(container)) {
                    new DockerFiles(Path.of(docker.root())).disarm(container.text("Id"));
                }
            }
        }
        EngineUnits.startDocker();
        changed.replace(LocalApi.client());
        new HostContainers(
                        LocalApi.SOCKET,
                        docker,
                        keepsCompose(records) ? carried().all() : docker.containers())
                .restore(report);
        OwnerUnits.release();
        if (keepsCompose(records)) {
            for (String id : records.read(PLAN).strings("OfUnits")) {
                HostContainers.releaseVolumes(LocalApi.client(), id);
            }
            OwnerUnits.start(units);
        }
        AtomicFiles.deleteTree(containerFiles(configuration.dataRoot()));
    }

    /** Runs at boot. Undoes a switch after which Skep has no apps to start, and otherwise says what to run. */
    void recover() throws IOException, InterruptedException {
        if (BootRecovery.isResumed()) {
            return;
        }
        if (records.stage().compareTo(AdoptionStage.PREPARED) <= 0 || records.has(FINISHED)) {
            BootRecovery.disarm();
            return;
        }
        BootRecovery.announce(UNFINISHED);
        if (records.stage() == AdoptionStage.CONVERTED && isInUse()) {
            report.accept(warning(FindingCode.ADOPTION_HOST_DIFFERS, UNFINISHED));
            return;
        }
        undo();
        String notice =
                "an interrupted adoption was undone, and Docker runs the apps; run \"skep cluster adopt\" to try again";
        BootRecovery.announce(notice);
        report.accept(note(FindingCode.ADOPTION_HOST_DIFFERS, notice));
    }

    /** Returns whether Skep may have run an app here. */
    private boolean isInUse() throws IOException {
        return records.has(CREATED) || !keepsCompose(records);
    }

    static Path containerFiles(Path dataRoot) {
        return dataRoot.resolve("container-files");
    }

    private PlainContainerCopy plainContainers() throws IOException {
        return new PlainContainerCopy(
                LocalApi.client(),
                carried(),
                containerFiles(configuration().dataRoot()),
                PlainContainerCopy.Continuity.IDENTITY);
    }

    private PlainContainers carried() throws IOException {
        return keepsCompose(records)
                ? carried(snapshot(), records.read(PLAN).strings("OfUnits"))
                : new PlainContainers(snapshot());
    }

    /** Returns the containers that Skep gets as containers. */
    private static PlainContainers carried(DockerSnapshot docker, List<String> ofUnits) {
        return PlainContainers.withProjects(docker, container -> !ofUnits.contains(container.text("Id")));
    }

    private DockerSnapshot snapshot() throws IOException {
        return DockerSnapshot.parse(Files.readAllBytes(records.path(AdoptionRecords.SNAPSHOT)));
    }

    private List<AdoptedVolume> volumes() throws IOException {
        return records.read(PLAN).list("Volumes").stream()
                .map(AdoptedVolume::read)
                .toList();
    }

    private static Configuration configuration() {
        return DockerSettings.load(DockerSettings.SKEP_FILE);
    }
}
