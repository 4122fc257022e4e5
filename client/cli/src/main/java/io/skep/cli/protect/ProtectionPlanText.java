package io.skep.cli.protect;

import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ProtectionDetails.Data;
import io.skep.apitypes.volume.ReplicationDetails.Method;
import io.skep.cli.command.TextTable;
import io.skep.cli.engine.JsonFields;
import io.skep.common.label.StackLabels;
import io.skep.common.text.ByteSizes;
import io.skep.common.text.ControlCharacters;
import io.skep.common.text.HumanDuration;
import io.skep.common.text.ShellWords;
import io.skep.dashboard.report.CommandPlan;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The plan of {@code skep app protect}, as lines. */
final class ProtectionPlanText {
    private final ProtectionDetails plan;
    private final List<String> converted;

    private final List<Data> data;
    private final List<String> lines = new ArrayList<>();

    private ProtectionPlanText(CommandPlan.Protection protection) {
        this.plan = protection.details();
        this.converted = protection.converted();
        this.data = protection.data();
    }

    static List<String> of(CommandPlan.Protection protection) {
        ProtectionPlanText text = new ProtectionPlanText(protection);
        ProtectionDetails plan = protection.details();
        List<String> converted = protection.converted();
        if (plan.enabled()) {
            text.addTable();
            text.addDetails();
        } else {
            text.addRemoval();
        }
        text.addList(
                "Restarts",
                text.data.stream()
                        .filter(item -> item.restarts() || converted.contains(item.hostPath()))
                        .flatMap(item -> item.services().stream()));
        plan.notes().forEach(note -> text.add("Note", note));
        plan.obstacles().forEach(obstacle -> text.add("Cannot follow", obstacle));
        return text.lines.stream().map(ControlCharacters::escape).toList();
    }

    private void addTable() {
        List<List<String>> rows =
                new ArrayList<>(List.of(List.of("DATA", "METHOD", "NODE", "STANDBY", "SIZE", "A FAILOVER LOSES")));
        for (Data item : data) {
            boolean converts = converted.contains(item.hostPath());
            rows.add(List.of(
                    item.source(),
                    converts ? "convert" : JsonEnums.name(item.method()),
                    orDash(item.node()),
                    orDash(item.standby()),
                    item.size() == null ? "-" : (item.partial() ? "over " : "") + ByteSizes.format(item.size()),
                    converts ? "-" : loss(item)));
        }
        lines.addAll(
                data.isEmpty()
                        ? List.of(ProtectedApp.subject(plan.stack()) + " has no data to copy yet.")
                        : TextTable.lines(rows));
        lines.add("");
    }

    private static String orDash(String text) {
        return text.isEmpty() ? "-" : text;
    }

    private static String loss(Data item) {
        if (item.standby().isEmpty()) {
            return "-";
        }
        return item.intervalSeconds() == null ? "nothing" : "the last " + duration(item.intervalSeconds()) + " or so";
    }

    private static String duration(long seconds) {
        return HumanDuration.format(Duration.ofSeconds(seconds));
    }

    private void addDetails() {
        List<Data> staying = data.stream()
                .filter(item -> !converted.contains(item.hostPath()))
                .toList();
        grouped(staying, Data::reason)
                .forEach((reason, items) -> add(
                        items.getFirst().method() == Method.NONE ? "No copy yet" : "Method",
                        items.stream().map(Data::source).collect(Collectors.joining(", ")) + ": " + reason));
        plan.uncopied()
                .forEach(mount -> add(
                        mount.pending() ? "No copy yet" : "Not copied",
                        mount.source() + " of " + mount.service() + ": " + mount.reason()));
        addList(
                "Images",
                plan.images().stream()
                        .map(image -> image.name()
                                + (image.size() == null ? "" : " (" + ByteSizes.format(image.size()) + ")")));
        addList("Also covers", plan.dependencies().stream());
        plan.grants().forEach(grant -> add("Allowed there", grant));
        grouped(data, Data::standby)
                .forEach((standby, items) -> grouped(items, item -> JsonEnums.name(item.method()))
                        .values()
                        .forEach(ofMethod -> addCost(standby, ofMethod)));
        List<Data> periodic = staying.stream()
                .filter(item -> item.method() == Method.PERIODIC)
                .toList();
        if (!periodic.isEmpty()) {
            long accepted = periodic.stream()
                    .mapToLong(item -> Objects.requireNonNullElse(item.acceptedLossSeconds(), 0L))
                    .min()
                    .orElseThrow();
            add(
                    "Failover",
                    (accepted == 0
                                    ? ""
                                    : "unattended if the copy is at most " + duration(accepted)
                                            + " old, and otherwise ")
                            + "with \"" + StackLabels.command("failover", plan.stack()) + "\""
                            + (accepted == 0 ? "; to allow an unattended one, add --accept-loss DURATION" : ""));
        }
        converted.forEach(path ->
                add("Converts", path + " into a volume. The directory keeps its files, but is then no longer live"));
        if (!converted.isEmpty()) {
            add(
                    "Note",
                    "once the app writes to no directory, all its volumes can be synchronous, which restarts their tasks");
        }
        periodic.stream()
                .filter(item -> !item.database().isEmpty()
                        && !item.hostPath().isEmpty()
                        && item.conversionObstacle().isEmpty())
                .forEach(item -> add(
                        "Database",
                        item.hostPath() + " has " + item.database()
                                + " data. To lose none of its writes, make it a synchronous volume with --convert "
                                + ShellWords.quote(item.hostPath())
                                + ", like each other directory that the app writes; they are then no longer live"));
    }

    private void addCost(String standby, List<Data> items) {
        long bytes = items.stream()
                .mapToLong(item -> Objects.requireNonNullElse(item.size(), 0L))
                .sum();
        boolean exact = items.stream().noneMatch(item -> item.size() == null || item.partial());
        Long free = items.getFirst().standbyFree();
        add(
                "Disk",
                (exact ? "about " : "over ") + ByteSizes.format(bytes) + " on " + standby + " for "
                        + (items.getFirst().method() == Method.SYNC
                                ? "replicas, plus a file system for each"
                                : "periodic copies")
                        + (free == null ? "" : "; " + ByteSizes.format(free) + " are free there")
                        + (free != null && free < bytes && items.stream().noneMatch(Data::ready)
                                ? ", which is too little; use --standby or --standby-dir"
                                : ""));
        if (items.stream().anyMatch(item -> item.method() == Method.SYNC && item.restarts())) {
            add("Disk", "each converted volume also leaves its old data in NAME.replaced-TIME, until you remove that");
        }
    }

    private void addRemoval() {
        lines.add("The data of " + StackLabels.title(plan.stack()) + " stays where it is.");
        addList("Loses its copy", data.stream().filter(item -> !item.ready()).map(Data::source));
        addList(
                "Keeps its copy",
                data.stream().filter(item -> item.method() != Method.NONE).map(Data::source));
    }

    private static Map<String, List<Data>> grouped(List<Data> items, Function<Data, String> key) {
        return items.stream()
                .filter(item -> !key.apply(item).isEmpty())
                .collect(Collectors.groupingBy(key, LinkedHashMap::new, Collectors.toList()));
    }

    private void addList(String title, Stream<String> entries) {
        String text = entries.distinct().collect(Collectors.joining(", "));
        if (!text.isEmpty()) {
            add(title, text);
        }
    }

    private void add(String title, String text) {
        lines.add("%-14s %s".formatted(title, JsonFields.printable(text)));
    }
}
