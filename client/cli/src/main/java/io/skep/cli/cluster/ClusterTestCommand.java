package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.provision.apply.ClusterHosts;
import io.skep.provision.apply.ClusterProof;
import io.skep.provision.apply.ProofReport;
import io.skep.provision.inventory.Inventory;
import io.skep.provision.inventory.InventoryReader;
import io.skep.provision.plan.Observation;
import io.skep.provision.ssh.SshClient;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code skep cluster test}. */
@Command(
        name = "test",
        description = {
            "Test every node and link with temporary tasks. Exits with 1 if a check fails.",
            "Checks names, overlay traffic, published ports, the proxy and a volume, and measures disks and links."
                    + " The report has no secrets."
        },
        footer = {"skep cluster test", "skep cluster test --failover"},
        mixinStandardHelpOptions = true)
final class ClusterTestCommand implements Callable<Integer> {
    private static final int INTERRUPTED = 130;

    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private ClusterOptions options = new ClusterOptions();

    @Option(
            names = "--failover",
            description =
                    "Also move the leader, the floating address and a replicated test volume. Restarts skepd on up"
                            + " to two managers, which breaks their builds and open connections to the floating address."
                            + " Skips the restarts during a backup, restore, volume move or deployment")
    private boolean failover;

    @Option(
            names = "--windows-image",
            paramLabel = "IMAGE",
            description = "Also test Windows hosts, with this image; it needs Windows PowerShell, as in Server Core")
    private String windowsImage = "";

    @Option(
            names = "--timeout",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "How long a task may take to start, or a move to finish (default: 2m)")
    private Duration timeout = Duration.ofMinutes(2);

    ClusterTestCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        var _ = options.findFile(terminal);
        Inventory inventory = InventoryReader.read(options.file());
        ClusterProgress progress = new ClusterProgress(terminal.withOutputOnError());
        CompletableFuture<Boolean> closed = new CompletableFuture<>();
        try (var _ = ClusterOptions.directory(terminal, inventory.name()).lock();
                SshClient ssh = options.ssh();
                ClusterHosts hosts = new ClusterHosts(inventory.hosts(), options.connector(ssh, terminal, progress))) {
            Observation observed = hosts.observe();
            ClusterProof proof = new ClusterProof(hosts, progress, timeout);
            // After a signal, the JVM runs for as long as this hook does.
            Runtime.getRuntime().addShutdownHook(new Thread(() -> {
                proof.cancel();
                closed.join();
            }));
            ProofReport report = proof.test(observed, windowsImage, failover);
            progress.finish();
            print(new ClusterTestOutput(String.join(" ", spec.root().version()), observed, report));
            return report.hasFailures() ? CommandLine.ExitCode.SOFTWARE : CommandLine.ExitCode.OK;
        } catch (InterruptedIOException e) {
            progress.error(String.valueOf(e.getMessage()));
            return INTERRUPTED;
        } finally {
            closed.complete(true);
        }
    }

    private void print(ClusterTestOutput output) {
        CommandContext escaping = terminal.escaping();
        if (format.isJson()) {
            escaping.printJson(output.json());
        } else {
            terminal.err().println();
            output.lines().forEach(escaping.out()::println);
        }
    }
}
