package io.skep.provision.ssh;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/**
 * The way to become root on one host. The sudo that runs a script also reads the password, so nothing depends on cached
 * credentials. A host receives a password only after its sudo has asked for one.
 */
final class Sudo {
    /** Evaluates {@link #preamble}. Contains no double quotes, which a Windows client would not preserve. */
    static final String COMMAND = "sh -c 'set -f; read -r s; eval $s'";

    /** Printed as root, before the script is read. Earlier output is the login shell's. */
    static final String STARTED = "@skep-script\n";

    private static final String LOGGED_IN = "@skep-shell";
    private static final String SCRIPT = "@skep-run";

    /** Skips the password if sudo has not read it. */
    private static final String READ_SCRIPT = "echo " + STARTED.strip() + "; while read -r m s; do [ \"$m\" != "
            + SCRIPT + " ] || { eval \"$(echo \"$s\" | base64 -d)\"; exit; }; done";

    private static final String SHELL = "sh -c \"$SKEP_READ\" sh \"$SSH_CONNECTION\"";

    // The messages of sudo and sudo-rs.
    private static final Pattern NEEDS_PASSWORD = Pattern.compile("(password|authentication) is required");
    private static final Pattern WRONG_PASSWORD = Pattern.compile("(?i)incorrect|try again|authentication fail");
    private static final String NEEDS_TERMINAL = "must have a tty";

    private static final int PROMPTS_MAX = 3;

    private final boolean terminal;
    private final @Nullable String password;

    private Sudo(boolean terminal, @Nullable String password) {
        this.terminal = terminal;
        this.password = password == null ? null : password.lines().findFirst().orElse("");
    }

    /** Tries sudo, and adds what it asks for until it succeeds. */
    static Sudo negotiate(SshClient ssh, SshTarget target, SudoPasswords passwords) throws IOException {
        Sudo sudo = new Sudo(false, null);
        int prompts = 0;
        for (String error = sudo.test(ssh, target); error != null; error = sudo.test(ssh, target)) {
            boolean rejected = sudo.password != null;
            if (!sudo.terminal && error.contains(NEEDS_TERMINAL)) {
                sudo = new Sudo(true, sudo.password);
            } else if (!(rejected ? WRONG_PASSWORD : NEEDS_PASSWORD)
                    .matcher(error)
                    .find()) {
                throw new IOException("failed to become root (" + error
                        + "); log in as root, or as a user who may run any command with sudo"
                        + (sudo.terminal ? "; with requiretty, the host also needs script from util-linux" : ""));
            } else if (!rejected && !passwords.shared().isEmpty()) {
                sudo = new Sudo(sudo.terminal, passwords.shared());
            } else if (prompts++ < PROMPTS_MAX) {
                sudo = new Sudo(sudo.terminal, ssh.withTerminal(() -> passwords.ask(target, rejected)));
            } else {
                throw new IOException("failed to become root: sudo rejected the password " + PROMPTS_MAX + " times");
            }
        }
        return sudo;
    }

    /** Returns sudo's error, or null on success. Sends no script, which sudo would read as another password. */
    private @Nullable String test(SshClient ssh, SshTarget target) throws IOException {
        SshProcess.Result result =
                ssh.start(target, COMMAND).finish(out -> out.write(preamble()), Duration.ofMinutes(1));
        if (result.exitCode() == SshProcess.CONNECTION_FAILED) {
            throw new IOException("the ssh connection failed: " + result.errors());
        }
        if (!result.output().contains(LOGGED_IN + "\n")) {
            throw new RootShell.NoShellException("failed to start sh: " + result.errors());
        }
        return result.output().contains(STARTED) ? null : result.errors();
    }

    /** Returns the first input of {@link #COMMAND}. */
    byte[] preamble() {
        String sudo = (password == null ? "sudo -n " : "sudo -S -p \"\" ") + SHELL;
        if (terminal) {
            // Unlike with ssh -t, the streams do not pass through the terminal, which would echo and alter them.
            sudo = "SHELL=/bin/sh script -qec '" + sudo
                    + " <&3 >&4 2>&5' /dev/null 3<&0 4>&1 5>&2 </dev/null >/dev/null";
        }
        return ("echo " + LOGGED_IN + "; export LC_ALL=C SKEP_READ='" + READ_SCRIPT
                        + "'; if [ \"$(id -u)\" = 0 ]; then " + SHELL + "; else " + sudo + "; fi; exit\n"
                        + (password == null ? "" : password + "\n"))
                .getBytes(StandardCharsets.UTF_8);
    }

    /** Returns the input that runs a script, to be sent after {@link #STARTED}. */
    static byte[] encode(String script) {
        return (SCRIPT + " " + Base64.getEncoder().encodeToString(script.getBytes(StandardCharsets.UTF_8)) + "\n")
                .getBytes(StandardCharsets.US_ASCII);
    }
}
