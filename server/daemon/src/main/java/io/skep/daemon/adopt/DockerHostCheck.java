package io.skep.daemon.adopt;

import static io.skep.apitypes.finding.AdoptionFindings.blocker;
import static io.skep.apitypes.finding.AdoptionFindings.note;
import static io.skep.apitypes.finding.AdoptionFindings.warning;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** Lists what Skep cannot take over from a running Docker Engine, apart from the swarm's state. */
final class DockerHostCheck {
    private static final int DOCKER_MAJOR_MIN = 20;
    private static final int DOCKER_MAJOR_MAX = 29;

    private final DockerHostRecord docker;
    private final List<Finding> findings = new ArrayList<>();

    private DockerHostCheck(DockerHostRecord docker) {
        this.docker = docker;
    }

    static List<Finding> run(DockerHostRecord docker, List<String> managedPlugins, Path dataRoot)
            throws IOException, InterruptedException {
        DockerHostCheck check = new DockerHostCheck(docker);
        check.findings.addAll(checkHost(docker, managedPlugins, dataRoot));
        check.checkData(dataRoot);
        check.checkUserChain();
        return check.findings;
    }

    /** Checks what is the same for a swarm's manager and a Compose host. */
    static List<Finding> checkHost(DockerHostRecord docker, List<String> managedPlugins, Path dataRoot)
            throws IOException, InterruptedException {
        DockerHostCheck check = new DockerHostCheck(docker);
        check.findings.addAll(checkEngine(docker.info()));
        check.checkFlags();
        check.checkSkep(dataRoot);
        managedPlugins.forEach(plugin -> check.findings.add(
                warning(FindingCode.ADOPTION_PLUGIN_STOPS, "plugin " + plugin + " stops with Docker")));
        return check.findings;
    }

    static List<Finding> checkEngine(JsonView info) {
        List<Finding> findings = new ArrayList<>();
        String version = info.text("ServerVersion");
        int major = version.matches("\\d{1,4}\\..*") ? Integer.parseInt(version.split("\\.", 2)[0]) : 0;
        if (major < DOCKER_MAJOR_MIN || major > DOCKER_MAJOR_MAX) {
            findings.add(blocker(
                    FindingCode.ADOPTION_DOCKER_VERSION,
                    "Docker " + version + " is not supported: expected 20.10 to " + DOCKER_MAJOR_MAX));
        }
        if (info.list("SecurityOptions").stream()
                .anyMatch(option -> List.of("name=userns", "name=rootless").contains(option.text()))) {
            findings.add(blocker(
                    FindingCode.ADOPTION_USER_NAMESPACES,
                    "Docker remaps user namespaces, so the files in its volumes have other owners than"
                            + " they need under Skep"));
        }
        if (info.text("DockerRootDir").startsWith("/var/snap/")) {
            findings.add(
                    blocker(
                            FindingCode.ADOPTION_HOST_UNSUPPORTED,
                            "Docker is installed as a snap, which snapd restarts and whose removal deletes its data; migrate by hand"));
        }
        if (!info.list("Plugins", "Authorization").isEmpty()) {
            findings.add(blocker(
                    FindingCode.ADOPTION_AUTHORIZATION_PLUGIN,
                    "Docker has an authorization plugin, which Skep would not enforce; remove it"));
        }
        if (info.text("FirewallBackend", "Driver").startsWith("nftables")) {
            findings.add(blocker(
                    FindingCode.ADOPTION_NFTABLES_BACKEND,
                    "Docker uses its nftables backend, whose rules would stay and divert published ports;"
                            + " set firewall-backend to iptables, and restart Docker"));
        }
        return findings;
    }

    private void checkFlags() throws IOException, InterruptedException {
        String pid = EngineUnits.property("docker.service", "MainPID");
        // Skep's package leaves the socket to Docker only if systemd holds it.
        if (pid.equals("0")
                || !EngineUnits.property("docker.socket", "ActiveState").equals("active")) {
            findings.add(blocker(
                    FindingCode.ADOPTION_SYSTEMD_UNITS,
                    "Docker does not run with the systemd units docker.service and docker.socket"));
            return;
        }
        String flags = Files.readString(Path.of("/proc", pid, "cmdline"))
                .replaceFirst("^[^\0]*", "")
                .replace('\0', ' ')
                .replaceAll(" (-H|--host)[ =](fd|unix)://\\S*| --(containerd|data-root)[ =]\\S+", "")
                .strip();
        if (!flags.isEmpty()) {
            findings.add(warning(
                    FindingCode.ADOPTION_FLAGS_IGNORED,
                    "dockerd's flags are not taken over; put what you need of them into" + " /etc/skep/daemon.json: "
                            + flags));
        }
    }

    /** Docker's routing mesh translates a port inside the task, and Skep's before the host's firewall. */
    private void checkUserChain() throws IOException, InterruptedException {
        if (SearchPath.find("iptables-save").isPresent()
                && HostCommand.run("iptables-save")
                        .lines()
                        .anyMatch(line -> line.startsWith("-A DOCKER-USER ") && !line.endsWith("USER -j RETURN"))) {
            findings.add(warning(
                    FindingCode.ADOPTION_NETWORK_DIFFERS,
                    "DOCKER-USER still applies, but sees a task's address and target port; a rule with --dport for a"
                            + " published port needs -m conntrack --ctorigdstport instead"));
        }
    }

    private void checkSkep(Path dataRoot) throws IOException, InterruptedException {
        if (EngineUnits.property("skepd.service", "ActiveState").equals("active")
                || Files.exists(LocalApi.BESIDE_DOCKER)) {
            findings.add(blocker(
                    FindingCode.ADOPTION_BESIDE_DOCKER,
                    "Skep is set up to run beside Docker; stop skepd and remove beside-docker.conf"));
        }
        for (String used : List.of("swarm/certificates", "engine/volumes", "engine/containers")) {
            if (DataMove.hasEntries(dataRoot.resolve(used))) {
                findings.add(blocker(
                        FindingCode.ADOPTION_DATA_ROOT_IN_USE,
                        dataRoot.resolve(used) + " has data of an earlier Skep; move the contents of " + dataRoot
                                + " away"));
            }
        }
    }

    private void checkData(Path dataRoot) throws IOException {
        JsonView usage = LocalApi.get("/system/df");
        for (JsonView container : usage.list("Containers")) {
            if (container.text("State").equals("running")
                    && container.text("Labels", "com.docker.swarm.task.id").isEmpty()) {
                findings.add(warning(
                        FindingCode.ADOPTION_CONTAINER_STOPS,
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
                findings.add(warning(
                        FindingCode.ADOPTION_VOLUME_NOT_COPIED,
                        name + " belongs to the plugin " + volume.text("Driver") + " and is not copied"));
            } else if (!volume.text("Options", "size").isEmpty()) {
                findings.add(blocker(
                        FindingCode.ADOPTION_VOLUME_QUOTA, name + " has a size quota, which Skep does not support"));
            }
        }
        // Skep stores each layer packed and unpacked.
        long needed = volumeBytes + 2 * usage.number("LayersSize");
        long free = Files.getFileStore(DataMove.existing(dataRoot)).getUsableSpace();
        findings.add(note(
                FindingCode.ADOPTION_COPY_SIZE,
                "images to copy: " + usage.list("Images").size() + " ("
                        + ByteSizes.format(usage.number("LayersSize")) + "); volumes: "
                        + docker.volumes().size() + " (" + ByteSizes.format(volumeBytes) + ")"));
        if (needed > free) {
            findings.add(blocker(
                    FindingCode.ADOPTION_DISK_LOW,
                    "the copies need " + ByteSizes.format(needed) + ", but " + dataRoot + " has only "
                            + ByteSizes.format(free) + " free; remove unused images and volumes, or add space"));
        }
    }
}
