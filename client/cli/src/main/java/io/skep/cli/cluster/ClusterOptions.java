package io.skep.cli.cluster;

import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DockerConfigDirectory;
import io.skep.provision.apply.ClusterDirectory;
import io.skep.provision.apply.DockerContexts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SudoPasswords;
import java.io.IOException;
import java.nio.file.Path;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of all {@code skep cluster} commands: the cluster file, and how to reach the hosts. */
final class ClusterOptions {
    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The cluster file (default: cluster.yaml)")
    private Path file = Path.of("cluster.yaml");

    @Option(names = "--ssh-config", paramLabel = "FILE", description = "Use this file instead of ~/.ssh/config")
    private @Nullable Path sshConfig;

    @Option(
            names = "--ask-sudo-password",
            description = "Prompt once for a sudo password for all hosts (default: $" + SudoPasswords.VARIABLE
                    + ", or a prompt for each host that needs one)")
    private boolean askSudoPassword;

    Path file() {
        return file;
    }

    Inventory inventory(CommandContext terminal) throws IOException {
        return InventoryReader.read(file, name -> directory(terminal, name).namedFiles());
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

    static ClusterDirectory directory(CommandContext terminal, String cluster) {
        return KnownClusters.of(terminal).directory(cluster);
    }

    static DockerContexts contexts(CommandContext terminal, String cluster) {
        return new DockerContexts(
                DockerConfigDirectory.of(terminal.environment()).path(), cluster);
    }
}
