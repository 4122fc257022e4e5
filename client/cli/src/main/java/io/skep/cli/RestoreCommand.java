package io.skep.cli;

import io.netty.handler.codec.http.QueryStringEncoder;
import io.skep.backup.state.StateBackup;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep restore}: makes a node the first manager of a cluster that is restored from a backup. */
@Command(
        name = "restore",
        description = "Restore a cluster from a backup, with this node as its only manager.",
        mixinStandardHelpOptions = true)
final class RestoreCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private DaemonClient engine = new DaemonClient();

    @Mixin
    private BackupKeyOptions keys = new BackupKeyOptions();

    @Parameters(paramLabel = "FILE", description = "Backup file")
    private Path file = Path.of("");

    @Option(names = "--dry-run", description = "List what would change, and change nothing")
    private boolean dryRun;

    @Option(names = "--advertise-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String advertiseAddress = "";

    @Option(names = "--listen-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String listenAddress = "";

    @Option(names = "--data-path-addr", paramLabel = "ADDRESS", description = "As for docker swarm init")
    private String dataPathAddress = "";

    @Option(
            names = "--wait-for-workers",
            paramLabel = "DURATION",
            defaultValue = "10m",
            converter = DurationConverter.class,
            description = "How long surviving workers have to reconnect before their tasks are rescheduled;"
                    + " 0 if none survived (default: ${DEFAULT-VALUE})")
    private Duration workerTimeout = Duration.ZERO;

    RestoreCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        byte[] content = keys.decrypt(file, terminal);
        StateBackup backup = BackupKeyOptions.naming(file, () -> StateBackup.decode(new ByteArrayInputStream(content)));
        QueryStringEncoder request = new QueryStringEncoder("/skep/restore");
        request.addParam("dryRun", Boolean.toString(dryRun));
        request.addParam("advertiseAddr", advertiseAddress);
        request.addParam("listenAddr", listenAddress);
        request.addParam("dataPathAddr", dataPathAddress);
        request.addParam("waitSeconds", Long.toString(workerTimeout.toSeconds()));
        Map<?, ?> result = engine.upload(request.toString(), content);
        terminal.out().println("Backup of " + backup.origin());
        JsonFields.texts(result, "Changes").forEach(line -> terminal.out().println("  " + line));
        JsonFields.texts(result, "Warnings").forEach(line -> terminal.err().println("skep: warning: " + line));
        terminal.out()
                .println(
                        dryRun
                                ? "Dry run: nothing was changed."
                                : "Restored. This node (" + JsonFields.text(result, "NodeID")
                                        + ") is now the only manager.");
        return CommandLine.ExitCode.OK;
    }
}
