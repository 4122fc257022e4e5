package io.skep.cli.cluster;

import io.skep.certs.CredentialException;
import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.ClusterDirectory;
import io.skep.provision.apply.DockerContexts;
import io.skep.provision.host.HostConnector;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of all {@code skep cluster} commands: the cluster file, and how to reach the hosts. */
final class ClusterOptions {
    private static final String SUDO_VARIABLE = "SKEP_SUDO_PASSWORD";

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "The cluster file (default: cluster.yaml)")
    private Path file = Path.of("cluster.yaml");

    @Option(names = "--ssh-config", paramLabel = "FILE", description = "Use this file instead of ~/.ssh/config")
    private @Nullable Path sshConfig;

    @Option(
            names = "--ask-sudo-password",
            description = "Prompt for the password of sudo on the hosts (default: $" + SUDO_VARIABLE + ", or none)")
    private boolean askSudoPassword;

    Path file() {
        return file;
    }

    SshClient ssh() throws IOException {
        return new SshClient(sshConfig, CommandContext.hasTerminal());
    }

    HostConnector connector(SshClient ssh, CommandContext terminal) throws IOException {
        try {
            String password = askSudoPassword
                    ? new String(terminal.secrets().prompt("Password for sudo"))
                    : terminal.environment().getOrDefault(SUDO_VARIABLE, "");
            return new HostConnector(ssh, password, terminal.clock());
        } catch (CredentialException e) {
            throw new IOException("there is no terminal to prompt on; set " + SUDO_VARIABLE, e);
        }
    }

    static ClusterDirectory directory(CommandContext terminal, String cluster) {
        return new ClusterDirectory(
                home(terminal).resolve(".skep").resolve("clusters").resolve(cluster));
    }

    static DockerContexts contexts(CommandContext terminal, String cluster) {
        String configured = terminal.environment().getOrDefault("DOCKER_CONFIG", "");
        return new DockerContexts(
                configured.isEmpty() ? home(terminal).resolve(".docker") : Path.of(configured), cluster);
    }

    private static Path home(CommandContext terminal) {
        String home = terminal.environment()
                .getOrDefault("USERPROFILE", terminal.environment().getOrDefault("HOME", ""));
        return Path.of(home.isEmpty() ? System.getProperty("user.home") : home);
    }
}
