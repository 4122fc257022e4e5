package io.skep.cli.stack;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.cli.command.TextTable;
import io.skep.common.ByteSizes;
import io.skep.common.JsonView;
import io.skep.common.ShellWords;
import java.time.Instant;
import java.time.ZoneOffset;
import java.time.format.DateTimeFormatter;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/**
 * Words a stack's history. A copy is named after the deployment that it precedes, and {@code --to} after the one that
 * runs again, so each copy is shown with its whole command.
 */
record StackHistoryText(String stack, JsonView history) {
    private static final int CHANGES_WIDTH_MAX = 70;
    private static final int HINTS_MAX = 3;
    private static final DateTimeFormatter TIME =
            DateTimeFormatter.ofPattern("uuuu-MM-dd HH:mm", Locale.ROOT).withZone(ZoneOffset.UTC);

    List<String> lines() {
        List<JsonView> deployments = history.list("Deployments");
        if (deployments.isEmpty()) {
            return List.of("Stack " + printable(stack) + " has no recorded deployment yet.");
        }
        List<List<String>> rows = new ArrayList<>();
        rows.add(List.of("DEPLOYMENT", "STARTED", "BY", "CHANGES", "RESULT", "RETURN TO IT WITH"));
        deployments.stream().map(this::row).forEach(rows::add);
        if (history.flag("CanReturnToStart")) {
            rows.add(List.of("0", "", "", "the stack before its first recorded deployment", "", flags(0)));
        }
        List<String> lines = new ArrayList<>(table(rows));
        section(lines, deployments.stream().flatMap(StackHistoryText::remarks).toList());
        if (!history.list("Copies").isEmpty()) {
            section(
                    lines,
                    table(Stream.concat(
                                    Stream.of(List.of("COPY", "HOLDS", "SIZE", "EXPIRES", "RESTORE IT WITH")),
                                    history.list("Copies").stream().map(this::copy))
                            .toList()));
        }
        section(
                lines,
                List.of(printable(rollback()) + " --to N runs deployment N again, and so undoes all later ones."
                        + (history.list("Copies").isEmpty() ? "" : " skep volume rm COPY deletes a copy.")));
        return lines;
    }

    /** Returns the commands that restore the copies which a rollback has not gone back to. */
    List<String> hints(JsonView rollback) {
        long newest = rollback.number("ReturnsTo") - (rollback.flag("ProtectsData") ? 1 : 0);
        return copies().filter(copy -> copy.number("ReturnsTo") <= newest)
                .limit(HINTS_MAX)
                .map(copy -> "To restore " + holds(copy) + label(copy.number("Deployment")) + ", run: " + restore(copy))
                .toList();
    }

    /** Describes what a rollback returns to. */
    String target(JsonView rollback) {
        long number = rollback.number("ReturnsTo");
        String specs = number == 0
                ? "Returning to the stack before its first recorded deployment"
                : "Returning to deployment " + number + label(number);
        return specs
                + history.list("Deployments").stream()
                        .filter(undone -> rollback.flag("ProtectsData")
                                && undone.text("ID").equals(rollback.text("Undoes")))
                        .map(undone -> ", with the data from just before deployment " + undone.number("Number")
                                + label(undone.number("Number")))
                        .findFirst()
                        .orElse("; the data stays as it is");
    }

    private String label(long number) {
        return history.list("Deployments").stream()
                .filter(each -> each.number("Number") == number)
                .map(each -> " (" + (each.text("Origin").isEmpty() ? "" : each.text("Origin") + ", ")
                        + time(each.text("StartedAt")) + " UTC)")
                .findFirst()
                .orElse("");
    }

    private List<String> row(JsonView deployment) {
        long number = deployment.number("Number");
        String changes =
                String.join("; ", deployment.strings(deployment.list("Changes").isEmpty() ? "Services" : "Changes"));
        if (!deployment.text("Undoes").isEmpty()) {
            changes = "rollback" + (deployment.has("ReturnsTo") ? " to " + deployment.number("ReturnsTo") : "")
                    + (deployment.flag("ProtectsData") ? ", with data" : "");
        }
        return List.of(
                String.valueOf(number),
                time(deployment.text("StartedAt")),
                Stream.of(deployment.text("Origin"), deployment.text("User"), "local socket")
                        .filter(text -> !text.isEmpty())
                        .findFirst()
                        .orElseThrow(),
                changes.length() > CHANGES_WIDTH_MAX ? changes.substring(0, CHANGES_WIDTH_MAX - 3) + "..." : changes,
                result(deployment),
                number == history.number("Current") ? "(current)" : deployment.flag("CanReturn") ? flags(number) : "");
    }

    private static String result(JsonView deployment) {
        if (!deployment.flag("Finished")) {
            return "in progress";
        }
        return switch (deployment.text("Phase")) {
            case "succeeded" -> deployment.text("RestartError").isEmpty() ? "succeeded" : "not healthy";
            case "rolled_back" -> "rolled back";
            default -> deployment.text("Phase");
        };
    }

    private static Stream<String> remarks(JsonView deployment) {
        return Stream.concat(
                        Stream.of(deployment.text("Error")),
                        Stream.concat(
                                deployment.strings("Notes").stream(),
                                // Only an end that the owner has not asked for or been told to expect.
                                Stream.of(deployment.text("CopyEnd"))
                                        .filter(end -> end.startsWith("gave way"))
                                        .map(end -> "the copy from before it " + end)))
                .filter(remark -> !remark.isEmpty())
                .map(remark -> printable("Deployment " + deployment.number("Number") + ": " + remark));
    }

    private String flags(long number) {
        return "--to " + number + (copies().anyMatch(copy -> copy.number("ReturnsTo") == number) ? " [--data]" : "");
    }

    private Stream<JsonView> copies() {
        return history.list("Copies").stream().filter(copy -> copy.text("Kind").equals("copy"));
    }

    private List<String> copy(JsonView copy) {
        return List.of(
                copy.text("Name"),
                holds(copy),
                copy.number("Size") < 0 ? "" : ByteSizes.format(copy.number("Size")),
                copy.has("ExpiresAt") ? time(copy.text("ExpiresAt")) : "never",
                copy.text("Kind").equals("copy") ? restore(copy) : "");
    }

    private static String holds(JsonView copy) {
        long number = copy.number("Deployment");
        return switch (copy.text("Kind")) {
            case "failed" -> "what failed deployment " + number + " left";
            case "replaced" -> "what rollback " + number + " set aside";
            default ->
                (copy.flag("Partial") ? "only " + String.join(", ", copy.strings("Volumes")) : "the data")
                        + " from just before deployment " + number;
        };
    }

    private String restore(JsonView copy) {
        return rollback() + " --to " + copy.number("ReturnsTo") + " --data";
    }

    private String rollback() {
        return "skep stack rollback " + ShellWords.quote(stack);
    }

    private static List<String> table(List<List<String>> rows) {
        return TextTable.lines(rows.stream()
                .map(row -> row.stream()
                        .map(cell -> cell.isEmpty() ? "-" : printable(cell))
                        .toList())
                .toList());
    }

    private static void section(List<String> lines, List<String> more) {
        if (!more.isEmpty()) {
            lines.add("");
            lines.addAll(more);
        }
    }

    private static String time(String instant) {
        return TIME.format(Instant.parse(instant));
    }
}
