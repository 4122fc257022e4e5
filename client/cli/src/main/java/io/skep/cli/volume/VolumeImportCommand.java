package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.netty.handler.codec.http.QueryStringDecoder;
import io.skep.apitypes.RouteCall;
import io.skep.apitypes.json.QueryParameters;
import io.skep.apitypes.volume.ImportedVolume;
import io.skep.apitypes.volume.VolumeImportQuery;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.transfer.DirectoryUpload;
import io.skep.cli.transfer.TransferConnection;
import io.skep.common.volume.OldDataAdvice;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code skep volume import}: replaces the data of a volume with a copy of a directory. */
@Command(
        name = "import",
        description = {
            "Copy a directory into a volume, with numeric owners, modes, times and links.",
            "The volume is created and pinned if necessary, and must not be in use. Its old data is kept in another"
                    + " volume. The copy is verified; repeat an interrupted command to resume it."
        },
        footer = "skep volume import shop_data ./data --to oak",
        mixinStandardHelpOptions = true)
final class VolumeImportCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private VolumeTransferOptions options = new VolumeTransferOptions();

    @Option(names = "--node", paramLabel = "NODE", description = "Read DIR on this node, and pin the volume to it")
    private String node = "";

    @Option(
            names = "--to",
            paramLabel = "NODE",
            description = "Node to pin the volume to (default: its owner, or else the manager that you connect to)")
    private String target = "";

    VolumeImportCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {

        String directory = options.directory();
        if (!node.isEmpty() && !target.isEmpty()) {
            throw new ParameterException(
                    spec.commandLine(),
                    "specify either --node or --to; to change the node afterwards, move the volume");
        }
        if (directory.isEmpty() || (node.isEmpty() && !Files.isDirectory(Path.of(directory)))) {
            throw new IOException(
                    "\"" + directory + "\" is not a directory on this computer; for one on a node, add --node NODE");
        }
        if (node.isEmpty() && target.isEmpty()) {
            // A new volume is pinned to the manager that receives it.
            options.daemon().disableFailover();
        }
        String name = new VolumeNames(terminal, options.daemon().api()).newVolume(options.name());
        RouteCall<?, ?, ?> call = VolumeRoutes.IMPORT
                .at(name)
                .withQuery(node.isEmpty() ? new VolumeImportQuery(target, "") : new VolumeImportQuery(node, directory));
        ImportedVolume.Receipt receipt;
        try (TransferConnection transfer = VolumeCommand.transfer(terminal, options.daemon(), call)) {
            terminal.out().println("Importing " + directory + " into volume " + name + ".");
            if (node.isEmpty()) {
                new DirectoryUpload(
                                Path.of(directory).toRealPath(),
                                transfer,
                                line -> terminal.out().println("  " + line))
                        .run();
            }
            receipt = QueryParameters.parse(
                    ImportedVolume.Receipt.class, new QueryStringDecoder(transfer.awaitEnd(), false).parameters());
        } catch (AccessDeniedException e) {
            throw new IOException("failed to read " + e.getFile()
                    + ": permission denied; run the command as root, or with --node if the directory is on a node");
        } catch (NoSuchFileException e) {
            throw new IOException(e.getFile()
                    + " vanished during the import; stop the application that writes to it, and repeat the command");
        }
        ImportedVolume result =
                options.daemon().api().call(VolumeRoutes.COMMIT_IMPORT.at(name).withQuery(receipt));
        terminal.out()
                .println("Imported and verified. Volume " + name + " is pinned to node " + printable(result.node())
                        + ".");
        String replaced = printable(result.replaced());
        if (!replaced.isEmpty()) {
            terminal.out().println(OldDataAdvice.keptIn(replaced));
        }
        VolumeCommand.printStaleCopies(terminal, name, result.staleCopies());
        return CommandLine.ExitCode.OK;
    }
}
