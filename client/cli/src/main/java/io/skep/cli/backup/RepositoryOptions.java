package io.skep.cli.backup;

import io.skep.apitypes.backup.RepositoryAccess;
import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.command.SecretInput;
import java.io.IOException;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that name a restic repository and its credentials. The files are on the computer that runs skep. */
final class RepositoryOptions {
    private static final String PASSWORD_VARIABLE = "RESTIC_PASSWORD";
    private static final Pattern ASSIGNMENT = Pattern.compile("(?:export +)?(\\w+) *= *([\"']?)(.*)\\2");

    @Option(
            names = "--repository",
            paramLabel = "LOCATION",
            description =
                    "restic repository: a directory on the nodes, sftp:USER@HOST:PATH, s3:https://HOST/BUCKET or rest:https://HOST/PATH")
    private @Nullable String location;

    @Option(
            names = "--password-file",
            paramLabel = "FILE",
            description =
                    "Read the repository's password from this file (default: $" + PASSWORD_VARIABLE + ", or prompt)")
    private @Nullable Path passwordFile;

    @Option(
            names = "--s3-credentials-file",
            paramLabel = "FILE",
            description = "File that sets AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and optionally AWS_DEFAULT_REGION"
                    + " (default: the environment)")
    private @Nullable Path s3File;

    @Option(
            names = "--ssh-key",
            paramLabel = "FILE",
            description = "Private key for SFTP, without a passphrase (default: root's on each node)")
    private @Nullable Path sshKeyFile;

    @Option(
            names = "--ssh-known-hosts",
            paramLabel = "FILE",
            description = "The SFTP server's host keys, as ssh-keyscan prints them (default: root's on each node)")
    private @Nullable Path knownHostsFile;

    @Option(
            names = "--rest-credentials-file",
            paramLabel = "FILE",
            description = "File that sets RESTIC_REST_USERNAME and RESTIC_REST_PASSWORD (default: the environment)")
    private @Nullable Path restFile;

    @Option(
            names = "--repository-ca-cert",
            paramLabel = "FILE",
            description = "CA certificate of the S3 or REST server, if the nodes do not trust it")
    private @Nullable Path caFile;

    boolean isGiven() {
        return location != null;
    }

    @Nullable
    Path passwordFile() {
        return passwordFile;
    }

    /** Like {@link #read}, but asks for a missing location. */
    RepositoryAccess ask(CommandContext terminal) throws IOException {
        if (location == null) {
            location = Confirmation.answer(
                    terminal, "Backup repository (a directory, sftp:USER@HOST:PATH or s3:https://HOST/BUCKET): ");
        }
        if (location.isEmpty()) {
            throw new IOException("name the backup repository with --repository; the recovery sheet has it");
        }
        return Objects.requireNonNull(read(terminal, false));
    }

    /**
     * Returns the repository, or null without {@code --repository}.
     *
     * @param confirm whether a password that is typed must be repeated
     */
    @Nullable
    RepositoryAccess read(CommandContext terminal, boolean confirm) throws IOException {
        if (location == null) {
            if (Stream.of(passwordFile, s3File, sshKeyFile, knownHostsFile, restFile, caFile)
                    .anyMatch(file -> file != null)) {
                throw new IOException("repository credentials need --repository");
            }
            return null;
        }
        Map<String, String> s3 =
                s3File != null ? variables(s3File) : location.startsWith("s3:") ? terminal.environment() : Map.of();
        Map<String, String> rest = restFile != null
                ? variables(restFile)
                : location.startsWith("rest:") ? terminal.environment() : Map.of();
        String sshKey = sshKeyFile == null ? "" : SecretInput.read(sshKeyFile);
        if (sshKeyFile != null && !sshKey.contains("PRIVATE KEY-----")) {
            throw new IOException(sshKeyFile + " is not an SSH private key");
        }
        String knownHosts = knownHostsFile == null ? "" : SecretInput.read(knownHostsFile);
        return new RepositoryAccess(
                location,
                password(terminal, confirm).strip(),
                s3.getOrDefault("AWS_ACCESS_KEY_ID", ""),
                s3.getOrDefault("AWS_SECRET_ACCESS_KEY", ""),
                s3.getOrDefault("AWS_DEFAULT_REGION", ""),
                sshKey,
                knownHosts,
                rest.getOrDefault("RESTIC_REST_USERNAME", ""),
                rest.getOrDefault("RESTIC_REST_PASSWORD", ""),
                caFile == null ? "" : SecretInput.read(caFile));
    }

    /** Reads a shell's or Docker's environment file, or an AWS credentials file with one profile. */
    private static Map<String, String> variables(Path file) throws IOException {
        Map<String, String> variables = new HashMap<>();
        for (String line : SecretInput.read(file).lines().toList()) {
            Matcher assignment = ASSIGNMENT.matcher(line.strip());
            if (assignment.matches()) {
                String name = assignment
                        .group(1)
                        .toUpperCase(Locale.ROOT)
                        .replaceFirst("^(AWS_)?REGION$", "AWS_DEFAULT_REGION");
                if (variables.put(name, assignment.group(3)) != null) {
                    throw new IOException(file + " sets " + name + " twice; keep only one profile in it");
                }
            }
        }
        return variables;
    }

    private String password(CommandContext terminal, boolean confirm) throws IOException {
        String given = SecretInput.firstLine(passwordFile, PASSWORD_VARIABLE, terminal);
        if (given != null) {
            return given;
        }
        try {
            String question = "Repository password";
            return confirm
                    ? SecretInput.newPassword(terminal, question)
                    : new String(terminal.secrets().prompt(question));
        } catch (CredentialException e) {
            throw new IOException(
                    "the repository needs a password; use --password-file FILE, set " + PASSWORD_VARIABLE
                            + ", or run this in a terminal",
                    e);
        }
    }
}
