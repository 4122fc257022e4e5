package io.skep.provision.ssh;

import java.io.IOException;
import java.util.Optional;
import java.util.function.Function;

/** The sources of passwords for the hosts whose sudo asks for one. */
public final class SudoPasswords {
    public static final String VARIABLE = "SKEP_SUDO_PASSWORD";

    private final String shared;
    private final Function<String, Optional<String>> prompt;

    /**
     * Creates the sources.
     *
     * @param shared the password to try first on each host; empty for none
     * @param prompt asks the user a question; returns nothing without a terminal
     */
    public SudoPasswords(String shared, Function<String, Optional<String>> prompt) {
        this.shared = shared;
        this.prompt = prompt;
    }

    String shared() {
        return shared;
    }

    String ask(SshTarget target, boolean rejected) throws IOException {
        String login = (target.user().isEmpty() ? "" : target.user() + "@") + target.address();
        return prompt.apply((rejected ? "Wrong password. " : "") + "Password for sudo on " + login)
                .orElseThrow(() -> new IOException("failed to become root: sudo "
                        + (rejected ? "rejected the password" : "needs a password")
                        + "; run this on a terminal to enter one for each host, or give one for all hosts with "
                        + VARIABLE + " or --ask-sudo-password"));
    }
}
