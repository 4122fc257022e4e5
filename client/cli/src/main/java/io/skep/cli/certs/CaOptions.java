package io.skep.cli.certs;

import io.skep.certs.CredentialException;
import io.skep.certs.api.CertificateDirectory;
import io.skep.cli.cluster.KnownClusters;
import io.skep.cli.command.CommandContext;
import io.skep.common.text.TextDecoder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Options for the certificate directory and the passphrase of its CA key. */
public final class CaOptions {
    private static final String PASSPHRASE_VARIABLE = "SKEP_CA_PASSPHRASE";

    @Option(
            names = "--dir",
            paramLabel = "DIR",
            description = "Directory of the CA and its certificates (default: ./skep-certs; if that has no CA, all"
                    + " commands but init use the one that skep cluster apply created)")
    private @Nullable Path directory;

    @Option(
            names = "--passphrase-file",
            paramLabel = "FILE",
            description = "File with the passphrase of the CA key on its first line (default: read "
                    + PASSPHRASE_VARIABLE + ", or prompt)")
    private @Nullable Path passphraseFile;

    Path newDirectory() {
        return Objects.requireNonNullElse(directory, CaLocation.LOCAL);
    }

    /** Opens the CA of a cluster of {@code skep cluster apply}, or the default one for an empty name. */
    public CertificateDirectory openFor(CommandContext terminal, String cluster)
            throws CredentialException, IOException {
        KnownClusters known = KnownClusters.of(terminal);
        CaLocation location = directory == null && known.withCa().contains(cluster)
                ? new CaLocation(known.directory(cluster).certificates(), cluster)
                : locate(terminal);
        if (Files.notExists(location.directory().resolve("ca-key.pem"))) {
            throw new CredentialException(
                    "the cluster's CA key is not on this computer; run \"skep cluster connect HOST\" first, or specify its directory with --dir");
        }
        return open(terminal, location);
    }

    CaLocation locate(CommandContext terminal) throws IOException {
        return directory == null ? CaLocation.find(terminal, CaLocation.LOCAL) : new CaLocation(directory, "");
    }

    CertificateDirectory open(CommandContext terminal) throws CredentialException, IOException {
        return open(terminal, locate(terminal));
    }

    CertificateDirectory open(CommandContext terminal, CaLocation location) throws CredentialException {
        return CertificateDirectory.open(location.directory(), keyFile -> {
            char[] given = configuredPassphrase(terminal);
            return given != null ? given : terminal.secrets().prompt("Passphrase for " + keyFile);
        });
    }

    /** The passphrase from the file or the environment; null when there is none. */
    char @Nullable [] configuredPassphrase(CommandContext terminal) throws CredentialException {
        String text = terminal.environment().get(PASSPHRASE_VARIABLE);
        String origin = "environment variable " + PASSPHRASE_VARIABLE;
        if (passphraseFile != null) {
            origin = passphraseFile.toString();
            text = readFirstLine(passphraseFile);
        }
        if (text == null) {
            return null;
        }
        return requireNonEmpty(text.toCharArray(), origin);
    }

    private static String readFirstLine(Path file) throws CredentialException {
        try {
            return TextDecoder.decode("it", Files.readAllBytes(file))
                    .lines()
                    .findFirst()
                    .orElse("");
        } catch (NoSuchFileException e) {
            throw new CredentialException("passphrase file " + file + " does not exist", e);
        } catch (IOException e) {
            throw new CredentialException("failed to read passphrase file " + file + ": " + e.getMessage(), e);
        }
    }

    static char[] requireNonEmpty(char[] passphrase, String origin) throws CredentialException {
        if (passphrase.length == 0) {
            throw new CredentialException("invalid passphrase from " + origin + ": it must not be empty");
        }
        return passphrase;
    }
}
