package io.skep.cli.backup;

import io.skep.backup.file.BackupContents;
import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePublicKey;
import io.skep.backup.file.age.AgeRecipient;
import io.skep.certs.CredentialException;
import io.skep.certs.PrivateFiles;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import io.skep.cli.engine.DaemonClient;
import io.skep.provision.recover.StateDownload;
import io.skep.store.view.StackFileTree;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code skep backup create}. The manager encrypts the state to a key that exists only for this request, so that this
 * command can check the backup before it encrypts it for the user.
 */
@Command(
        name = "create",
        description = "Write the cluster state to an encrypted file. Works on any manager, also without a quorum.",
        footer = "skep backup create cluster.age",
        mixinStandardHelpOptions = true)
final class BackupCreateCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "FILE", description = "File to write, in the age format")
    private Path file = Path.of("");

    @Option(
            names = {"-r", "--recipient"},
            paramLabel = "KEY",
            description = "Encrypt to this age public key instead of a passphrase (repeatable)")
    private List<String> publicKeys = new ArrayList<>();

    @Option(
            names = "--passphrase-file",
            paramLabel = "FILE",
            description =
                    "Read the passphrase from this file (default: $" + SecretInput.PASSPHRASE_VARIABLE + ", or prompt)")
    private @Nullable Path passphraseFile;

    @Option(
            names = {"-f", "--force"},
            description = "Replace FILE if it exists")
    private boolean force;

    BackupCreateCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        requireTarget();
        List<AgeRecipient> recipients = recipients();
        byte[] content = StateDownload.currentBytes(daemon.api());
        StateBackup backup = StateBackup.decode(new ByteArrayInputStream(content));
        PrivateFiles.write(file, AgeFile.encrypt(content, recipients), PrivateFiles.Readers.OWNER);
        terminal.out().println("Wrote " + file + ": " + backup.origin());
        terminal.out().println(BackupContents.counts(backup.state()));
        Set<StackFileTree> trees = StackFileTree.required(backup.state());
        if (!trees.isEmpty()) {
            terminal.out()
                    .println("The shipped files of " + StackFileTree.stacks(trees) + " are not in this file;"
                            + " \"skep backup run\" saves them, and \"skep stack deploy\" uploads them again.");
        }
        if (backup.header().getWithoutQuorum()) {
            terminal.err().println("WARNING: this manager has no quorum; another one may have a newer state");
        }
        return CommandLine.ExitCode.OK;
    }

    private void requireTarget() throws IOException {
        Path directory = file.toAbsolutePath().getParent();
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            if (!Files.isRegularFile(file, LinkOption.NOFOLLOW_LINKS)) {
                throw new IOException(file + " is not a regular file");
            }
            if (!force) {
                throw new IOException(file + " already exists; choose another name, or replace it with --force");
            }
        } else if (directory != null && !Files.isDirectory(directory)) {
            throw new IOException("directory " + directory + " does not exist");
        }
    }

    private List<AgeRecipient> recipients() throws IOException {
        if (publicKeys.isEmpty()) {
            return List.of(new AgePassphrase(passphrase(), AgePassphrase.WORK_FACTOR_DEFAULT));
        }
        if (passphraseFile != null) {
            throw new IOException("use either --recipient or --passphrase-file; an age file cannot have both");
        }
        List<AgeRecipient> recipients = new ArrayList<>();
        for (String key : publicKeys) {
            recipients.add(AgePublicKey.parse(key));
        }
        return recipients;
    }

    private String passphrase() throws IOException {
        String given = SecretInput.passphrase(passphraseFile, terminal);
        if (given != null) {
            return given;
        }
        try {
            String first = new String(terminal.secrets().prompt("Passphrase for the backup"));
            if (first.isBlank()) {
                throw new IOException("the passphrase is empty");
            }
            if (!first.equals(new String(terminal.secrets().prompt("Repeat the passphrase")))) {
                throw new IOException("the passphrases differ");
            }
            return first;
        } catch (CredentialException e) {
            throw new IOException(
                    "a backup must be encrypted; use --recipient KEY or --passphrase-file FILE, set "
                            + SecretInput.PASSPHRASE_VARIABLE + ", or run this in a terminal",
                    e);
        }
    }
}
