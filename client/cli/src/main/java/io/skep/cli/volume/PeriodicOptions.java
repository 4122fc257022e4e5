package io.skep.cli.volume;

import io.skep.apitypes.volume.ProtectionRequest;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of periodic copies. The daemon checks their values. */
public final class PeriodicOptions {
    @Option(names = "--every", paramLabel = "DURATION", description = "Time between periodic copies (default: 15m)")
    private @Nullable String every;

    @Option(
            names = "--standby",
            paramLabel = "NODE",
            description = "Node that keeps the copies (default: chosen by the cluster)")
    private @Nullable String standby;

    @Option(
            names = "--standby-dir",
            paramLabel = "PATH",
            description = "Directory on the standby for periodic copies (default: its data-root)")
    private @Nullable String directory;

    @Option(
            names = "--accept-loss",
            paramLabel = "DURATION",
            description = "Fail over unattended to a periodic copy of at most this age (default: never)")
    private @Nullable String acceptedLoss;

    @Option(
            names = "--pause",
            paramLabel = "WHEN",
            description =
                    "When a node that is cut off pauses the app: always, or unattended, for only with --accept-loss (default: unattended)")
    private @Nullable String pause;

    public boolean isGiven() {
        return every != null || standby != null || directory != null || acceptedLoss != null || pause != null;
    }

    public ProtectionRequest request(@Nullable String method) {
        return new ProtectionRequest(method, every, standby, directory, acceptedLoss, pause, null, false);
    }
}
