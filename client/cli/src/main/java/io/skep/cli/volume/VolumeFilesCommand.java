package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeFileList;
import io.skep.apitypes.volume.VolumeFileRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ControlCharacters;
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
        source.resolve(terminal);
        String after = "";
        do {
            JsonView json =
                    source.api().json(VolumeFileRoutes.LIST.at(source.name()).withQuery(source.page(path, after)));
            VolumeFileList page = VolumeFileRoutes.LIST.response().read(json);
            if (format.isJson()) {
                terminal.printJson(json);
            } else {
                print(page, after.isEmpty());
            }
            after = page.next();
        } while (!after.isEmpty() && !terminal.out().checkError());
        return CommandLine.ExitCode.OK;
    }

    private void print(VolumeFileList page, boolean first) {
        if (first && page.time() != null) {
            terminal.err().println("Files in " + ResponseText.describeSnapshot(page.snapshot(), page.time()) + ":");
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("MODE", "OWNER", "SIZE", "MODIFIED", "NAME"));
        for (VolumeFileList.Entry entry : page.entries()) {
            String suffix = switch (entry.type()) {
                case DIRECTORY -> "/";
                case SYMLINK -> entry.target().isEmpty() ? " (symbolic link)" : " -> " + entry.target();
                case SPECIAL -> " (special file)";
                case FILE, UNKNOWN -> "";
            };
            rows.add(List.of(
                    entry.mode(),
                    entry.uid() + ":" + entry.gid(),
                    suffix.isEmpty() ? ByteSizes.format(entry.size()) : "-",
                    entry.modifiedAt(),
                    ControlCharacters.escape(entry.name() + suffix)));
        }
        TextTable.lines(rows).stream().skip(first ? 0 : 1).forEach(terminal.out()::println);
    }
}
