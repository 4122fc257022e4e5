package io.skep.daemon.adopt;

import io.skep.linux.AtomicFiles;
import io.skep.linux.DiskSync;
import io.skep.linux.DockerGroup;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/** Switches between the systemd units of Docker and Skep, so that also after a reboot only one of the two runs. */
final class EngineUnits {
    private static final List<String> DOCKER = List.of("docker.socket", "docker.service");
    private static final DockerGuard GUARD = new DockerGuard(Path.of("/"));
    private static final Path SHUTDOWN_DROP_IN = Path.of("/run/systemd/system/skepd.service.d/zz-adoption.conf");
    private static final Duration SHIM_EXIT_TIMEOUT = Duration.ofSeconds(30);
    private static final Duration POLL_PERIOD = Duration.ofMillis(100);

    private EngineUnits() {}

    /** Returns a property of a unit; an unknown unit has default values. */
    static String property(String unit, String name) throws IOException, InterruptedException {
        return HostCommand.run("systemctl", "show", "--value", "--property", name, unit);
    }

    static boolean isActive(String unit) throws IOException, InterruptedException {
        return property(unit, "ActiveState").equals("active");
    }

    static boolean runsDocker() throws IOException, InterruptedException {
        return isActive("docker.service") && !DockerStandIn.isInstalled();
    }

    /** Makes a unit start with another, also after a power cut. */
    static void link(Path unit, String wantedBy) throws IOException {
        Path link = wants(unit, wantedBy);
        if (!Files.isSymbolicLink(link)) {
            Files.createDirectories(DataMove.parent(link));
            Files.createSymbolicLink(link, unit);
        }
        DiskSync.directory(DataMove.parent(link));
    }

    static void unlink(Path unit, String wantedBy) throws IOException {
        AtomicFiles.delete(wants(unit, wantedBy));
    }

    private static Path wants(Path unit, String wantedBy) {
        return unit.resolveSibling(wantedBy + ".wants").resolve(unit.getFileName());
    }

    /** Reverses what the owner may have done to Docker's units on a host that was migrated by hand. */
    static void enableDocker() throws IOException, InterruptedException {
        for (String unit : DOCKER) {
            String state = property(unit, "UnitFileState");
            if (state.equals("masked") || state.equals("disabled")) {
                HostCommand.run("systemctl", "unmask", unit);
                HostCommand.run("systemctl", "enable", unit);
                syncLinks();
            }
        }
    }

    static void startDocker() throws IOException, InterruptedException {
        GUARD.release();
        HostCommand.run("systemctl", "daemon-reload");
        HostCommand.run("systemctl", "reset-failed", "docker.*");
        HostCommand.run("systemctl", "start", "docker.service");
    }

    /** Stops Docker and its containers, and prevents it from starting. */
    static void stopDocker() throws IOException, InterruptedException {
        GUARD.hold();
        // Its users keep the access that they have to these containers.
        AtomicFiles.delete(DockerGroup.EXCLUSION);
        HostCommand.run("systemctl", "daemon-reload");
        for (String unit : DOCKER) {
            if (property(unit, "LoadState").equals("loaded")) {
                HostCommand.run("systemctl", "stop", unit);
            }
        }
        awaitNoContainers("moby");
    }

    static void startSkep() throws IOException, InterruptedException {
        AtomicFiles.delete(SHUTDOWN_DROP_IN);
        HostCommand.run("systemctl", "enable", "skepd.socket", "skepd.service");
        syncLinks();
        HostCommand.run("systemctl", "reset-failed", "skepd.*");
        HostCommand.run("systemctl", "start", "skepd.service");
    }

    /** Stops and disables the daemon. With SIGPWR it first stops its containers and removes its networks. */
    static void stopSkep() throws IOException, InterruptedException {
        write(SHUTDOWN_DROP_IN, "[Service]\nKillSignal=SIGPWR\n");
        HostCommand.run("systemctl", "disable", "skepd.socket", "skepd.service");
        syncLinks();
        if (!shims("skep").isEmpty()) {
            // Containers outlive a daemon that was stopped in another way.
            HostCommand.run("systemctl", "start", "skepd.service");
        }
        HostCommand.run("systemctl", "stop", "skepd.service", "skepd.socket");
        AtomicFiles.delete(SHUTDOWN_DROP_IN);
        HostCommand.run("systemctl", "daemon-reload");
        awaitNoContainers("skep");
    }

    /** systemctl does not sync the links that decide what starts after a power cut. */
    private static void syncLinks() throws IOException {
        for (String target : List.of("sockets", "multi-user")) {
            DiskSync.directory(DataMove.existing(Path.of("/etc/systemd/system", target + ".target.wants")));
        }
    }

    static void write(Path file, String text) throws IOException {
        Path directory = Files.createDirectories(DataMove.parent(file));
        DiskSync.directory(DataMove.parent(directory));
        AtomicFiles.write(file, text.getBytes(StandardCharsets.UTF_8));
    }

    /** A container that outlived its engine would write to a volume whose copy is in use. */
    private static void awaitNoContainers(String namespace) throws IOException, InterruptedException {
        long end = System.nanoTime() + SHIM_EXIT_TIMEOUT.toNanos();
        for (List<Long> left = shims(namespace); !left.isEmpty(); left = shims(namespace)) {
            if (System.nanoTime() - end > 0) {
                throw new IOException("containers are still running although their engine has stopped; stop the"
                        + " processes below the shims " + left + ", or reboot the host");
            }
            Thread.sleep(POLL_PERIOD);
        }
    }

    /** Returns the process IDs of the containerd shims in a namespace that still have a container process. */
    private static List<Long> shims(String namespace) {
        Pattern shim = Pattern.compile("containerd-shim\\S* -namespace " + namespace + " ");
        return ProcessHandle.allProcesses()
                .filter(process ->
                        shim.matcher(process.info().commandLine().orElse("")).find())
                .filter(process -> process.children().findAny().isPresent())
                .map(ProcessHandle::pid)
                .toList();
    }
}
