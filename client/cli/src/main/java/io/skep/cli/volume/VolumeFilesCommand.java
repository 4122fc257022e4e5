package io.skep.cli.volume;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.ResponseText;
import io.skep.common.ByteSizes;
import io.skep.common.ControlCharacters;
import io.skep.common.JsonView;
import io.skep.common.files.DirectoryPage;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** {@code skep volume files}: lists a directory of a volume or of its backup. */
@Command(
        name = "files",
        description = "List the files of a volume, or of one of its backups.",
        footer = "skep volume files shop_data uploads --at 2026-03-01",
        mixinStandardHelpOptions = true)
final class VolumeFilesCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private VolumeFileOptions source = new VolumeFileOptions();

    @Mixin
    private FormatOption format = new FormatOption();

    @Parameters(
            index = "1",
            arity = "0..1",
            paramLabel = "PATH",
            description = "Path in the volume (default: its root)")
    private String path = "";

    VolumeFilesCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String after = "";
        do {
            JsonView page = source.api()
                    .get(source.uri("/files", path) + "&limit=" + DirectoryPage.LIMIT_MAX + "&after="
                            + ApiRequest.encode(after));
            if (format.isJson()) {
                terminal.printJson(page);
            } else {
                print(page, after.isEmpty());
            }
            after = page.text("Next");
        } while (!after.isEmpty() && !terminal.out().checkError());
        return CommandLine.ExitCode.OK;
    }

    private void print(JsonView page, boolean first) {
        if (first && page.has("Snapshot")) {
            terminal.err().println("Files in " + ResponseText.describeSnapshot(page) + ":");
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("MODE", "OWNER", "SIZE", "MODIFIED", "NAME"));
        for (JsonView entry : page.list("Entries")) {
            String suffix = switch (entry.text("Type")) {
                case "directory" -> "/";
                case "symlink" -> entry.has("Target") ? " -> " + entry.text("Target") : " (symbolic link)";
                case "special" -> " (special file)";
                default -> "";
            };
            rows.add(List.of(
                    entry.text("Mode"),
                    entry.number("UID") + ":" + entry.number("GID"),
                    suffix.isEmpty() ? ByteSizes.format(entry.number("Size")) : "-",
                    entry.text("ModifiedAt"),
                    ControlCharacters.escape(entry.text("Name") + suffix)));
        }
        TextTable.lines(rows).stream().skip(first ? 0 : 1).forEach(terminal.out()::println);
    }
}
