package io.skep.cli.volume;

import io.skep.cli.engine.DaemonClient;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Parameters;

/** The volume, the directory and the cluster of an import or export. */
final class VolumeTransferOptions {
    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(index = "0", paramLabel = "NAME", description = "Volume name")
    private String name = "";

    @Parameters(index = "1", paramLabel = "DIR", description = "Directory on this computer, or on the node of --node")
    private String directory = "";

    DaemonClient daemon() {
        return daemon;
    }

    String name() {
        return name;
    }

    String directory() {
        return directory;
    }
}
