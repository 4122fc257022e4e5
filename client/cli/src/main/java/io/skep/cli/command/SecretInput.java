package io.skep.cli.command;

import io.skep.certs.CredentialException;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Reads the keys and passwords of the backup commands. They are never arguments, which other users can see. */
public final class SecretInput {
    public static final String PASSPHRASE_VARIABLE = "SKEP_BACKUP_PASSPHRASE";

    private static final int INPUT_BYTES_MAX = 64 << 10;

    private static final int FILE_BYTES_MAX = 64 << 10;

    private SecretInput() {}

    /** Prompts for a secret on a terminal, and otherwise reads a line of standard input. */
    public static String ask(CommandContext terminal, String question) throws IOException {
        if (!CommandContext.hasTerminal()) {
            return TextDecoder.decode("the input", System.in.readNBytes(INPUT_BYTES_MAX))
                    .lines()
                    .findFirst()
                    .orElse("");
        }
        try {
            return new String(terminal.secrets().prompt(question));
        } catch (CredentialException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    /** Prompts for a new password twice. */
    public static String newPassword(CommandContext terminal, String question) throws IOException, CredentialException {
        String typed = new String(terminal.secrets().prompt(question));
        if (!typed.equals(new String(terminal.secrets().prompt("Repeat the password")))) {
            throw new IOException("the passwords differ");
        }
        return typed;
    }

    /** Reads a small text file in any common encoding, with line feeds as line ends. */
    public static String read(Path file) throws IOException {
        if (Files.isDirectory(file)) {
            throw new IOException(file + " is a directory");
        }
        try (InputStream in = Files.newInputStream(file)) {
            byte[] bytes = in.readNBytes(FILE_BYTES_MAX + 1);
            if (bytes.length > FILE_BYTES_MAX) {
                throw new IOException(file + " exceeds the limit of 64 KiB for a key or password file");
            }
            return TextDecoder.decode(file.toString(), bytes).replace("\r\n", "\n");
        }
    }

    /** Returns the first line of the file, or else the environment variable; null if there is neither. */
    public static @Nullable String firstLine(@Nullable Path file, String variable, CommandContext terminal)
            throws IOException {
        String text = file == null
                ? terminal.environment().get(variable)
                : read(file).lines().findFirst().orElse("");
        if (text != null && text.isBlank()) {
            throw new IOException((file == null ? variable : "the first line of " + file) + " is empty");
        }
        return text;
    }

    public static @Nullable String passphrase(@Nullable Path file, CommandContext terminal) throws IOException {
        return firstLine(file, PASSPHRASE_VARIABLE, terminal);
    }
}
