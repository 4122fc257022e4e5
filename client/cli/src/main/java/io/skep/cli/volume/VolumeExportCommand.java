package io.skep.cli.volume;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.volume.VolumeExportQuery;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.transfer.DirectoryDownload;
import io.skep.cli.transfer.TransferConnection;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep volume export}: copies the data of a volume to a directory. */
@Command(
        name = "export",
        description = {
            "Copy a volume to a new or empty directory, with numeric owners, modes, times and links.",
            "The copy is verified; repeat an interrupted command to resume it. For a consistent copy, stop the tasks"
                    + " that write to the volume."
        },
        footer = "skep volume export shop_data ./data",
        mixinStandardHelpOptions = true)
final class VolumeExportCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private VolumeTransferOptions options = new VolumeTransferOptions();

    @Option(names = "--node", paramLabel = "NODE", description = "Write DIR on this node, which must have the volume")
    private String node = "";

    @Option(
            names = "--replace",
            description = "With --node: keep a DIR that has files as DIR.replaced-TIME, and write a new one")
    private boolean replace;

    VolumeExportCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String name = options.name();
        String directory = options.directory();
        if (directory.isEmpty()) {
            throw new IOException("invalid directory \"\": expected a path");
        }
        if (replace && node.isEmpty()) {
            throw new IOException("--replace needs --node; on this computer, move the directory away yourself");
        }
        RouteCall<?, ?, ?> call = VolumeRoutes.EXPORT
                .at(new VolumeNames(terminal, options.daemon().api()).resolve(name))
                .withQuery(new VolumeExportQuery(node, node.isEmpty() ? "" : directory, replace));
        if (node.isEmpty()) {
            DirectoryDownload.requireUsable(Path.of(directory));
        }
        try (TransferConnection transfer = VolumeCommand.transfer(terminal, options.daemon(), call)) {
            terminal.out().println("Exporting volume " + name + " to " + directory + ".");
            if (node.isEmpty()) {
                Path root = Files.createDirectories(Path.of(directory)).toRealPath();
                new DirectoryDownload(root, transfer, text -> terminal.err().println("WARNING: " + text)).run();
            }
            var _ = transfer.awaitEnd();
        } catch (AccessDeniedException e) {
            throw new IOException("failed to write " + e.getFile() + ": permission denied; choose another directory");
        }
        terminal.out().println("Exported and verified.");
        return CommandLine.ExitCode.OK;
    }
}
