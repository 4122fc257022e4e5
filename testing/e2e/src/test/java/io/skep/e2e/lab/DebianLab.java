package io.skep.e2e.lab;

import java.io.BufferedReader;
import java.io.File;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * A lab of {@link DebianHost}s and an administrator's laptop that reaches them over ssh.
 *
 * <p>The laptop is this machine with its own home directory and {@code PATH}. Its {@code ssh} and {@code scp} have the
 * key, know the hosts by name and by address, and log in as root by default.
 */
public final class DebianLab implements AutoCloseable {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Duration TIMEOUT = Duration.ofMinutes(10);

    private final Lab network;
    private final Path laptop;
    private final List<DebianHost> hosts = new ArrayList<>();
    private final LabLogs.Source diagnostics = LabLogs.register(this::journals);
    private boolean rebootable;
    private String[] hostOptions = {};

    /** Creates a lab without hosts; the parameter is that of {@link Lab#Lab(String)}. */
    public DebianLab(String prefix) throws IOException {
        network = new Lab(prefix);
        laptop = network.state().resolve("laptop");
        Shell.run("rm", "-rf", laptop.toString()).expect();
        Path ssh = Files.createDirectories(laptop.resolve(".ssh"));
        Shell.run("ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key().toString())
                .expect();
        // One key pair is both the user's key and every host's.
        Files.writeString(ssh.resolve("known_hosts"), "* " + Files.readString(ssh.resolve("key.pub")));
        Files.writeString(ssh.resolve("config"), """
                IdentityFile %1$s/key
                IdentitiesOnly yes
                BatchMode yes
                UserKnownHostsFile %1$s/known_hosts
                """.formatted(ssh));
        // OpenSSH ignores $HOME, and the docker CLI cannot pass options to it.
        Path bin = Files.createDirectories(laptop.resolve("bin"));
        for (String program : List.of("ssh", "scp")) {
            Path wrapper = Files.writeString(
                    bin.resolve(program), "#!/bin/sh\nexec /usr/bin/%s -F %s/config \"$@\"\n".formatted(program, ssh));
            Files.setPosixFilePermissions(wrapper, PosixFilePermissions.fromString("rwx------"));
        }
    }

    /**
     * Returns a directory with uncompressed packages of the current build, for this machine's architecture:
     * {@code skep-amd64.deb} and {@code skep-x64.tar.gz}, or their ARM64 counterparts, the client archive and
     * {@code SHA256SUMS}. They are built once per build; {@code output} has the output of {@code bin/package}.
     */
    public static Path packages() {
        EngineKind.skepd();
        return Path.of(Shell.run(TIMEOUT, Map.of(), List.of("bash", "-ec", """
                        cd "$0/target"
                        exec 9>test-packages.lock
                        flock 9
                        directory=$PWD/test-packages/$(readlink dist/current)
                        if [ ! -e "$directory/complete" ] ||
                          [ -n "$(find ../bin ../packaging -newer "$directory/complete" -print -quit)" ]; then
                          rm -rf test-packages
                          mkdir -p "$directory"
                          ../bin/package --fast --with-java --deb --client "$directory/skep.tar.gz" >"$directory/output"
                          touch "$directory/complete"
                        fi
                        echo "$directory"
                        """, HOME.toString()))
                .expect());
    }

    /** Returns the first three octets of the hosts' addresses. */
    public String net() {
        return network.net();
    }

    /** Lets the hosts that are added from now on reboot, within their namespaces. */
    public void allowReboots() {
        rebootable = true;
    }

    /**
     * Gives each host that is added from now on one disk for all its files. It can reboot and lose power, and a rename
     * works within {@code /var/lib}.
     */
    public void useDisks(String size) {
        allowReboots();
        hostOptions = new String[] {"--disk", size};
    }

    /** Boots hosts without Docker, in parallel. */
    public List<DebianHost> addBare(int... numbers) {
        return add(false, numbers);
    }

    /** Boots hosts on which Debian's Docker Engine runs as a systemd service, in parallel. */
    public List<DebianHost> addWithDocker(int... numbers) {
        return add(true, numbers);
    }

    private List<DebianHost> add(boolean withDocker, int... numbers) {
        List<DebianHost> added = Arrays.stream(numbers)
                .mapToObj(number -> new DebianHost(this, network.add(number, hostOptions)))
                .toList();
        if (rebootable) {
            added.forEach(DebianHost::allowReboots);
        }
        added.forEach(host -> addSshName(host.name(), host.address()));
        CompletableFuture.allOf(added.stream()
                        .map(host ->
                                CompletableFuture.runAsync(() -> host.boot(withDocker), Thread::startVirtualThread))
                        .toArray(CompletableFuture[]::new))
                .join();
        hosts.addAll(added);
        return added;
    }

    /** Makes the laptop's ssh resolve a name to an address. */
    void addSshName(String name, String address) {
        try {
            Files.writeString(
                    laptop.resolve(".ssh/config"),
                    "Host %s\n  HostName %s\n".formatted(name, address),
                    StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public Lab network() {
        return network;
    }

    /** Returns an image archive with {@code bb:1} and {@code bb:2}. */
    public Path image() {
        return network.image();
    }

    /** Returns the laptop's home directory. */
    public Path laptop() {
        return laptop;
    }

    public Path key() {
        return laptop.resolve(".ssh/key");
    }

    /** Returns the environment of commands on the laptop; {@code skep} is this checkout's. */
    public Map<String, String> environment() {
        return Map.of(
                "HOME", laptop.toString(),
                "DOCKER_CONFIG", laptop + "/.docker",
                "PATH", laptop + "/bin:" + System.getenv("PATH") + ":" + HOME + "/bin");
    }

    /** Runs lines of bash on the laptop, in its home directory, up to the first that fails. */
    public Shell.Result shell(String lines) {
        return Shell.run(TIMEOUT, environment(), List.of("env", "-C", laptop.toString(), "bash", "-ec", lines));
    }

    /**
     * Runs lines of bash on the laptop, and prints their output and errors with the time of each line. Kills them with
     * their child processes at the first line that the predicate accepts.
     */
    public Shell.Result follow(String lines, Predicate<String> kill) {
        return follow(List.of("bash", "-ec", lines), environment(), kill);
    }

    /** Follows a shell whose last argument is its script. */
    Shell.Result follow(List<String> shell, Map<String, String> environment, Predicate<String> kill) {
        List<String> command = new ArrayList<>(List.of("timeout", TIMEOUT.toSeconds() + "s"));
        command.addAll(shell);
        ProcessBuilder builder = new ProcessBuilder(command)
                .directory(laptop.toFile())
                .redirectInput(new File("/dev/null"))
                .redirectErrorStream(true);
        builder.environment().putAll(environment);
        StringBuilder output = new StringBuilder();
        print("$ " + shell.getLast());
        try {
            Process process = builder.start();
            try (BufferedReader reader = process.inputReader(StandardCharsets.UTF_8)) {
                for (String line = reader.readLine(); line != null; line = reader.readLine()) {
                    print(line);
                    output.append(line).append('\n');
                    if (kill.test(line)) {
                        Shell.kill(process);
                        break;
                    }
                }
            }
            int status = process.onExit().join().exitValue();
            print("exit code " + status);
            return new Shell.Result(command, status, output.toString(), "");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private String journals() {
        return hosts.stream()
                .map(host -> "--- journal of " + host.name() + "\n"
                        + host.shell("journalctl -o short-precise -u 'skep*' -u docker -n " + LabLogs.LOG_LINES)
                                .out())
                .collect(Collectors.joining());
    }

    private static void print(String line) {
        System.out.printf("%1$tT.%1$tL %2$s%n", System.currentTimeMillis(), line);
    }

    /**
     * Keeps the hosts' logs in {@code target/host-logs}, because the hosts are gone when a test reports a failure.
     * Fails if they report a leaked buffer.
     */
    @Override
    public void close() {
        try {
            diagnostics.keep(journals());
            Path logs = Files.createDirectories(HOME.resolve("target/host-logs"));
            StringBuilder leaks = new StringBuilder();
            for (DebianHost host : hosts) {
                Path log = Files.writeString(
                        logs.resolve(host.name() + ".log"),
                        host.shell("journalctl -o short-precise; cat /var/lib/skep-cluster/log")
                                .out());
                leaks.append(LeakReports.in(log));
            }
            LeakReports.requireNone(leaks.toString());
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        } finally {
            network.close();
        }
    }
}
