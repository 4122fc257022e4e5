package io.skep.daemon.adopt;

import io.skep.apitypes.finding.AdoptionFindings;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.backup.adopt.AdoptedCluster;
import io.skep.backup.adopt.AdoptionCheck;
import io.skep.backup.adopt.DockerCredentials;
import io.skep.backup.adopt.DockerSwarm;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.certs.swarm.NodeIdentity;
import io.skep.certs.swarm.UnlockKey;
import io.skep.common.EngineException;
import io.skep.common.adopt.AdoptionStage;
import io.skep.common.json.JsonView;
import io.skep.config.Configuration;
import io.skep.engine.Engine;
import io.skep.engine.log.LogDrivers;
import io.skep.node.AdoptedNode;
import io.skep.wire.DockerRaftMember;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The steps of an adoption on one manager host. Each can be repeated after a failure at any point, because the
 * {@link AdoptionStage} is stored before what it stands for can happen. Docker's files are only read, until an undo
 * returns the volumes.
 */
public final class HostAdoption {
    private static final Path DIRECTORY = Path.of(AdoptionStage.DIRECTORY);
    private static final String RECORD_NAME = "docker.json";
    private static final Path RECORD = DIRECTORY.resolve(RECORD_NAME);
    private static final String UNDONE = "undone-";

    /** Exists while an undo has yet to return volumes that Skep has used. */
    private static final String NEWER_VOLUMES = "newer-volumes";

    private static final Duration DEMOTION_TIMEOUT = Duration.ofMinutes(1);
    private static final Duration POLL_PERIOD = Duration.ofMillis(200);

    private final AdoptionRecords records = new AdoptionRecords(DIRECTORY);
    private final OfflineEngine engine;
    private final @Nullable UnlockKey unlockKey;
    private final Consumer<Finding> report;

    public HostAdoption(OfflineEngine engine, @Nullable UnlockKey unlockKey, Consumer<Finding> report) {
        this.engine = engine;
        this.unlockKey = unlockKey;
        this.report = report;
    }

    /** Runs a step. One that changes the host first waits for any that an interrupted run has left running. */
    public void run(String step) throws IOException, CredentialException, InterruptedException {
        if (step.equals("check")) {
            check();
            return;
        }
        try (var _ = records.lock()) {
            switch (step) {
                case "prepare" -> prepare();
                case "resume" -> resume();
                case "await-demotion" -> awaitWorkerCertificate(DockerHostRecord.query());
                case "convert-manager" -> convert(true);
                case "convert-worker" -> convert(false);
                case "check-undo" -> checkUndo();
                case "stop-skep" -> stopSkep();
                case "start-docker" -> startDocker();
                default -> throw new IOException("unknown adoption step \"" + step + "\"; install a newer Skep");
            }
        }
    }

    private void check() throws IOException, InterruptedException {
        DockerHostRecord docker = DockerHostRecord.query();
        List<String> plugins = LocalApi.managedPlugins();
        try {
            DockerCredentials credentials = DockerCredentials.read(docker.swarmDirectory(), unlockKey);
            AdoptionCheck.run(
                            DockerSwarm.read(docker.swarmDirectory(), credentials),
                            new AdoptionCheck.ManagerHost(
                                    credentials.node().identity().nodeId(), docker.root(), LogDrivers.ALL, plugins))
                    .forEach(report);
        } catch (IOException | CredentialException e) {
            report.accept(
                    AdoptionFindings.blocker(FindingCode.ADOPTION_SWARM_UNREADABLE, String.valueOf(e.getMessage())));
        }
        DockerSettings settings =
                new DockerSettings(DockerSettings.DOCKER_FILE, docker.info(), DockerSettings.SKEP_FILE);
        settings.findings().forEach(report);
        DockerHostCheck.run(docker, plugins, settings.configuration().dataRoot())
                .forEach(report);
    }

    /** Does all that needs no downtime. */
    private void prepare() throws IOException, InterruptedException {
        if (records.stage().compareTo(AdoptionStage.PREPARED) > 0) {
            return;
        }
        EngineUnits.stopSkep();
        DockerSettings settings =
                new DockerSettings(DockerSettings.DOCKER_FILE, LocalApi.get("/info"), DockerSettings.SKEP_FILE);
        settings.write();
        engine.use(settings.configuration(), DockerDataCopy::images);
        records.enter(AdoptionStage.PREPARED);
    }

    /** Starts and unlocks the engine that is the node, as is needed after a reboot. */
    private void resume() throws IOException, InterruptedException {
        switch (records.stage()) {
            case NONE, PREPARED -> EngineUnits.startDocker();
            case CONVERTED -> EngineUnits.startSkep();
            case CONVERTING, REVERTING -> {
                return;
            }
        }
        unlock();
    }

    private void convert(boolean manager) throws IOException, CredentialException, InterruptedException {
        Configuration configuration = DockerSettings.load(DockerSettings.SKEP_FILE);
        if (records.stage() == AdoptionStage.PREPARED) {
            engine.use(configuration, DockerDataCopy::images);
            DockerHostRecord docker = DockerHostRecord.query();
            // A rehearsal, so that what can be known to fail does so while Docker still runs.
            var _ = readIdentity(docker, configuration, manager);
            docker.write(RECORD);
            records.enter(AdoptionStage.CONVERTING);
        }
        if (records.stage() == AdoptionStage.CONVERTING) {
            DockerHostRecord docker = DockerHostRecord.read(RECORD);
            EngineUnits.stopDocker();
            DockerNetworkCleanup.run(docker.bridges());
            engine.use(configuration, running -> {
                DockerDataCopy.volumes(running, docker);
                DockerDataCopy.networks(running, docker, report);
            });
            readIdentity(docker, configuration, manager).write();
            HostCommand.run("sync", "--file-system", configuration.dataRoot().toString());
            records.enter(AdoptionStage.CONVERTED);
        }
        if (records.stage() != AdoptionStage.CONVERTED) {
            throw new IOException("failed to convert the node: its adoption stage is "
                    + records.stage().text());
        }
        resume();
    }

    private static void awaitWorkerCertificate(DockerHostRecord docker)
            throws IOException, CredentialException, InterruptedException {
        long end = System.nanoTime() + DEMOTION_TIMEOUT.toNanos();
        while (NodeIdentity.of(DockerCredentials.chain(docker.swarmDirectory()).getFirst())
                .isManager()) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("Docker has not completed the demotion of this node; see journalctl -u docker");
            }
            Thread.sleep(POLL_PERIOD);
        }
    }

    private interface IdentityWriter {
        void write() throws IOException;
    }

    private IdentityWriter readIdentity(DockerHostRecord docker, Configuration configuration, boolean manager)
            throws IOException, CredentialException {
        DockerCredentials credentials = DockerCredentials.read(docker.swarmDirectory(), unlockKey);
        JsonView setup =
                JsonView.read(Files.readAllBytes(docker.swarmDirectory().resolve("docker-state.json")));
        String advertised = setup.text("AdvertiseAddr");
        AdoptedNode node = new AdoptedNode(
                configuration.dataRoot(),
                credentials.node(),
                setup.text("ListenAddr"),
                advertised.isEmpty() ? docker.info().text("Swarm", "NodeAddr") : advertised,
                setup.text("DataPathAddr"));
        if (!manager) {
            return () -> node.writeWorker(docker.root());
        }
        DockerSwarm swarm = DockerSwarm.read(docker.swarmDirectory(), credentials);
        String nodeId = credentials.node().identity().nodeId();
        if (!swarm.members().stream().map(DockerRaftMember::getNodeId).toList().equals(List.of(nodeId))) {
            throw new IOException("the swarm still has other managers, which would compete with Skep for the workers");
        }
        return () -> node.writeManager(AdoptedCluster.prepare(swarm.state(), nodeId, Instant.now()));
    }

    /** Checks that Docker can be the manager again, on the host that has its Raft log. */
    private void checkUndo() throws IOException, CredentialException {
        if (records.stage().compareTo(AdoptionStage.CONVERTING) < 0) {
            return;
        }
        Path swarm = DockerHostRecord.read(RECORD).swarmDirectory();
        DockerCredentials credentials = DockerCredentials.read(swarm, unlockKey);
        var _ = DockerSwarm.read(swarm, credentials);
        if (credentials.node().leaf().getNotAfter().toInstant().isBefore(Instant.now())) {
            report.accept(AdoptionFindings.blocker(
                    FindingCode.ADOPTION_UNDO_CERTIFICATE_EXPIRED,
                    "Docker's manager certificate has expired since the adoption"));
        }
        if (records.stage() == AdoptionStage.CONVERTED) {
            Path skep = DockerSettings.load(DockerSettings.SKEP_FILE).dataRoot().resolve("swarm");
            if (!DockerCredentials.root(skep).equals(credentials.node().root())) {
                report.accept(AdoptionFindings.blocker(
                        FindingCode.ADOPTION_UNDO_CA_ROTATED,
                        "the root CA was rotated since the adoption, so no worker would trust Docker's manager"));
            }
        }
        Instant stopped = Files.getLastModifiedTime(RECORD).toInstant();
        if (stopped.plus(AdoptedCluster.UNDO_PERIOD).isBefore(Instant.now())) {
            report.accept(AdoptionFindings.warning(
                    FindingCode.ADOPTION_UNDO_KEYS_ROTATED,
                    "the network keys were rotated since the adoption on " + stopped.truncatedTo(ChronoUnit.SECONDS)
                            + "; restart Docker on each worker afterwards"));
        }
    }

    private void stopSkep() throws IOException, InterruptedException {
        AdoptionStage before = records.stage();
        if (before.compareTo(AdoptionStage.CONVERTING) < 0) {
            return;
        }
        if (before == AdoptionStage.CONVERTED) {
            records.mark(NEWER_VOLUMES);
        }
        records.enter(AdoptionStage.REVERTING);
        EngineUnits.stopSkep();
        if (before == AdoptionStage.CONVERTING) {
            cleanUpEngine(engine, report);
        }
    }

    /** A conversion that was killed has left its containerd and bridges, which an engine removes as it closes. */
    static void cleanUpEngine(OfflineEngine engine, Consumer<Finding> report) throws InterruptedException {
        try {
            engine.use(DockerSettings.load(DockerSettings.SKEP_FILE), Engine::networks);
        } catch (IOException | EngineException e) {
            report.accept(AdoptionFindings.warning(
                    FindingCode.ADOPTION_UNDO_CLEANUP_FAILED,
                    "failed to clean up after the conversion: " + e.getMessage()));
        }
    }

    private void startDocker() throws IOException, InterruptedException {
        if (records.stage() == AdoptionStage.REVERTING) {
            returnVolumes();
            setSkepDataAside();
        } else if (records.stage().compareTo(AdoptionStage.PREPARED) > 0) {
            throw new IOException("failed to start Docker: Skep has not been stopped");
        }
        EngineUnits.startDocker();
        unlock();
        records.enter(AdoptionStage.NONE);
    }

    private void returnVolumes() throws IOException, InterruptedException {
        if (records.has(NEWER_VOLUMES)) {
            DockerHostRecord docker = DockerHostRecord.read(RECORD);
            new SwarmVolumeReturn(
                            docker,
                            DockerSettings.load(DockerSettings.SKEP_FILE).dataRoot())
                    .run("-before-" + records.timeOf(RECORD_NAME), report);
            records.delete(NEWER_VOLUMES);
        }
    }

    /** Keeps all that Skep has stored, where a later adoption does not take it for its own. */
    private void setSkepDataAside() throws IOException {
        Path dataRoot = DockerSettings.load(DockerSettings.SKEP_FILE).dataRoot();
        // A repeated step gets the same name.
        Path kept = dataRoot.resolve(UNDONE + records.timeOf(RECORD_NAME));
        PrivateFiles.createDirectory(kept);
        try (Stream<Path> entries = Files.list(dataRoot)) {
            for (Path entry : entries.toList()) {
                String name = entry.getFileName().toString();
                if (!entry.equals(DIRECTORY) && !name.startsWith(UNDONE) && !name.equals("lost+found")) {
                    PrivateFiles.move(entry, kept.resolve(name));
                }
            }
        }
        report.accept(AdoptionFindings.note(
                FindingCode.ADOPTION_UNDO_DATA_KEPT,
                "the volumes that were created under Skep are in " + kept + "/engine/volumes"));
    }

    private void unlock() throws IOException {
        if (LocalApi.get("/info").text("Swarm", "LocalNodeState").equals("locked")) {
            if (unlockKey == null) {
                throw new IOException("the manager is locked; set SKEP_UNLOCK_KEY or use --unlock-key-file");
            }
            LocalApi.client().post(LocalApi.versioned("/swarm/unlock"), Map.of("UnlockKey", unlockKey.text()));
        }
    }
}
