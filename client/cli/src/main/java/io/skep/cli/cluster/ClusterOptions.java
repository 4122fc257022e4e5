package io.skep.cli.cluster;

import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DockerConfigDirectory;
import io.skep.provision.apply.ClusterDirectory;
import io.skep.provision.apply.DockerContexts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.CanonicalAddress;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.SudoPasswords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of all {@code skep cluster} commands: the cluster file, and how to reach the hosts. */
final class ClusterOptions {
    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The cluster file (default: cluster.yaml)")
    private @Nullable Path file;

    @Option(names = "--ssh-config", paramLabel = "FILE", description = "Use this file instead of ~/.ssh/config")
    private @Nullable Path sshConfig;

    @Option(
            names = "--ask-sudo-password",
            description = "Prompt once for a sudo password for all hosts (default: $" + SudoPasswords.VARIABLE
                    + ", or a prompt for each host that needs one)")
    private boolean askSudoPassword;

    Path file() {
        return file == null ? Path.of("cluster.yaml") : file;
    }

    /**
     * Returns whether there is a cluster file. If none is named or in this directory, that of the only known cluster
     * becomes {@link #file}.
     */
    boolean findFile(CommandContext terminal) throws IOException {
        if (file == null && !Files.exists(file())) {
            List<Path> known = KnownClusters.of(terminal).files();
            if (known.size() == 1) {
                file = known.getFirst();
                terminal.err().println("Using " + file);
                terminal.err().flush();
            }
        }
        return Files.exists(file());
    }

    /** Lets later commands find the file from any directory. */
    void remember(CommandContext terminal, String cluster) throws IOException {
        directory(terminal, cluster).rememberFile(file());
    }

    Inventory inventory(CommandContext terminal) throws IOException {
        var _ = findFile(terminal);
        return InventoryReader.read(file(), name -> directory(terminal, name).namedFiles());
    }

    SshClient ssh() throws IOException {
        return new SshClient(sshConfig, CommandContext.hasTerminal());
    }

    /** Returns a connector that prints the hosts' notices on standard error. */
    HostConnector connector(SshClient ssh, CommandContext terminal) throws IOException {
        return connector(ssh, terminal, new ClusterProgress(terminal.withOutputOnError()));
    }

    HostConnector connector(SshClient ssh, CommandContext terminal, ClusterProgress progress) throws IOException {
        String shared = askSudoPassword
                ? prompt(terminal, "Password for sudo")
                        .orElseThrow(() ->
                                new IOException("there is no terminal to prompt on; set " + SudoPasswords.VARIABLE))
                : terminal.environment().getOrDefault(SudoPasswords.VARIABLE, "");
        SudoPasswords passwords = new SudoPasswords(shared, question -> prompt(terminal, question));
        return new HostConnector(ssh, passwords, progress::note, terminal.clock());
    }

    private static Optional<String> prompt(CommandContext terminal, String question) {
        try {
            return Optional.of(new String(terminal.secrets().prompt(question)));
        } catch (CredentialException _) {
            return Optional.empty();
        }
    }

    /** Parses the hosts of a command line. */
    static List<SshTarget> targets(List<String> destinations) throws IOException {
        if (destinations.size() > InventoryReader.HOSTS_MAX) {
            throw new IOException("a cluster file is limited to " + InventoryReader.HOSTS_MAX + " hosts");
        }
        try {
            List<SshTarget> targets =
                    destinations.stream().map(SshTarget::parse).toList();
            if (targets.stream()
                            .map(target -> CanonicalAddress.of(target.address()).toLowerCase(Locale.ROOT))
                            .distinct()
                            .count()
                    < targets.size()) {
                throw new IOException("a host is named twice");
            }
            return targets;
        } catch (IllegalArgumentException e) {
            throw new IOException(e.getMessage(), e);
        }
    }

    static ClusterDirectory directory(CommandContext terminal, String cluster) {
        return KnownClusters.of(terminal).directory(cluster);
    }

    static DockerContexts contexts(CommandContext terminal, String cluster) {
        return new DockerContexts(
                DockerConfigDirectory.of(terminal.environment()).path(), cluster);
    }
}
