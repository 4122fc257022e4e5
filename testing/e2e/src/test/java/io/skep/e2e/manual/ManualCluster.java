package io.skep.e2e.manual;

import io.skep.e2e.lab.EngineKind;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * The hosts that the manual's examples refer to: the manager oak, on which the examples run; the worker pi-4 (alias
 * elm), without a container engine; and ash (alias pi-1), without a daemon. Each runs sshd.
 */
final class ManualCluster implements AutoCloseable {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path SCRIPTS = HOME.resolve("testing/e2e/src/test/data/manual");
    private static final Path SSHD =
            Path.of(System.getProperty("skep.newer.docker")).resolveSibling("sshd");
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab = new Lab("manual");

    void start() throws IOException {
        var _ = EngineKind.skepd();
        Path ssh = Files.createDirectories(lab.state().resolve("ssh"));
        Shell.run("bash", "-ec", """
                cd "$0"
                for package in "$1"/*.deb; do dpkg-deb --extract "$package" .; done
                rm -f key key.pub
                ssh-keygen -q -t ed25519 -N '' -f key
                echo "* $(cat key.pub)" >known_hosts
                """, ssh.toString(), SSHD.toString()).expect();
        lab.installBuildx();
        LabHost oak = add(1, "oak");
        LabHost worker = add(2, "pi-4");
        add(3, "ash");
        oak.exec("bash", "-ec", """
                cd "$0"
                echo 'oak 192.168.1.11 oak.local' >hosts
                skep certs init
                skep certs fleet hosts
                install -d -m 700 /etc/skep/certs
                cp skep-certs/machines/oak/*.* /etc/skep/certs
                cp /etc/skep/certs/daemon.json /etc/skep
                cp -a /etc/skep etc-skep
                """, lab.state().toString()).expect();
        oak.startWithContainers(List.of(SCRIPTS.resolve("supervise").toString()));
        oak.load(lab.image());
        worker.start(EngineKind.SKEP);
    }

    private LabHost add(int number, String name) {
        LabHost host = lab.add(number);
        host.exec(
                        SCRIPTS.resolve("host").toString(),
                        name,
                        "192.168.1." + (10 + number),
                        lab.state().toString(),
                        HOME.toString())
                .expect();
        return host;
    }

    /** Runs a script on oak, in a new cluster and a new directory. The result has all output in {@code out}. */
    Shell.Result run(String script) {
        Path file = lab.state().resolve("script");
        Path log = lab.state().resolve("script.log");
        try {
            Files.writeString(file, """
                    STATE='%s' WORKER='%s'
                    unset "${!DOCKER_@}"
                    source '%s/session'
                    enter_workspace
                    echo 'creating the cluster'
                    reset_cluster >/dev/null
                    %s
                    """.formatted(lab.state(), lab.host(2).socket(), SCRIPTS, script));
            // Into a file, as a process left in the background would keep a pipe open.
            String command = "exec timeout -k 5 " + TIMEOUT.toSeconds() + " bash \"$0\" >\"$1\" 2>&1";
            Shell.Result result = Shell.run(
                    TIMEOUT.plusMinutes(1),
                    lab.environment(),
                    List.of(lab.tool(), "exec", "1", "sh", "-c", command, file.toString(), log.toString()));
            return new Shell.Result(List.of("the script"), result.status(), Files.readString(log), result.err());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Removes the hosts after a failed page. Their state is then no further failure, and is only printed. */
    void discard() {
        try {
            close();
        } catch (AssertionError e) {
            System.err.println("after the failed page: " + e.getMessage());
        }
    }

    @Override
    public void close() {
        lab.close();
    }
}
