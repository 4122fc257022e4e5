package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests what apt and dpkg make of the package on a host with Docker's own packages, or with an earlier release. */
@Timeout(900)
final class DebianPackageTest {
    private static final String PACKAGE =
            System.getProperty("os.arch").equals("aarch64") ? "skep-arm64.deb" : "skep-amd64.deb";
    private static final Path NEWER = Path.of(System.getProperty("skep.newer.docker"), "usr/bin");

    /** Adds an imitation to apt's repository. usage: publish NAME VERSION FIELDS PROGRAM... */
    private static final String PUBLISH = """
            publish() {
              mkdir -p repository build/DEBIAN build/usr/bin
              printf 'Package: %s\\nVersion: %s\\nArchitecture: all\\nMaintainer: Skep\\nDescription: imitation\\n%b' "${@:1:3}" \\
                >build/DEBIAN/control
              [ $# = 3 ] || cp "${@:4}" build/usr/bin/
              dpkg-deb -Znone --build build repository/$1.deb >/dev/null
              { cat build/DEBIAN/control; echo "Filename: ./$1.deb"; echo "Size: $(stat -c %s repository/$1.deb)"
                echo "SHA256: $(sha256sum <repository/$1.deb | cut -c -64)"; echo; } >>repository/Packages
              rm -r build
            }
            """;

    @Test
    void purgingDockersPackagesLeavesARuntimeAndTheStub() throws IOException {
        try (DebianLab lab = new DebianLab("dpr")) {
            DebianHost host = hostWithPackage(lab);
            Path newer = Files.createDirectory(host.directory().resolve("newer"));
            for (String name : new String[] {"containerd", "containerd-shim-runc-v2", "docker"}) {
                Files.copy(NEWER.resolve(name), newer.resolve(name));
            }
            host.shell(PUBLISH + """
                    publish runc 9 '' /usr/sbin/runc
                    publish containerd 9 'Depends: runc\\n' /usr/bin/containerd{,-shim-runc-v2}
                    names='containerd, runc\\n'
                    publish containerd.io 9 "Provides: ${names}Conflicts: ${names}Replaces: $names" newer/containerd* /usr/sbin/runc
                    publish docker-ce-cli 9 '' newer/docker
                    publish docker-ce 9 'Depends: containerd.io, docker-ce-cli\\n'
                    dpkg --remove docker.io containerd runc crun
                    echo "deb [trusted=yes] file:$PWD/repository ./" >/etc/apt/sources.list
                    echo 'APT::Sandbox::User "root";' >/etc/apt/apt.conf.d/sandbox
                    apt-get update
                    apt-get install -y docker-ce
                    apt-get install -y --no-install-recommends ./skep.deb
                    """).expect();
            host.dockerAsRoot("load", "-i", lab.image().toString()).expect();
            host.dockerAsRoot("run", "-d", "--name=old", "--stop-signal=KILL", "bb:1", "sleep", "1d")
                    .expect();
            String[] inspect = {"inspect", "--format={{.State.Status}} {{.State.Pid}}", "old"};
            String state = host.dockerAsRoot(inspect).expect();

            host.shell("apt-get purge -y docker-ce docker-ce-cli containerd.io").expect();

            assertThat(host.shell("dpkg-query --show --showformat '${db:Status-Abbrev}' skep containerd runc")
                            .expect())
                    .isEqualTo("ii ii ii");
            assertThat(host.shell("readlink /usr/bin/docker").expect()).endsWith("skep/packaging/docker");
            assertThat(host.dockerAsRoot("run", "--rm", "bb:1", "echo", "new").expect())
                    .isEqualTo("new");
            host.shell("systemctl restart skepd").expect();
            assertThat(host.dockerAsRoot(inspect).expect()).isEqualTo(state);
            assertThat(host.dockerAsRoot("exec", "old", "echo", "here").expect())
                    .isEqualTo("here");
        }
    }

    @Test
    void anUpgradeKeepsTheAccessOfTheGroupDockerAsItWas() throws IOException {
        try (DebianLab lab = new DebianLab("dpg")) {
            DebianHost host = hostWithPackage(lab);
            host.shell("groupadd --force docker; usermod --append --groups docker pi")
                    .expect();

            upgradeFrom(host, "0.4.0+1");
            assertThat(host.docker("ps").expectFailure()).contains("Permission denied");
            host.shell("dpkg --install skep.deb").expect();
            assertThat(host.docker("ps").expectFailure()).contains("Permission denied");
            assertThat(host.shell("skep doctor").out()).contains("kernel").doesNotContain("group docker");

            host.shell("dpkg --purge skep").expect();
            upgradeFrom(host, "0.5.0+1");
            host.docker("ps").expect();
            String doctor = host.shell("skep doctor").out();
            assertThat(doctor).contains("the group docker (pi) may use /run/docker.sock");

            host.shell(doctor.replaceAll("(?s).*to exclude it, run ([^\n]*).*", "$1"))
                    .expect();
            assertThat(host.docker("ps").expectFailure()).contains("Permission denied");
        }
    }

    private static DebianHost hostWithPackage(DebianLab lab) throws IOException {
        DebianHost host = lab.addBare(1).getFirst();
        Files.copy(DebianLab.packages().resolve(PACKAGE), host.directory().resolve("skep.deb"));
        return host;
    }

    private static void upgradeFrom(DebianHost host, String version) {
        host.shell(PUBLISH + "publish skep " + version
                        + " ''; dpkg --install repository/skep.deb; dpkg --install skep.deb")
                .expect();
    }
}
