package io.skep.e2e;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;

/** A host with a disposable root file system, systemd and sshd, for installing packages. Its user is {@code pi}. */
final class DebianHost {
    private static final Path BOOT = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/boot");

    /** Where {@code bin/test} has put the packages of sshd. */
    private static final Path SSHD =
            Path.of(System.getProperty("skep.newer.docker")).resolveSibling("sshd");

    private final Lab lab;
    private final LabHost host;

    DebianHost(Lab lab) throws IOException {
        this.lab = lab;
        host = lab.add(1);
        lab.hosts("start", "1", "--", BOOT.toString(), directory().toString(), lab.hosts("cgroup", "1"));
        Await.until(
                "systemd has started",
                LabSwarm.SOON,
                () -> Files.exists(directory().resolve("systemd.pid"))
                        && shell("systemctl is-active multi-user.target").status() == 0,
                () -> Shell.run("cat", host.log().toString()).out());
        startSshd();
    }

    private void startSshd() throws IOException {
        Shell.run("cp", "-r", SSHD.toString(), directory().toString()).expect();
        shell("""
                ssh-keygen -q -t ed25519 -N '' -f key
                useradd --create-home --password '*' pi
                install -D -m 644 key.pub ~pi/.ssh/authorized_keys
                for package in sshd/*.deb; do dpkg-deb --fsys-tarfile $package | tar -x -C / --keep-directory-symlink; done
                id sshd || useradd --system sshd
                ssh-keygen -q -t ed25519 -N '' -f /etc/ssh/ssh_host_ed25519_key
                echo "* $(cat /etc/ssh/ssh_host_ed25519_key.pub)" >known_hosts
                echo 'KexAlgorithms curve25519-sha256' >/etc/ssh/sshd_config
                systemctl start ssh.service
                """).expect();
        // The docker command has no way to give options to ssh.
        Path ssh = Files.writeString(directory().resolve("ssh"), """
                #!/bin/sh
                cd "${0%/*}"
                exec /usr/bin/ssh -F none -i key -o IdentitiesOnly=yes -o BatchMode=yes -o UserKnownHostsFile=known_hosts "$@"
                """);
        Files.setPosixFilePermissions(ssh, PosixFilePermissions.fromString("rwx------"));
    }

    /** Returns the folder that the board shares with this machine. */
    Path directory() {
        return host.directory();
    }

    /** Runs lines of bash as root on the board, in {@link #directory}, up to the first that fails. */
    Shell.Result shell(String lines) {
        String enter =
                "exec nsenter --all --target \"$(cat $0/systemd.pid)\" env -i -C $0 PATH=/usr/sbin:/usr/bin bash -ec \"$1\"";
        return Shell.run(
                Duration.ofMinutes(5),
                lab.environment(),
                List.of(lab.tool(), "exec", "1", "sh", "-c", enter, directory().toString(), lines));
    }

    /** Runs the docker CLI of this machine against the board, over ssh. */
    Shell.Result docker(String... arguments) {
        List<String> command = new ArrayList<>(List.of(lab.cli()));
        command.addAll(List.of(arguments));
        return Shell.run(
                Shell.COMMAND_TIMEOUT,
                Map.of(
                        "DOCKER_HOST", "ssh://pi@" + host.address(),
                        "DOCKER_CONFIG", lab.state() + "/docker-config",
                        "PATH", directory() + ":" + System.getenv("PATH")),
                command);
    }
}
