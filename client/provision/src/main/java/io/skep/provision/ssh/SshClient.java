package io.skep.provision.ssh;

import io.skep.http.EngineConnection;
import java.io.File;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Starts the system's {@code ssh}, so that the user's configuration, agent, jump hosts and known hosts apply. All
 * commands for a host share one connection, except on Windows, whose client cannot do that. If ssh cannot log in to
 * this very host, the commands for it run in a local shell. Thread-safe.
 */
public final class SshClient implements AutoCloseable {
    private static final Duration PROMPT_TIMEOUT = Duration.ofMinutes(5);
    private static final String UNKNOWN_KEY = "Host key verification failed";
    private static final String DENIED = "Permission denied";

    private static final class SshMissingException extends IOException {
        private static final long serialVersionUID = 1;

        SshMissingException(IOException cause) {
            super("failed to run ssh; install the OpenSSH client", cause);
        }
    }

    private final @Nullable Path configFile;
    private final boolean interactive;
    private final @Nullable Path sockets;
    private final Map<SshTarget, Integer> socketNumbers = new ConcurrentHashMap<>();
    private final Set<SshTarget> local = ConcurrentHashMap.newKeySet();
    private final AtomicInteger nextSocket = new AtomicInteger();

    /**
     * Creates a client.
     *
     * @param configFile replaces {@code ~/.ssh/config}
     * @param interactive whether ssh may ask about host keys and passwords on the terminal
     */
    public SshClient(@Nullable Path configFile, boolean interactive) throws IOException {
        this.configFile = configFile;
        this.interactive = interactive;
        // The path of a socket is limited to 104 bytes, which the user's temporary directory on macOS nearly fills.
        this.sockets = System.getProperty("os.name", "").startsWith("Windows")
                ? null
                : Files.createTempDirectory(Path.of("/tmp"), "skep-ssh");
    }

    /**
     * Connects to a host. Terminal prompts appear for one host at a time.
     *
     * @throws IOException if the host is unreachable or rejects the login
     */
    public void connect(SshTarget target) throws IOException {
        if (runsLocally(target)) {
            return;
        }
        SshProcess.Result result;
        try {
            result = logIn(target);
        } catch (SshMissingException e) {
            if (!ThisHost.isDestination(
                    List.of("hostname " + target.host(), "port " + (target.port() == 0 ? 22 : target.port())))) {
                throw e;
            }
            local.add(target);
            return;
        }
        // A working login comes first, because its user may have rights that this one lacks.
        if (result.exitCode() == SshProcess.CONNECTION_FAILED && ThisHost.isDestination(settings(target))) {
            local.add(target);
            return;
        }
        // Without a shared connection, a passphrase or password would serve for only one command.
        if (interactive && (failed(result, UNKNOWN_KEY) || (sockets != null && failed(result, DENIED)))) {
            result = withTerminal(
                    () -> launch(target, List.of(), "exit", _ -> {}).finish(SshProcess.NO_INPUT, PROMPT_TIMEOUT));
            if (sockets == null && result.exitCode() != SshProcess.CONNECTION_FAILED) {
                result = logIn(target);
            }
        }
        if (result.exitCode() == SshProcess.CONNECTION_FAILED) {
            throw new IOException("unreachable: " + result.errors().replaceFirst("\\.$", "") + fix(target, result));
        }
    }

    private SshProcess.Result logIn(SshTarget target) throws IOException {
        return start(target, "exit").finish(SshProcess.NO_INPUT, Duration.ofMinutes(1));
    }

    private String fix(SshTarget target, SshProcess.Result result) {
        String general = "; make sure that ssh logs in to " + target.host() + " without a question";
        if (!failed(result, DENIED)) {
            return failed(result, UNKNOWN_KEY) ? general : "";
        }
        return general + "; if your key has a passphrase, "
                + (sockets == null
                        ? "run \"Set-Service ssh-agent -StartupType Automatic; Start-Service ssh-agent\""
                                + " in PowerShell as an administrator, and then ssh-add as yourself"
                        : "load it with ssh-add");
    }

    private static boolean failed(SshProcess.Result result, String message) {
        return result.exitCode() == SshProcess.CONNECTION_FAILED
                && result.errors().contains(message);
    }

    /** Runs work that prompts on the terminal, for one host at a time. */
    synchronized <T> T withTerminal(EngineConnection.Exchange<T> work) throws IOException {
        return work.run();
    }

    /** Returns whether the ssh configuration has a {@code ProxyJump} or {@code ProxyCommand} for a host. */
    public boolean usesProxy(SshTarget target) throws IOException {
        return !runsLocally(target) && hasProxy(settings(target));
    }

    static boolean hasProxy(List<String> settings) {
        return settings.stream().anyMatch(line -> line.matches("proxy(jump|command) (?!none$).*"));
    }

    private List<String> settings(SshTarget target) throws IOException {
        return launch(target, List.of("-G"), "exit", _ -> {})
                .finish(SshProcess.NO_INPUT, Duration.ofMinutes(1))
                .output()
                .lines()
                .toList();
    }

    /** Returns a target for this host that never uses ssh, whose processes would end with the user's session. */
    public SshTarget thisHost() {
        SshTarget target = SshTarget.parse("localhost");
        local.add(target);
        return target;
    }

    /** Returns whether {@link #connect} has chosen a local shell for a host. */
    public boolean runsLocally(SshTarget target) {
        return local.contains(target);
    }

    /**
     * Starts a command in the user's login shell on a host.
     *
     * @param command contains no text from a user or a host, as any shell may parse it; send that to its input
     */
    public SshProcess start(SshTarget target, String command) throws IOException {
        return start(target, command, _ -> {});
    }

    SshProcess start(SshTarget target, String command, Consumer<String> notices) throws IOException {
        if (runsLocally(target)) {
            // As over ssh, the command has no terminal, so Ctrl-C does not end it halfway.
            ProcessBuilder shell = new ProcessBuilder("setsid", "--wait", "sh", "-c", command).directory(new File("/"));
            shell.environment()
                    .keySet()
                    .removeIf(name -> name.startsWith("DOCKER_")
                            || name.equals("SSH_CONNECTION")
                            || name.equals(SudoPasswords.VARIABLE));
            return new SshProcess(shell.start(), notices);
        }
        return launch(target, List.of("-o", "BatchMode=yes"), command, notices);
    }

    private SshProcess launch(SshTarget target, List<String> options, String command, Consumer<String> notices)
            throws IOException {
        List<String> line = commandLine(target, options);
        line.add(command);
        try {
            return new SshProcess(new ProcessBuilder(line).start(), notices);
        } catch (IOException e) {
            throw new SshMissingException(e);
        }
    }

    private List<String> commandLine(SshTarget target, List<String> options) {
        List<String> line = new ArrayList<>(List.of("ssh", "-T"));
        if (configFile != null) {
            line.addAll(List.of("-F", configFile.toAbsolutePath().toString()));
        }
        List<String> settings = new ArrayList<>(List.of(
                "ConnectTimeout=15",
                "ServerAliveInterval=10",
                "ServerAliveCountMax=6",
                "ClearAllForwardings=yes",
                "RemoteCommand=none"));
        if (sockets != null) {
            int number = socketNumbers.computeIfAbsent(target, _ -> nextSocket.getAndIncrement());
            settings.addAll(List.of(
                    "ControlMaster=auto", "ControlPath=" + sockets.resolve("s" + number), "ControlPersist=300"));
        }
        settings.forEach(setting -> line.addAll(List.of("-o", setting)));
        line.addAll(options);
        if (!target.user().isEmpty()) {
            line.addAll(List.of("-l", target.user()));
        }
        if (target.port() != 0) {
            line.addAll(List.of("-p", Integer.toString(target.port())));
        }
        line.addAll(List.of("--", target.host()));
        return line;
    }

    /** Closes the shared connections. */
    @Override
    public void close() throws IOException {
        if (sockets == null) {
            return;
        }
        List<Process> closing = new ArrayList<>();
        for (Map.Entry<SshTarget, Integer> socket : socketNumbers.entrySet()) {
            if (Files.exists(sockets.resolve("s" + socket.getValue()))) {
                closing.add(new ProcessBuilder(commandLine(socket.getKey(), List.of("-O", "exit")))
                        .redirectError(ProcessBuilder.Redirect.DISCARD)
                        .start());
            }
        }
        try {
            for (Process process : closing) {
                if (!process.waitFor(5, TimeUnit.SECONDS)) {
                    process.destroy();
                }
            }
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        }
        try (Stream<Path> left = Files.list(sockets)) {
            for (Path socket : left.toList()) {
                Files.deleteIfExists(socket);
            }
        }
        Files.delete(sockets);
    }
}
