package io.skep.e2e.lab;

import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * A host of a {@link DebianLab}: a disposable root file system with systemd, sshd, sudo and containerd, but no Java.
 *
 * <p>The lab's key logs in as {@code root} and as {@code pi}, who may use sudo without a password. apt has no sources,
 * so it installs only local files. {@code SKEP_TRAIN=no} is set everywhere, so an installation builds no AOT cache.
 * {@code /var/lib/skep}, {@code /var/lib/docker}, {@code /etc/skep} and {@code /etc/docker} are mount points; see
 * {@link DebianLab#useDisks} for the exception.
 */
public final class DebianHost {
    private static final Path BOOT = Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/boot");

    /** Where {@code bin/test} has put the packages of sshd and sudo. */
    private static final Path SSHD =
            Path.of(System.getProperty("skep.newer.docker")).resolveSibling("sshd");

    private final DebianLab lab;
    private final LabHost host;

    public DebianHost(DebianLab lab, LabHost host) {
        this.lab = lab;
        this.host = host;
    }

    /** Lets the host come back after {@code systemctl reboot}. Must precede {@link #boot}. */
    void allowReboots() {
        Shell.run("touch", directory().resolve("rebootable").toString()).expect();
    }

    /** Starts systemd and sshd, and Docker Engine if the host is to have it. */
    public void boot(boolean withDocker) {
        String number = String.valueOf(host.number());
        String cgroup = lab.network().hosts("cgroup", number);
        lab.network()
                .hosts(
                        "start",
                        number,
                        "--",
                        BOOT.toString(),
                        directory().toString(),
                        cgroup,
                        withDocker ? "docker" : "");
        awaitSystemd();
        Shell.run(
                        "cp",
                        "-r",
                        SSHD.toString(),
                        lab.key().toString(),
                        lab.key() + ".pub",
                        directory().toString())
                .expect();
        shell("""
                useradd --create-home --password '*' pi
                usermod --password '*' root
                install -D -m 644 key.pub ~pi/.ssh/authorized_keys
                install -D -m 644 key.pub ~root/.ssh/authorized_keys
                for package in sshd/*.deb; do dpkg-deb --fsys-tarfile $package | tar -x -C / --keep-directory-symlink; done
                id sshd || useradd --system sshd
                install -m 600 key /etc/ssh/ssh_host_ed25519_key
                printf '%%s\\n' 'KexAlgorithms curve25519-sha256' 'Ciphers aes128-gcm@openssh.com' 'SetEnv SKEP_TRAIN=no' \\
                  'Subsystem sftp internal-sftp' >/etc/ssh/sshd_config
                printf '%%s\\n' 'Defaults env_keep += SKEP_TRAIN' 'pi ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/pi
                systemctl set-environment SKEP_TRAIN=no %s=%s
                systemctl start ssh.service
                [ ! -e rebootable ] || systemctl add-wants multi-user.target ssh.service systemd-journal-flush.service
                [ ! -e rebootable ] || journalctl --flush
                """.formatted(LeakReports.DETECTION.getKey(), LeakReports.DETECTION.getValue()))
                .expect();
        if (withDocker) {
            shell("systemctl start docker || { journalctl -u docker -u containerd -n 40; false; }")
                    .expect();
        }
    }

    private void awaitSystemd() {
        Await.until(
                "systemd has started on " + name(),
                Duration.ofMinutes(2),
                () -> Files.exists(directory().resolve("systemd.pid"))
                        && shell("systemctl start multi-user.target").status() == 0,
                () -> Shell.run("cat", host.log().toString()).out());
    }

    /** Cuts the power of a host with a disk, which loses its unsynced writes, and boots it again. */
    public void losePower() {
        lab.network().losePower(List.of(host));
        Shell.run("rm", directory().resolve("systemd.pid").toString()).expect();
        host.restartWithoutWaiting();
        awaitSystemd();
    }

    /** Shuts a rebootable host down, and waits for its next boot. */
    public void reboot() {
        // Read from outside: a shell that enters the host at the end of its shutdown is suspended, and blocks it.
        Supplier<String> boots = () -> Shell.run("cat", directory() + "/boots").expect();
        String before = boots.get();
        // The shutdown may end this shell.
        shell("systemctl start --no-block --job-mode=replace-irreversibly reboot.target");
        Await.untilMatches(name() + " has rebooted", Duration.ofMinutes(3), boots, now -> !now.equals(before));
        awaitSystemd();
    }

    /** Returns the host name, which the lab's ssh also resolves. */
    public String name() {
        return host.name();
    }

    public String address() {
        return host.address();
    }

    /** Returns the underlying host, to disconnect it or change its address. */
    public LabHost machine() {
        return host;
    }

    /** Returns the directory that the host shares with this machine. */
    public Path directory() {
        return host.directory();
    }

    /** Runs lines of bash as root on the host, in {@link #directory}, up to the first that fails. */
    public Shell.Result shell(String lines) {
        return Shell.run(Duration.ofMinutes(5), lab.network().environment(), enter("", lines));
    }

    /**
     * Runs lines of bash as {@code pi} in that user's home, without ssh or a terminal; see {@link DebianLab#follow}.
     */
    public Shell.Result followAsUser(String lines, Predicate<String> kill) {
        String user = "setpriv --reuid pi --regid pi --init-groups env -C /home/pi HOME=/home/pi USER=pi"
                + " PATH=/home/pi/.local/bin:/usr/bin";
        return lab.follow(enter(user, lines), lab.network().environment(), kill);
    }

    private List<String> enter(String wrapper, String lines) {
        String enter = "exec nsenter --all --target \"$(cat $0/systemd.pid)\""
                + " env -i -C $0 PATH=/usr/sbin:/usr/bin SKEP_TRAIN=no " + wrapper + " bash -ec \"$1\"";
        return List.of(
                lab.network().tool(),
                "exec",
                String.valueOf(host.number()),
                "sh",
                "-c",
                enter,
                directory().toString(),
                lines);
    }

    /** Runs the docker CLI of this machine against the host, over ssh as {@code pi}. */
    public Shell.Result docker(String... arguments) {
        return dockerAs("pi", arguments);
    }

    /** Runs the docker CLI of this machine against the host, over ssh as {@code root}. */
    public Shell.Result dockerAsRoot(String... arguments) {
        return dockerAs("root", arguments);
    }

    private Shell.Result dockerAs(String user, String... arguments) {
        List<String> command = new ArrayList<>(List.of(lab.network().cli(), "-H", "ssh://" + user + "@" + address()));
        command.addAll(List.of(arguments));
        return Shell.run(Shell.COMMAND_TIMEOUT, lab.environment(), command);
    }
}
