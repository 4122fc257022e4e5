package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.provision.apply.InventoryProbe;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.inventory.InventoryWriter;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import java.io.IOException;
import java.nio.file.Files;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep cluster init}. */
@Command(
        name = "init",
        description = {
            "Probe the hosts and write the cluster file. Changes nothing on them.",
            "Hosts that run Docker keep it and become workers. The first three others become managers."
        },
        footer = "skep cluster init oak elm pi@192.168.1.13",
        mixinStandardHelpOptions = true)
final class ClusterInitCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Parameters(
            arity = "1..*",
            paramLabel = "HOST",
            description = "[USER@]HOST[:PORT], or an alias from the ssh configuration")
    private List<String> destinations = new ArrayList<>();

    @Option(
            names = "--name",
            paramLabel = "NAME",
            description = "Name of the cluster and of its docker context (default: home)")
    private String name = "home";

    @Option(names = "--force", description = "Replace the file if it exists")
    private boolean force;

    ClusterInitCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String nameError = InventoryReader.nameError(name);
        if (nameError != null) {
            throw new IOException(nameError);
        }
        if (!force && Files.exists(options.file())) {
            throw new IOException(options.file() + " already exists; edit it, or replace it with --force");
        }
        List<SshTarget> targets = ClusterOptions.targets(destinations);
        ClusterProgress progress = new ClusterProgress(terminal);
        try (SshClient ssh = options.ssh()) {
            List<InventoryHost> hosts = InventoryProbe.probe(targets, options.connector(ssh, terminal), progress);
            Files.writeString(options.file(), InventoryWriter.write(name, hosts));
        }
        progress.note("Wrote " + options.file() + ". Review it, then run: skep cluster apply");
        return CommandLine.ExitCode.OK;
    }
}
