package io.skep.daemon.adopt;

import static io.skep.common.adopt.AdoptionFinding.blocker;
import static io.skep.common.adopt.AdoptionFinding.note;
import static io.skep.common.adopt.AdoptionFinding.warning;

import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import io.skep.common.adopt.AdoptionFinding;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Lists what Skep cannot take over from a running Docker Engine, apart from the swarm's state. */
final class DockerHostCheck {
    private static final int DOCKER_MAJOR_MIN = 20;
    private static final int DOCKER_MAJOR_MAX = 29;

    private final DockerHostRecord docker;
    private final List<AdoptionFinding> findings = new ArrayList<>();

    private DockerHostCheck(DockerHostRecord docker) {
        this.docker = docker;
    }

    static List<AdoptionFinding> run(DockerHostRecord docker, List<String> managedPlugins, Path dataRoot)
            throws IOException, InterruptedException {
        DockerHostCheck check = new DockerHostCheck(docker);
        check.findings.addAll(checkEngine(docker.info()));
        check.checkFlags();
        check.checkSkep(dataRoot);
        check.checkData(dataRoot);
        managedPlugins.forEach(plugin -> check.findings.add(warning("plugin " + plugin + " stops with Docker")));
        return check.findings;
    }

    static List<AdoptionFinding> checkEngine(JsonView info) {
        List<AdoptionFinding> findings = new ArrayList<>();
        String version = info.text("ServerVersion");
        int major = version.matches("\\d{1,4}\\..*") ? Integer.parseInt(version.split("\\.", 2)[0]) : 0;
        if (major < DOCKER_MAJOR_MIN || major > DOCKER_MAJOR_MAX) {
            findings.add(blocker("Docker " + version + " is not supported: expected 20.10 to " + DOCKER_MAJOR_MAX));
        }
        if (info.list("SecurityOptions").stream()
                .anyMatch(option -> option.text().equals("name=userns"))) {
            findings.add(blocker("Docker remaps user namespaces, so the files in its volumes have other owners than"
                    + " they need under Skep"));
        }
        if (!info.list("Plugins", "Authorization").isEmpty()) {
            findings.add(blocker("Docker has an authorization plugin, which Skep would not enforce; remove it"));
        }
        if (info.text("FirewallBackend", "Driver").startsWith("nftables")) {
            findings.add(blocker("Docker uses its nftables backend, whose rules would stay and divert published ports;"
                    + " set firewall-backend to iptables, and restart Docker"));
        }
        return findings;
    }

    private void checkFlags() throws IOException, InterruptedException {
        String pid = EngineUnits.property("docker.service", "MainPID");
        // Skep's package leaves the socket to Docker only if systemd holds it.
        if (pid.equals("0")
                || !EngineUnits.property("docker.socket", "ActiveState").equals("active")) {
            findings.add(blocker("Docker does not run with the systemd units docker.service and docker.socket"));
            return;
        }
        String flags = Files.readString(Path.of("/proc", pid, "cmdline"))
                .replaceFirst("^[^\0]*", "")
                .replace('\0', ' ')
                .replaceAll(" (-H|--host)[ =](fd|unix)://\\S*| --(containerd|data-root)[ =]\\S+", "")
                .strip();
        if (!flags.isEmpty()) {
            findings.add(warning("dockerd's flags are not taken over; put what you need of them into"
                    + " /etc/skep/daemon.json: " + flags));
        }
    }

    private void checkSkep(Path dataRoot) throws IOException, InterruptedException {
        if (EngineUnits.property("skepd.service", "ActiveState").equals("active")
                || Files.exists(Path.of("/etc/systemd/system/skepd.socket.d/beside-docker.conf"))) {
            findings.add(blocker("Skep is set up to run beside Docker; stop skepd and remove beside-docker.conf"));
        }
        for (String used : List.of("swarm/certificates", "engine/volumes", "engine/containers")) {
            if (hasEntries(dataRoot.resolve(used))) {
                findings.add(blocker(dataRoot.resolve(used) + " has data of an earlier Skep; move the contents of "
                        + dataRoot + " away"));
            }
        }
    }

    private static boolean hasEntries(Path directory) throws IOException {
        if (!Files.isDirectory(directory)) {
            return false;
        }
        try (Stream<Path> entries = Files.list(directory)) {
            return entries.findAny().isPresent();
        }
    }

    private void checkData(Path dataRoot) throws IOException {
        JsonView usage = LocalApi.get("/system/df");
        for (JsonView container : usage.list("Containers")) {
            if (container.text("State").equals("running")
                    && container.text("Labels", "com.docker.swarm.task.id").isEmpty()) {
                findings.add(warning(
                        "container " + container.list("Names").getFirst().text().substring(1)
                                + " is not part of a service and stops with Docker; create it again afterwards"));
            }
        }
        long volumeBytes = 0;
        for (JsonView volume : usage.list("Volumes")) {
            volumeBytes += Math.max(0, volume.number("UsageData", "Size"));
        }
        for (JsonView volume : docker.volumes()) {
            String name = "volume " + volume.text("Name");
            if (!DockerDataCopy.isLocal(volume)) {
                findings.add(warning(name + " belongs to the plugin " + volume.text("Driver") + " and is not copied"));
            } else if (!volume.text("Options", "size").isEmpty()) {
                findings.add(blocker(name + " has a size quota, which Skep does not support"));
            }
        }
        // Skep stores each layer packed and unpacked.
        long needed = volumeBytes + 2 * usage.number("LayersSize");
        Path existing = dataRoot;
        while (Files.notExists(existing)) {
            existing = existing.resolve("..").normalize();
        }
        long free = Files.getFileStore(existing).getUsableSpace();
        findings.add(note("images to copy: " + usage.list("Images").size() + " ("
                + ByteSizes.format(usage.number("LayersSize")) + "); volumes: "
                + docker.volumes().size() + " (" + ByteSizes.format(volumeBytes) + ")"));
        if (needed > free) {
            findings.add(blocker("the copies need " + ByteSizes.format(needed) + ", but " + dataRoot + " has only "
                    + ByteSizes.format(free) + " free; remove unused images and volumes, or add space"));
        }
    }
}
