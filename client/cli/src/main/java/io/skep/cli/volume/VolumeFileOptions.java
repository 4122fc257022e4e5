package io.skep.cli.volume;

import io.skep.apitypes.volume.VolumeFileList;
import io.skep.apitypes.volume.VolumeFileQuery;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.TimeConverter;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.files.DirectoryPage;
import io.skep.http.ApiClient;
import java.io.IOException;
import picocli.CommandLine.ITypeConverter;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The volume or the backup whose files a command reads. */
final class VolumeFileOptions {
    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "Volume name or host path")
    private String name = "";

    @Option(
            names = "--at",
            paramLabel = "TIME",
            converter = BackupTime.class,
            description =
                    "Read the last backup up to this time: latest, 2026-03-01T03:00:00Z, a local time or day, or an age such as 36h (default: the live volume)")
    private String at = "";

    @Option(names = "--cluster", paramLabel = "ID", description = "Read a backup of another cluster")
    private String cluster = "";

    /** Converts {@code --at} to the API's form. */
    static final class BackupTime implements ITypeConverter<String> {
        static final String LATEST = "latest";

        @Override
        public String convert(String text) {
            return text.strip().equalsIgnoreCase(LATEST)
                    ? LATEST
                    : new TimeConverter().convert(text).toString();
        }
    }

    ApiClient api() {
        return daemon.api();
    }

    void resolve(CommandContext terminal) throws IOException {
        name = new VolumeNames(terminal, api()).resolve(name);
    }

    String name() {
        return name;
    }

    VolumeFileQuery file(String path) {
        return new VolumeFileQuery(path, at, cluster);
    }

    VolumeFileList.Query page(String path, String after) {
        return new VolumeFileList.Query(path, at, cluster, after, "", Integer.toString(DirectoryPage.LIMIT_MAX));
    }
}
