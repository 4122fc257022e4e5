package io.skep.cli.backup;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import io.skep.provision.recover.SurvivorState;
import java.io.IOException;

/** Takes what opens a survivor's cluster state from the options, or asks for it. */
record SurvivorCredentials(CommandContext terminal, RepositoryOptions options) implements SurvivorState.Credentials {
    @Override
    public boolean namesRepository() {
        return options.isGiven();
    }

    @Override
    public RepositoryAccess repository() throws IOException {
        return options.ask(terminal);
    }

    @Override
    public String sharingPassword() throws IOException {
        String given = SecretInput.passphrase(options.passwordFile(), terminal);
        try {
            return given != null
                    ? given
                    : new String(terminal.secrets().prompt("Password of the shared cluster state"));
        } catch (CredentialException e) {
            throw new IOException(
                    "this node's copy of the cluster state needs the password of skep app protect; use --password-file FILE, set "
                            + SecretInput.PASSPHRASE_VARIABLE + ", or run this in a terminal",
                    e);
        }
    }
}
