package io.skep.cli.backup;

import io.skep.backup.file.StateBackup;
import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgeIdentity;
import io.skep.backup.file.age.AgePassphrase;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.SecretInput;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that decrypt a backup file. Keys and passphrases never leave the {@code skep} process. */
final class BackupKeyOptions {
    /** The largest backup, plus an allowance for age's header and tags. */
    private static final int FILE_BYTES_MAX = StateBackup.BYTES_MAX + (1 << 20);

    @Option(
            names = {"-i", "--identity"},
            paramLabel = "FILE",
            description = "Decrypt with the age private key in this file (repeatable)")
    private List<Path> identityFiles = new ArrayList<>();

    @Option(
            names = "--passphrase-file",
            paramLabel = "FILE",
            description = "Read the passphrase or unlock key from this file (default: $"
                    + SecretInput.PASSPHRASE_VARIABLE + ", or prompt)")
    private @Nullable Path passphraseFile;

    boolean isGiven() {
        return !identityFiles.isEmpty() || passphraseFile != null;
    }

    StateBackup read(Path file, CommandContext terminal) throws IOException {
        byte[] content = decrypt(file, terminal);
        return naming(file, () -> StateBackup.decode(new ByteArrayInputStream(content)));
    }

    private byte[] decrypt(Path file, CommandContext terminal) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException(file + " is a directory; name a backup file");
        }
        byte[] bytes;
        try (InputStream in = Files.newInputStream(file)) {
            bytes = in.readNBytes(FILE_BYTES_MAX + 1);
        }
        AgeFile encrypted = naming(file, () -> new AgeFile(bytes));
        if (bytes.length > FILE_BYTES_MAX) {
            throw new IOException(file + " is not a Skep backup: it exceeds the limit of 60 MiB");
        }
        List<? extends AgeIdentity> identities =
                encrypted.needsPassphrase() ? List.of(passphrase(file, terminal)) : privateKeys(file);
        return naming(file, () -> {
            byte[] content = encrypted.decrypt(identities);
            if (content == null) {
                throw new IOException(
                        encrypted.needsPassphrase()
                                ? "wrong passphrase"
                                : "wrong key: the backup is not encrypted to any of the given identities");
            }
            return content;
        });
    }

    private AgePassphrase passphrase(Path file, CommandContext terminal) throws IOException {
        String given = SecretInput.passphrase(passphraseFile, terminal);
        if (given == null && !identityFiles.isEmpty()) {
            throw new IOException(file + " is encrypted with a passphrase, not to a key; use --passphrase-file");
        }
        try {
            return new AgePassphrase(
                    given != null ? given : new String(terminal.secrets().prompt("Passphrase or unlock key")),
                    AgePassphrase.WORK_FACTOR_DEFAULT);
        } catch (CredentialException e) {
            throw new IOException(
                    file + " is encrypted with a passphrase or unlock key; use --passphrase-file FILE, set "
                            + SecretInput.PASSPHRASE_VARIABLE + ", or run this in a terminal",
                    e);
        }
    }

    private List<AgePrivateKey> privateKeys(Path file) throws IOException {
        List<Path> files = identityFiles;
        if (files.isEmpty()) {
            Path local = StateBackup.keyFileOf(
                    Objects.requireNonNull(file.toAbsolutePath().normalize().getParent()));
            if (!Files.exists(local)) {
                throw new IOException(
                        file + " is encrypted to an age public key; give the private key with --identity");
            }
            files = List.of(local);
        }
        List<AgePrivateKey> keys = new ArrayList<>();
        for (Path each : files) {
            String text = SecretInput.read(each);
            keys.addAll(naming(each, () -> AgePrivateKey.parseFile(text)));
        }
        return keys;
    }

    /** A step that reads a file. */
    @FunctionalInterface
    private interface Step<T> {
        T run() throws IOException;
    }

    /** Runs a step, and prefixes any error with the file name. */
    private static <T> T naming(Path file, Step<T> step) throws IOException {
        try {
            return step.run();
        } catch (IOException e) {
            throw new IOException(file + ": " + e.getMessage(), e);
        }
    }
}
