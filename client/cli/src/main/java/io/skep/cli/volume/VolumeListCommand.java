package io.skep.cli.volume;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ClusterVolumeList;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.engine.ResponseText;
import io.skep.cli.engine.VolumePaths;
import io.skep.common.json.JsonView;
import io.skep.common.text.ByteSizes;
import java.io.IOException;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep volume ls}: lists the volumes of all nodes, one row per copy. */
@Command(
        name = "ls",
        description = "List the volumes of all nodes.",
        footer = "skep volume ls",
        mixinStandardHelpOptions = true)
final class VolumeListCommand implements Callable<Integer> {
    private static final String NONE = "-";

    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = {"-a", "--all"},
            description = "Include anonymous volumes")
    private boolean all;

    @Option(
            names = {"-q", "--quiet"},
            description = "Print only the names")
    private boolean quiet;

    @Option(
            names = {"-f", "--filter"},
            paramLabel = "FILTER",
            description = "Only these volumes: name=PATTERN, label=KEY[=VALUE], driver=NAME or dangling=BOOL")
    private List<String> filters = new ArrayList<>();

    @Option(names = "--no-size", description = "Do not measure sizes, which reads every directory of every volume")
    private boolean noSize;

    VolumeListCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        Predicate<JsonView> wanted = VolumeFilters.parse(filters);
        JsonView listing = daemon.api()
                .json(VolumeRoutes.LIST.at().withQuery(new ClusterVolumeList.Query(all, !noSize && !quiet)));
        Map<String, @Nullable Object> filtered = new LinkedHashMap<>(listing.fields());
        filtered.replace(
                "Volumes",
                listing.list("Volumes").stream()
                        .filter(wanted)
                        .map(JsonView::fields)
                        .toList());
        if (format.isJson()) {
            terminal.printJson(new JsonView(filtered));
            return CommandLine.ExitCode.OK;
        }
        ClusterVolumeList response = VolumeRoutes.LIST.response().read(new JsonView(filtered));
        if (quiet) {
            // As in Docker, a bind is no volume, so that a filter for shop_db does not also find the paths of that
            // service.
            response.volumes().stream()
                    .filter(volume -> volume.hostPath().isEmpty())
                    .forEach(volume -> terminal.out().println(volume.name()));
            ResponseText.printWarnings(terminal, response.warnings());
            return CommandLine.ExitCode.OK;
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("NAME", "KIND", "NODE", "STATUS", "SIZE", "SERVICES", "LAST BACKUP", "PATH", "ON DISK"));
        for (VolumeDetails volume : response.volumes()) {
            if ("".equals(volume.nodeId()) && !Boolean.TRUE.equals(volume.ambiguous())) {
                rows.add(row(volume, NONE, "", "unassigned", null));
            } else if (volume.kind() == VolumeDetails.Kind.SHARED) {
                // No node has a copy of it. The row names its latest writer.
                rows.add(row(
                        volume,
                        volume.ownerName(),
                        volume.ownerId(),
                        volume.hold() != null ? "held" : "current",
                        null));
            }
            for (VolumeDetails.Copy copy : volume.copies()) {
                rows.add(row(volume, copy.node(), copy.nodeId(), status(volume, copy), copy));
            }
        }
        if (rows.stream().skip(1).allMatch(row -> row.getLast().equals(NONE))) {
            // Only replicas take more than their size.
            rows.replaceAll(row -> row.subList(0, row.size() - 1));
        }
        TextTable.lines(rows).forEach(terminal.out()::println);
        // Not on standard output, where scripts expect one row per copy.
        response.volumes().stream()
                .flatMap(volume -> volume.operations().stream())
                .distinct()
                .map(ResponseText::describeOperation)
                .forEach(terminal.err()::println);
        ResponseText.printWarnings(terminal, response.warnings());
        return CommandLine.ExitCode.OK;
    }

    private static String status(VolumeDetails volume, VolumeDetails.Copy copy) {
        ReplicationDetails replication = volume.replication();
        Instant copiedAt = replication != null && replication.method() == ReplicationDetails.Method.PERIODIC
                ? replication.inSyncUntil()
                : null;
        boolean ofStandby =
                copy.status() == VolumeDetails.CopyStatus.COPIED || copy.status() == VolumeDetails.CopyStatus.OUTDATED;
        return JsonEnums.name(copy.status())
                + (copiedAt != null && ofStandby ? " " + PeriodicProgress.time(copiedAt) : "");
    }

    private static List<String> row(
            VolumeDetails volume, String node, String nodeId, String status, VolumeDetails.@Nullable Copy copy) {
        boolean used = volume.nodeId() == null || volume.nodeId().equals(nodeId);
        ReplicationDetails replication = volume.replication();
        boolean replicated = replication != null
                && replication.state() != ReplicationDetails.State.OFF
                && replication.state() != ReplicationDetails.State.CONVERTING;
        List<String> services = new ArrayList<>(
                volume.services().stream().map(JsonFields::printable).toList());
        volume.mounts().stream()
                .filter(mount -> !mount.inUse())
                .map(mount -> "(" + printable(mount.service()) + ")")
                .distinct()
                .forEach(services::add);
        return List.of(
                printable(volume.name()),
                replication != null && replication.method() == ReplicationDetails.Method.PERIODIC
                        ? "periodic"
                        : replicated ? "replicated" : JsonEnums.name(volume.kind()),
                printable(node),
                status,
                size(copy == null ? null : copy.size()),
                used && !services.isEmpty() ? String.join(",", services) : NONE,
                used && volume.lastBackup() != null
                        ? volume.lastBackup()
                                .time()
                                .truncatedTo(ChronoUnit.SECONDS)
                                .toString()
                        : NONE,
                VolumePaths.describe(volume),
                size(copy == null ? null : copy.diskSize()));
    }

    private static String size(@Nullable Long bytes) {
        return bytes == null ? NONE : ByteSizes.format(bytes);
    }
}
