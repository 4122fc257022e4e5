package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.note;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.certs.PrivateFiles;
import io.skep.common.EngineException;
import io.skep.common.adopt.MovedVolume;
import io.skep.common.adopt.ReturnRequest;
import io.skep.common.json.JsonView;
import io.skep.engine.record.Volume;
import io.skep.engine.volume.ReplicaData;
import io.skep.engine.volume.VolumeGeneration;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.http.BridgeNetworks;
import io.skep.http.DockerSnapshot;
import io.skep.http.EngineConnection;
import io.skep.http.PlainContainers;
import io.skep.image.oci.Reference;
import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * The steps that hand a host's current volumes, images and containers to Docker, whether or not it was adopted. Each
 * can be repeated after a failure at any point.
 *
 * <p>Docker gets the data last, when its old containers are gone and its tags name the current images.
 */
final class DockerReturn {
    static final String PLAN = "return.json";
    static final String UNFINISHED =
            "the return of this host to Docker is unfinished, and apps may be down; run \"skep cluster leave\" again";

    private static final String SNAPSHOT = "return-snapshot.json";
    private static final String IMAGES = "return-images.json";
    private static final String SAVED = "return-containers-saved";
    private static final String STOPPED = "return-skep-stopped";
    private static final String MOVED = "return-volumes-moved";
    private static final String DONE = "return-done";
    private static final String KEPT_FILES = "before-skep";

    private final AdoptionRecords records;
    private final OfflineEngine engine;
    private final Consumer<Finding> report;
    private final ApiClient docker = LocalApi.client();

    DockerReturn(AdoptionRecords records, OfflineEngine engine, Consumer<Finding> report) {
        this.records = records;
        this.engine = engine;
        this.report = report;
    }

    void check(ReturnRequest request) throws IOException, InterruptedException {
        if (!records.has(PLAN)) {
            DockerSnapshot skep = querySkep();
            new DockerReturnCheck(request, skep, DockerFiles.find(), records)
                    .run()
                    .forEach(report);
            PlainContainerCopy.check(LocalApi.client(LocalApi.skepSocket()), new PlainContainers(skep), report);
        }
    }

    private static DockerSnapshot querySkep() throws IOException, InterruptedException {
        if (!EngineUnits.isActive("skepd.service")) {
            throw new IOException("skepd is not running; start it with \"systemctl start skepd\"");
        }
        return DockerSnapshot.query(LocalApi.client(LocalApi.skepSocket()));
    }

    /** Replaces Skep with Docker, or continues to. The request is needed only at the start. */
    void switchOver(ReturnRequest request) throws IOException, InterruptedException {
        if (!records.has(PLAN)) {
            if (records.has(DONE)
                    && !EngineUnits.isActive("skepd.service")
                    && Files.notExists(dataRoot().resolve("swarm"))) {
                return;
            }
            plan(request);
        }
        resume();
    }

    private void plan(ReturnRequest request) throws IOException, InterruptedException {
        DockerSnapshot skep = querySkep();
        DockerReturnCheck check = new DockerReturnCheck(request, skep, DockerFiles.find(), records);
        for (Finding finding : check.run()) {
            if (finding.severity() == Finding.Severity.CRITICAL) {
                throw new IOException(finding.message());
            }
        }
        Set<String> targets = new HashSet<>();
        for (MovedVolume handover : request.volumes()) {
            JsonView volume = skep.volume(handover.source());
            if (!volume.has("Name")
                    || ReplicaData.includes(toRecord(volume))
                    || (ReturnedVolumes.moves(volume) && !Files.isDirectory(Path.of(volume.text("Mountpoint"))))) {
                throw new IOException("volume " + handover.source()
                        + " is missing on this host, or still replicated; see \"skep volume ls\"");
            }
            if (!targets.add(handover.target())) {
                throw new IOException(
                        "two volumes would have the name " + handover.target() + "; remove the one that is not in use");
            }
        }
        Map<String, String> tags = new TreeMap<>();
        for (Map.Entry<String, String> image : request.images().entrySet()) {
            tags.put(
                    Reference.parse(image.getKey()).orLatest().familiar(),
                    LocalApi.client(LocalApi.skepSocket())
                            .get("/images/" + image.getValue() + "/json")
                            .text("Id"));
        }
        records.delete(SAVED, STOPPED, IMAGES, MOVED, DONE);
        AtomicFiles.deleteTree(ComposeHostSwitch.containerFiles(dataRoot()));
        records.write(SNAPSHOT, skep.toBytes());
        List<String> units = DockerStandIn.isInstalled() ? OwnerUnits.findActive() : List.of();
        records.writeJson(
                PLAN,
                Map.of(
                        "Request",
                        new ReturnRequest(request.volumes(), tags, request.projects()).json(),
                        "Units",
                        units,
                        "OfUnits",
                        OwnerUnits.transientContainers(units, skep),
                        "Replaced",
                        check.replacedContainers().stream()
                                .map(container -> container.text("ID"))
                                .toList()));
    }

    private void resume() throws IOException, InterruptedException {
        BootRecovery.arm("return-recover", UNFINISHED, dataRoot());
        if (!records.has(SAVED)) {
            HostCommand.run("systemctl", "start", "skepd.service");
            OwnerUnits.hold(records.read(PLAN).strings("Units"));
            new HostContainers(LocalApi.skepSocket(), snapshot()).stop();
            // Only now: a unit that stops takes its container's anonymous volumes with it, unless they are held.
            DockerStandIn.remove(records);

            containerCopy(LocalApi.client(LocalApi.skepSocket())).save();
            records.mark(SAVED);
        }
        if (!records.has(STOPPED)) {
            stopSkep();
            records.mark(STOPPED);
        }
        EngineUnits.enableDocker();
        EngineUnits.startDocker();
        if (!records.has(IMAGES)) {
            removeReplacedContainers();
            loadNeededImages();
        }
        if (!records.has(MOVED)) {
            moveVolumes();
            records.mark(MOVED);
        }
        if (!records.has(DONE)) {
            retired().takeVolumes(FindingCode.LEAVE_DIFFERS, report);
            createContainers();
            // The client's journal of the adoption.
            records.delete("compose-journal");
            ComposeHostSwitch.forget(records);
            records.mark(DONE);
        }
        // Some need the projects, which start later; finish() reports those that fail then.
        var _ = containers().start(docker);
    }

    private void stopSkep() throws IOException, InterruptedException {
        DockerPaths.remove(records);
        // Disabling Skep ends the guard of a host that was never adopted.
        if (!EngineUnits.isActive("docker.service")) {
            DockerFiles files = DockerFiles.find();
            for (JsonView container : files.containers()) {
                files.disarm(container.text("ID"));
            }
            files.setSwarmAside(suffix());
        }
        EngineUnits.stopSkep();
        retired().takeClusterAndContainers();
        DockerSnapshot skep = snapshot();
        for (MovedVolume handover : request().volumes()) {
            JsonView volume = skep.volume(handover.source());
            if (ReturnedVolumes.moves(volume)) {
                // The engine that exports the images would delete an unmarked volume of shipped files.
                VolumeGeneration.markUnclaimed(toRecord(volume));
            }
        }
    }

    private void removeReplacedContainers() throws IOException, InterruptedException {
        List<JsonView> replaced = new ArrayList<>();
        for (String id : records.read(PLAN).strings("Replaced")) {
            replaced.add(docker.find("/containers/" + id + "/json"));
        }
        replaced.removeIf(container -> !container.has("Id"));
        Set<String> copied =
                containers().all().stream().map(DockerSnapshot::name).collect(Collectors.toSet());
        Set<String> kept = new ConcurrentSkipListSet<>();
        new ContainerOrder(replaced, (_, _) -> false, container -> {
                    ApiClient api = LocalApi.client();
                    if (!HostContainers.isTask(container)
                            && !copied.contains(DockerSnapshot.name(container))
                            && hasWritten(api, container)) {
                        kept.add(keepFiles(api, container));
                    }
                    api.deleteIfExists("/containers/" + container.text("Id") + "?force=1");
                })
                .run(_ -> true);
        if (!kept.isEmpty()) {
            report.accept(note(
                    FindingCode.LEAVE_DIFFERS,
                    "what Docker's old containers had written outside their volumes is kept in "
                            + String.join(", ", kept)));
        }
    }

    private static boolean hasWritten(ApiClient api, JsonView container) throws IOException {
        try {
            return !HostContainers.isHolder(container)
                    && api.get("/containers/" + container.text("Id") + "/json?size=1")
                                    .number("SizeRw")
                            > 0;
        } catch (ApiStatusException _) {
            // Its layer is damaged.
            return false;
        }
    }

    /** Returns where the files are now. No successor has them, and they may be an app's data. */
    private String keepFiles(ApiClient api, JsonView container) throws IOException {
        String name =
                DockerSnapshot.name(container) + "-" + container.text("Id").substring(0, 6);
        try {
            api.post("/commit?container=" + container.text("Id") + "&repo=" + KEPT_FILES + "&tag=" + name, Map.of());
            return "the images named " + KEPT_FILES;
        } catch (ApiStatusException _) {
            // The containerd store cannot commit a container whose image is gone.
            PrivateFiles.createDirectory(retired().directory());
            Path archive = retired().directory().resolve(name + ".tar");
            try (EngineConnection connection = api.connect()) {
                Files.copy(
                        api.stream(connection, ApiRequest.get("/containers/" + container.text("Id") + "/export"))
                                .bodyStream(),
                        archive,
                        StandardCopyOption.REPLACE_EXISTING);
            }
            DiskSync.fileSystem(retired().directory());
            return archive.toString();
        }
    }

    private void loadNeededImages() throws IOException, InterruptedException {
        Map<String, String> ids = new TreeMap<>();
        DockerSnapshot skep = snapshot();
        engine.use(DockerSettings.load(DockerSettings.SKEP_FILE), running -> {
            ReturnedImages images = new ReturnedImages(
                    docker,
                    running.images(),
                    records.read(AdoptionRecords.IMAGES).texts());
            for (JsonView container : containers().all()) {
                String id = container.text("Image");
                if (running.images().queries().has(id)) {
                    ids.put(id, images.provide(id));
                    for (String tag : skep.image(id).strings("RepoTags")) {
                        images.tag(tag, id);
                    }
                }
            }
            for (Map.Entry<String, String> image : request().images().entrySet()) {
                images.tag(image.getKey(), image.getValue());
            }
        });
        // Docker does not sync the layers that it loads, and its containerd may keep them on another file system.
        HostCommand.run("sync");
        records.writeJson(IMAGES, ids);
    }

    private void moveVolumes() throws IOException, InterruptedException {
        ReturnedVolumes volumes = new ReturnedVolumes(docker, dataRoot().resolve("engine/volumes"), suffix(), report);
        volumes.removeEmptied();
        List<DataMove> moves = new ArrayList<>();
        DockerSnapshot skep = snapshot();
        for (MovedVolume handover : request().volumes()) {
            volumes.create(skep.volume(handover.source()), handover).ifPresent(moves::add);
        }
        boolean restartsDocker =
                DockerFiles.isSelfMounted() && docker.list("/containers/json").isEmpty();
        if (restartsDocker) {
            EngineUnits.stopDocker();
        }
        for (DataMove move : moves) {
            move.run();
        }
        if (restartsDocker) {
            EngineUnits.startDocker();
        }
    }

    private void createContainers() throws IOException, InterruptedException {
        PlainContainers containers = containers();
        if (ComposeHostSwitch.keepsCompose(records)) {
            new KeptNetworks(new DockerSnapshot(records.read(AdoptionRecords.SNAPSHOT)))
                    .removeOutdated(docker, containers.source());
            BridgeNetworks.restore(docker, containers.source().localNetworks());
        }
        BridgeNetworks.restore(
                docker,
                containers.all().stream()
                        .flatMap(container -> container.fields("NetworkSettings", "Networks").keySet().stream())
                        .map(containers.source()::network)
                        .filter(network -> network.has("Id"))
                        .toList());
        containerCopy(docker).create(records.read(IMAGES).texts(), report);
    }

    /** Does what can wait until the projects run. */
    void finish() throws IOException, InterruptedException {
        if (!records.has(PLAN)) {
            return;
        }
        if (!records.has(DONE)) {
            throw new IOException(UNFINISHED);
        }
        containers().start(docker).forEach(failure -> report.accept(warning(FindingCode.LEAVE_DIFFERS, failure)));
        loadOtherImages();
        OwnerUnits.release();
        OwnerUnits.start(records.read(PLAN).strings("Units"));
        AtomicFiles.deleteTree(ComposeHostSwitch.containerFiles(dataRoot()));
        BootRecovery.disarm();
        records.delete(PLAN, SNAPSHOT, SAVED, STOPPED, IMAGES, MOVED);
    }

    private void loadOtherImages() throws IOException, InterruptedException {
        Set<String> assigned = request().images().keySet();
        engine.use(DockerSettings.load(DockerSettings.SKEP_FILE), running -> {
            ReturnedImages images = new ReturnedImages(
                    docker,
                    running.images(),
                    records.read(AdoptionRecords.IMAGES).texts());
            for (JsonView image : snapshot().images()) {
                for (String tag : image.strings("RepoTags")) {
                    try {
                        if (!assigned.contains(tag)) {
                            images.tag(tag, image.text("Id"));
                        }
                    } catch (IOException | EngineException e) {
                        report.accept(warning(
                                FindingCode.LEAVE_DIFFERS,
                                "failed to copy the unused image " + tag + ": " + e.getMessage()));
                    }
                }
            }
        });
    }

    /** Runs at boot. Completes the switch; only the client can start the projects. */
    void recover() throws IOException, InterruptedException {
        if (!records.has(PLAN)) {
            BootRecovery.disarm();
        } else if (!BootRecovery.isResumed()) {
            resume();
            report.accept(warning(FindingCode.LEAVE_DIFFERS, UNFINISHED));
        }
    }

    private static Volume toRecord(JsonView volume) {
        return Volume.newBuilder()
                .setDriver(volume.text("Driver"))
                .setMountpoint(volume.text("Mountpoint"))
                .build();
    }

    private ReturnRequest request() throws IOException {
        return ReturnRequest.read(records.read(PLAN).at("Request"));
    }

    private DockerSnapshot snapshot() throws IOException {
        return DockerSnapshot.parse(Files.readAllBytes(records.path(SNAPSHOT)));
    }

    private PlainContainers containers() throws IOException {
        DockerSnapshot skep = snapshot();
        List<String> ofUnits = records.read(PLAN).strings("OfUnits");
        return new PlainContainers(
                skep,
                skep.containers().stream()
                        .filter(container -> !ofUnits.contains(container.text("Id")))
                        .toList());
    }

    private PlainContainerCopy containerCopy(ApiClient api) throws IOException {
        return new PlainContainerCopy(
                api, containers(), ComposeHostSwitch.containerFiles(dataRoot()), PlainContainerCopy.Continuity.LOG);
    }

    private RetiredState retired() throws IOException {
        return new RetiredState(dataRoot(), "left-" + records.timeOf(PLAN));
    }

    private String suffix() throws IOException {
        return "before-" + records.timeOf(PLAN);
    }

    private static Path dataRoot() {
        return DockerSettings.load(DockerSettings.SKEP_FILE).dataRoot();
    }
}
