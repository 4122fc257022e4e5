package io.skep.daemon.adopt;

import io.skep.apitypes.finding.Finding;
import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.function.Consumer;
import java.util.regex.Pattern;

/**
 * Gives {@code docker.service} a meaning under Skep. The owner's units depend on it, and a cold backup stops it to stop
 * the containers. Without it, that backup would copy live data, and report success.
 */
final class DockerStandIn {
    private static final Path UNIT = Path.of("/etc/systemd/system/docker.service");
    private static final Path DROP_IN = Path.of("/etc/systemd/system/docker.service.d/zz-skep-standin.conf");
    private static final String SUSPENDED = "suspended.json";
    private static final Pattern PACKAGE_SCRIPT =
            Pattern.compile("/var/lib/dpkg/info/(docker|moby)[^/ ]*\\.(pre|post)(rm|inst)|/rpm-tmp\\.");

    /** It outlasts Docker's package. before-removal.sh recognizes it by its first line. */
    private static final String UNIT_TEXT = """
            # Skep's stand-in for Docker Engine.
            [Install]
            WantedBy=multi-user.target
            """;

    private static final String DROP_IN_TEXT = """
            # Stops and starts the containers other than tasks; "skep cluster leave" removes this file.
            [Unit]
            Description=Containers of Docker Compose, on Skep
            ConditionPathExists=
            ConditionPathExists=/usr/bin/skepd
            Wants=skepd.service
            After=skepd.service
            [Service]
            Type=oneshot
            RemainAfterExit=yes
            Restart=no
            TimeoutSec=15min
            ExecStartPre=
            ExecStart=
            ExecStart=/usr/bin/skepd adopt compose-resume
            ExecStartPost=
            ExecReload=
            ExecStop=
            ExecStop=/usr/bin/skepd adopt compose-suspend
            ExecStopPost=
            """;

    private DockerStandIn() {}

    static boolean isInstalled() {
        return Files.exists(DROP_IN);
    }

    static void install() throws IOException, InterruptedException {
        EngineUnits.write(DROP_IN, DROP_IN_TEXT);
        if (Files.notExists(UNIT, LinkOption.NOFOLLOW_LINKS)) {
            EngineUnits.write(UNIT, UNIT_TEXT);
        }
        EngineUnits.link(UNIT, "skepd.service");
        HostCommand.run("systemctl", "daemon-reload");
        HostCommand.run("systemctl", "reset-failed", "docker.*");
        HostCommand.run("systemctl", "start", "docker.service");
    }

    /** Stops no container. The units that depend on it stop with it. */
    static void remove(AdoptionRecords records) throws IOException, InterruptedException {
        if (isInstalled()) {
            EngineUnits.write(DROP_IN, DROP_IN_TEXT + "ExecStop=\n");
            HostCommand.run("systemctl", "daemon-reload");
            HostCommand.run("systemctl", "stop", "docker.service");
            EngineUnits.unlink(UNIT, "skepd.service");
            if (Files.isRegularFile(UNIT)
                    && Files.readString(UNIT, StandardCharsets.ISO_8859_1).equals(UNIT_TEXT)) {
                AtomicFiles.delete(UNIT);
            }
            records.delete(SUSPENDED);
            AtomicFiles.delete(DROP_IN);
            HostCommand.run("systemctl", "daemon-reload");
        }
    }

    /**
     * At a shutdown, skepd stops the containers itself. An upgrade or removal of Docker's package must not stop them.
     */
    static void suspend(AdoptionRecords records) throws IOException, InterruptedException {
        if (new DockerSnapshot(records.read(AdoptionRecords.SNAPSHOT)).info().flag("LiveRestoreEnabled")
                || HostCommand.run("systemctl", "show", "--value", "--property=SystemState")
                        .equals("stopping")
                || !EngineUnits.isActive("skepd.service")
                || isStoppedByPackage()) {
            return;
        }
        DockerSnapshot running = DockerSnapshot.query(LocalApi.client(LocalApi.skepSocket()));
        if (!records.has(SUSPENDED)) {
            records.write(SUSPENDED, running.toBytes());
        }
        new HostContainers(LocalApi.skepSocket(), running).stop();
    }

    /** Another package may be being installed during a backup, so the script that runs must be Docker's. */
    private static boolean isStoppedByPackage() {
        return ProcessHandle.allProcesses()
                .anyMatch(process -> PACKAGE_SCRIPT
                        .matcher(process.info().commandLine().orElse(""))
                        .find());
    }

    /** It also runs at boot, because a stop suspends the restart policies. */
    static void resume(AdoptionRecords records, Consumer<Finding> report) throws IOException, InterruptedException {
        if (records.has(SUSPENDED)) {
            DockerSnapshot before = new DockerSnapshot(records.read(SUSPENDED));
            new HostContainers(
                            LocalApi.skepSocket(),
                            before,
                            before.containers().stream()
                                    .filter(DockerSnapshot::isRunning)
                                    .toList())
                    .start(report);
            records.delete(SUSPENDED);
        }
    }
}
