package io.skep.cli.volume;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.common.text.ByteSizes;
import io.skep.http.ApiClient;
import io.skep.http.ApiExchange;
import io.skep.http.ApiRequest;
import io.skep.http.EngineConnection;
import java.io.FileDescriptor;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.InvalidPathException;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.util.concurrent.Callable;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume download}: saves a file or directory of a volume or of its backup on this computer. */
@Command(
        name = "download",
        description = {
            "Download a file of a volume, or of one of its backups.",
            "A directory is saved as a tar archive. Existing files are never overwritten."
        },
        footer = "skep volume download shop_data uploads/cat.jpg --at latest",
        mixinStandardHelpOptions = true)
final class VolumeDownloadCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private VolumeFileOptions source = new VolumeFileOptions();

    @Parameters(index = "1", paramLabel = "PATH", description = "Path in the volume")
    private String path = "";

    @Parameters(
            index = "2",
            arity = "0..1",
            paramLabel = "DEST",
            description = "New file, existing directory, or - for standard output (default: .)")
    private String destination = ".";

    VolumeDownloadCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        source.resolve(terminal);
        ApiClient api = source.api();
        try (EngineConnection connection = api.connect()) {
            RouteCall<?, ?, ?> call =
                    VolumeFileRoutes.DOWNLOAD.at(source.name()).withQuery(source.file(path));
            ApiExchange response = api.stream(connection, ApiRequest.of(call));
            if (destination.equals("-")) {
                copy(response, new FileOutputStream(FileDescriptor.out));
            } else {
                save(
                        response,
                        file("application/x-tar"
                                .equals(response.head().headers().get("Content-Type"))));
            }
        } catch (InvalidPathException e) {
            throw new IOException("invalid file name on this computer: " + e.getInput() + "; give another as DEST", e);
        }
        return CommandLine.ExitCode.OK;
    }

    private Path file(boolean archive) throws IOException {
        Path given = Path.of(destination);
        if (!Files.isDirectory(given) && !destination.endsWith("/")) {
            return given;
        }
        String name = Stream.of(path.split("/"))
                .filter(part -> !part.matches("\\.?"))
                .reduce(source.name(), (_, last) -> last);
        return given.resolve(Path.of(name + (archive ? ".tar" : "")).getFileName());
    }

    /** The file gets its name only when it is complete. Only its owner can read it, since it may hold secrets. */
    private void save(ApiExchange response, Path file) throws IOException {
        if (Files.exists(file, LinkOption.NOFOLLOW_LINKS)) {
            throw new IOException(file + " already exists; remove it, or give another name as DEST");
        }
        Path partial;
        try {
            partial = Files.createTempFile(file.resolveSibling("."), ".skep-", ".part");
        } catch (FileSystemException e) {
            throw new IOException("failed to create " + file + ": its directory is missing or not writable", e);
        }
        partial.toFile().deleteOnExit();
        try {
            try (OutputStream out = Files.newOutputStream(partial)) {
                copy(response, out);
            }
            Files.move(partial, file);
        } finally {
            Files.deleteIfExists(partial);
        }
        terminal.out().println("Saved " + file + " (" + ByteSizes.format(Files.size(file)) + ").");
    }

    private void copy(ApiExchange response, OutputStream out) throws IOException {
        try {
            response.bodyStream().transferTo(out);
        } catch (IOException e) {
            throw new IOException("failed to download " + path + ": " + e.getMessage(), e);
        }
    }
}
