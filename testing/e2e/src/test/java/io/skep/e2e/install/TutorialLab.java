package io.skep.e2e.install;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabAddresses;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/** The hosts that a reader of the tutorial or of the page "Install" starts with. Only elm's sudo needs a password. */
final class TutorialLab {
    private static final String DATA = System.getProperty("skep.home") + "/testing/e2e/src/test/data/";

    private final DebianLab lab;
    private final Map<String, DebianHost> hosts;
    private final String hostsFile;

    private TutorialLab(DebianLab lab, Map<String, DebianHost> hosts) {
        this.lab = lab;
        this.hosts = hosts;
        hostsFile = hosts.entrySet().stream()
                .map(host -> host.getValue().address() + " " + host.getKey())
                .collect(Collectors.joining("\n"));
        hosts.forEach((name, host) -> host.shell("""
                hostname %1$s
                echo %1$s >/etc/hostname
                echo '%2$s' >>/etc/hosts
                usermod --login ann --move-home --home /home/ann pi
                sed -i 's/^pi /ann /' /etc/sudoers.d/pi
                """.formatted(name, hostsFile)).expect());
        host("elm")
                .shell("echo ann:" + LaptopTerminal.PASSWORD + " | chpasswd; sed -i s/NOPASSWD:// /etc/sudoers.d/pi")
                .expect();
    }

    /** Boots the empty hosts oak, elm and ash, and nas, which runs the Docker container photos. */
    static TutorialLab withMixedHosts(DebianLab lab) {
        List<DebianHost> bare = lab.addBare(11, 12, 13);
        DebianHost nas = lab.addWithDocker(30).getFirst();
        nas.dockerAsRoot("load", "-i", lab.image().toString()).expect();
        nas.shell("docker run --detach --name photos --stop-timeout 1 bb:1 httpd -f")
                .expect();
        return new TutorialLab(lab, Map.of("oak", bare.get(0), "elm", bare.get(1), "ash", bare.get(2), "nas", nas));
    }

    /** Boots oak with Docker and Compose, and the empty hosts elm and ash. */
    static TutorialLab withComposeServer(DebianLab lab) {
        List<DebianHost> bare = lab.addBare(12, 13);
        lab.useDisks("8G");
        DebianHost oak = lab.addWithDocker(11).getFirst();
        Shell.run("cp", DATA + "server/use-docker", oak.directory().toString()).expect();
        oak.shell("./use-docker " + System.getProperty("skep.newer.docker") + " 28; usermod -aG docker pi")
                .expect();
        return new TutorialLab(lab, Map.of("oak", oak, "elm", bare.get(0), "ash", bare.get(1)));
    }

    DebianHost host(String name) {
        return Objects.requireNonNull(hosts.get(name));
    }

    /** Makes the registry a mirror of Docker Hub with ntfy, for {@link #withComposeServer}. */
    void mirrorNtfy(LabRegistry registry) {
        Shell.run(DATA + "manual/push-ntfy", registry.address()).expect();
        useMirror(registry, "skep", "elm", "ash");
        useMirror(registry, "docker", "oak");
        host("oak").shell("systemctl restart docker.service").expect();
    }

    /** Makes the registry a mirror of Docker Hub with Gitea, for {@link #withMixedHosts}. */
    void mirrorGitea(LabRegistry registry) {
        String push = """
                %s gitea "$0"
                skopeo --insecure-policy copy --quiet --dest-tls-verify=false "docker-archive:$0" docker://%s/library/%s
                """.formatted(DATA + "apps/make-image", registry.address(), GiteaAdministration.IMAGE);
        Shell.run(
                        Duration.ofMinutes(15),
                        Map.of("NO_PROXY", "*"),
                        List.of("bash", "-ec", push, lab.network().state() + "/upload.tar"))
                .expect();
        useMirror(registry, "skep", "oak", "elm", "ash");
    }

    private void useMirror(LabRegistry registry, String engine, String... names) {
        for (String name : names) {
            host(name)
                    .shell("echo '{\"registry-mirrors\": [\"http://%s\"]}' >/etc/%s/daemon.json"
                            .formatted(registry.address(), engine))
                    .expect();
        }
    }

    /** Opens the reader's terminal, whose home is the directory {@code ann} of the lab's laptop. */
    LaptopTerminal openTerminal(boolean withJava) throws IOException {
        lab.shell("install -D -m 600 .ssh/key ann/.ssh/id_ed25519; cp .ssh/known_hosts ann/.ssh")
                .expect();
        return new LaptopTerminal(lab.laptop().resolve("ann"), hostsFile, withJava);
    }

    /** Serves a release until the terminal closes, and returns its URL. */
    String serveRelease(LaptopTerminal terminal) {
        lab.shell("cp -r " + DebianLab.packages() + " ann/served; chmod -R a+rX ann/served")
                .expect();
        String address = host("oak").machine().gateway() + ":" + LabAddresses.allocatePort();
        terminal.run("busybox httpd -h served -p " + address).expect();
        return "http://" + address;
    }

    /** Runs a bash script as the reader on oak, without a terminal. Its errors are part of the output. */
    Shell.Result typeOnOak(String script) throws IOException {
        Files.writeString(host("oak").directory().resolve("typed"), script);
        return host("oak")
                .shell("runuser -u ann -- env -C ~ann HOME=/home/ann PATH=/usr/bin bash -c \"$(cat typed)\" 2>&1");
    }
}
