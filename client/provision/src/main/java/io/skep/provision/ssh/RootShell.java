package io.skep.provision.ssh;

import java.io.IOException;
import java.io.InputStream;
import java.time.Duration;
import java.util.Map;
import java.util.function.Consumer;

/**
 * Runs POSIX shell scripts as root on a host, with sudo if the user is not root. The command line is constant. Scripts
 * and their variables travel on standard input, so that neither the login shell nor {@code ps} sees them. Scripts run
 * with {@code set -eu}, and {@code $1} is {@code $SSH_CONNECTION}.
 */
public final class RootShell {
    private static final int PREAMBLE_BYTES_MAX = 1 << 16;

    /** Signals that a host has no POSIX shell, as on Windows. */
    public static final class NoShellException extends IOException {
        private static final long serialVersionUID = 1;

        NoShellException(String message) {
            super(message);
        }
    }

    /** Signals that the connection failed, so a script may or may not have run. */
    public static final class ConnectionLostException extends IOException {
        private static final long serialVersionUID = 1;

        ConnectionLostException(String cause) {
            super("the ssh connection failed: " + cause);
        }
    }

    private final SshClient ssh;
    private final SshTarget target;
    private final Sudo sudo;
    private final Consumer<String> notices;

    private RootShell(SshClient ssh, SshTarget target, Sudo sudo, Consumer<String> notices) {
        this.ssh = ssh;
        this.target = target;
        this.sudo = sudo;
        this.notices = notices;
    }

    /**
     * Becomes root on a host, which may prompt for a password.
     *
     * @param notices receives the messages of running scripts for the user
     */
    public static RootShell login(SshClient ssh, SshTarget target, SudoPasswords passwords, Consumer<String> notices)
            throws IOException {
        return new RootShell(ssh, target, Sudo.negotiate(ssh, target, passwords), notices);
    }

    /**
     * Runs a script and returns its output, one character for each byte.
     *
     * @param script contains no text from a user or a host; that goes into {@code variables}
     * @throws IOException with the script's standard error, if it fails
     */
    public String run(String script, Map<String, String> variables, Duration timeout) throws IOException {
        return run(script, variables, SshProcess.NO_INPUT, timeout);
    }

    /** Runs a script that reads {@code input}. */
    public String run(String script, Map<String, String> variables, SshProcess.Input input, Duration timeout)
            throws IOException {
        SshProcess.Result result = open(script, variables).finish(input, timeout);
        if (result.exitCode() == SshProcess.CONNECTION_FAILED) {
            throw new ConnectionLostException(result.errors());
        }
        if (result.exitCode() != 0) {
            throw new IOException(
                    result.errors().isEmpty()
                            ? "a command failed with exit code " + result.exitCode()
                            : result.errors());
        }
        return result.output();
    }

    /** Starts a script, whose input and output then belong to the caller. */
    public SshProcess open(String script, Map<String, String> variables) throws IOException {
        SshProcess process = ssh.start(target, Sudo.COMMAND, notices);
        try {
            return process.within(Duration.ofMinutes(1), () -> {
                process.output().write(sudo.preamble());
                process.output().flush();
                if (!skipPreamble(process.input())) {
                    throw new ConnectionLostException(process.errorOutput());
                }
                process.output().write(Sudo.encode(withVariables(script, variables)));
                process.output().flush();
                return process;
            });
        } catch (IOException e) {
            process.close();
            throw e;
        }
    }

    private static boolean skipPreamble(InputStream in) throws IOException {
        StringBuilder seen = new StringBuilder();
        while (seen.indexOf(Sudo.STARTED, seen.length() - Sudo.STARTED.length()) < 0) {
            int next = in.read();
            if (next < 0 || seen.length() > PREAMBLE_BYTES_MAX) {
                return false;
            }
            seen.append((char) next);
        }
        return true;
    }

    private static String withVariables(String script, Map<String, String> variables) {
        StringBuilder text = new StringBuilder("set -eu\nexport LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin\n");
        variables.forEach((name, value) -> text.append(name)
                .append("='")
                .append(value.replace("'", "'\\''"))
                .append("'\n"));
        return text.append(script).toString();
    }
}
