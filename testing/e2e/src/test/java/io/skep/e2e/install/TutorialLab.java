package io.skep.e2e.install;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.LabRegistry;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * The hosts that the tutorial's reader starts with. sudo needs a password only on {@code elm}, and {@code nas} runs the
 * Docker container {@code photos}.
 */
final class TutorialLab {
    private static final String MAKE_IMAGE =
            System.getProperty("skep.home") + "/testing/e2e/src/test/data/apps/make-image";

    private final DebianLab lab;
    private final DebianHost oak;
    private final DebianHost elm;
    private final DebianHost ash;
    private final DebianHost nas;
    private final String hostsFile;

    TutorialLab(DebianLab lab) {
        this.lab = lab;
        List<DebianHost> bare = lab.addBare(11, 12, 13);
        oak = bare.get(0);
        elm = bare.get(1);
        ash = bare.get(2);
        nas = lab.addWithDocker(30).getFirst();
        Map<String, DebianHost> hosts = Map.of("oak", oak, "elm", elm, "ash", ash, "nas", nas);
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
        elm.shell("echo ann:" + LaptopTerminal.PASSWORD + " | chpasswd; sed -i s/NOPASSWD:// /etc/sudoers.d/pi")
                .expect();
        nas.dockerAsRoot("load", "-i", lab.image().toString()).expect();
        nas.shell("docker run --detach --name photos --stop-timeout 1 bb:1 httpd -f")
                .expect();
    }

    DebianHost elm() {
        return elm;
    }

    DebianHost nas() {
        return nas;
    }

    /** Makes the registry the Skep hosts' mirror of Docker Hub, with images that are built from Debian's packages. */
    void mirror(LabRegistry registry, List<String> images) {
        for (String image : images) {
            String push = """
                    "$0" "${1%:*}" "$2/upload.tar"
                    skopeo --insecure-policy copy --quiet --dest-tls-verify=false \\
                      "docker-archive:$2/upload.tar" "docker://$3/library/$1"
                    """;
            String directory = lab.network().state().toString();
            Shell.run(
                            Duration.ofMinutes(15),
                            Map.of("NO_PROXY", "*"),
                            List.of("bash", "-ec", push, MAKE_IMAGE, image, directory, registry.address()))
                    .expect();
        }
        for (DebianHost host : List.of(oak, elm, ash)) {
            host.shell("echo '{\"registry-mirrors\": [\"http://%s\"]}' >/etc/skep/daemon.json"
                            .formatted(registry.address()))
                    .expect();
        }
    }

    /** Opens the reader's terminal, whose home is the directory {@code ann} of the lab's laptop. */
    LaptopTerminal openTerminal(boolean withJava) throws IOException {
        lab.shell("install -D -m 600 .ssh/key ann/.ssh/id_ed25519; cp .ssh/known_hosts ann/.ssh")
                .expect();
        return new LaptopTerminal(lab.laptop().resolve("ann"), hostsFile, withJava);
    }
}
