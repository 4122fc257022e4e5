package io.skep.provision.ssh;

import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.Map;

/**
 * Runs POSIX shell scripts as root on a host, with sudo if the user is not root. The command line is constant. Scripts
 * and their variables travel on standard input, so that neither the login shell nor {@code ps} sees them. Scripts run
 * with {@code set -eu}, and {@code $1} is {@code $SSH_CONNECTION}.
 */
public final class RootShell {
    /** Contains no double quotes, which a Windows client would not preserve. */
    private static final String COMMAND = "sh -c 'set -f; read -r s; eval $s'";

    /** Markers that separate the login shell's output from the script's. */
    private static final String LOGGED_IN = "@skep-shell\n";

    private static final String STARTED = "@skep-script\n";
    private static final int PREAMBLE_BYTES_MAX = 1 << 16;

    private static final String ELEVATE = "echo " + LOGGED_IN.strip() + "; IFS= read -r p; r=;"
            + " if [ \"$(id -u)\" != 0 ]; then r='sudo -n';"
            + " [ -z \"$p\" ] || printf '%s\\n' \"$p\" | sudo -S -v -p '' || exit; fi;"
            + " $r sh -c 'read -r s; eval \"$(echo \"$s\" | base64 -d)\"' sh \"$SSH_CONNECTION\"; exit";

    /** Signals that a host has no POSIX shell, as on Windows. */
    public static final class NoShellException extends IOException {
        private static final long serialVersionUID = 1;

        private NoShellException(String message) {
            super(message);
        }
    }

    private final SshClient ssh;
    private final SshTarget target;
    private final String sudoPassword;

    /** Creates a shell. With an empty password, sudo must not ask for one. */
    public RootShell(SshClient ssh, SshTarget target, String sudoPassword) {
        this.ssh = ssh;
        this.target = target;
        this.sudoPassword = sudoPassword.lines().findFirst().orElse("");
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
        byte[] preamble = preamble(script, variables);
        SshProcess.Result result = ssh.start(target, COMMAND)
                .finish(
                        out -> {
                            out.write(preamble);
                            input.writeTo(out);
                        },
                        timeout);
        int start = result.output().indexOf(STARTED);
        if (result.exitCode() == SshProcess.CONNECTION_FAILED) {
            throw new IOException("the ssh connection failed: " + result.errors());
        }
        if (start < 0 && !result.output().contains(LOGGED_IN)) {
            throw new NoShellException("failed to start sh: " + result.errors());
        }
        if (start < 0) {
            throw new IOException("failed to become root (" + result.errors()
                    + "); log in as root, or as a user with sudo and use --ask-sudo-password if it needs one");
        }
        if (result.exitCode() != 0) {
            throw new IOException(
                    result.errors().isEmpty()
                            ? "a command failed with exit code " + result.exitCode()
                            : result.errors());
        }
        return result.output().substring(start + STARTED.length());
    }

    /** Starts a script, whose input and output then belong to the caller. */
    public SshProcess open(String script, Map<String, String> variables) throws IOException {
        SshProcess process = ssh.start(target, COMMAND);
        try {
            return process.within(Duration.ofMinutes(1), () -> {
                process.output().write(preamble(script, variables));
                process.output().flush();
                if (!skipPreamble(process.input())) {
                    throw new IOException("the ssh connection failed: " + process.errorOutput());
                }
                return process;
            });
        } catch (IOException e) {
            process.close();
            throw e;
        }
    }

    private static boolean skipPreamble(InputStream in) throws IOException {
        StringBuilder seen = new StringBuilder();
        while (seen.indexOf(STARTED, seen.length() - STARTED.length()) < 0) {
            int next = in.read();
            if (next < 0 || seen.length() > PREAMBLE_BYTES_MAX) {
                return false;
            }
            seen.append((char) next);
        }
        return true;
    }

    private byte[] preamble(String script, Map<String, String> variables) {
        StringBuilder text = new StringBuilder("set -eu\nexport LC_ALL=C PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin\n");
        variables.forEach((name, value) -> text.append(name)
                .append("='")
                .append(value.replace("'", "'\\''"))
                .append("'\n"));
        text.append("echo ").append(STARTED).append(script);
        String encoded = Base64.getEncoder().encodeToString(text.toString().getBytes(StandardCharsets.UTF_8));
        return (ELEVATE + "\n" + sudoPassword + "\n" + encoded + "\n").getBytes(StandardCharsets.UTF_8);
    }
}
