package io.skep.cli.cluster;

import io.skep.cli.command.CommandContext;
import io.skep.common.text.ControlCharacters;
import io.skep.provision.apply.ProvisionProgress;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.ClusterPlan;
import java.io.PrintWriter;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * The output of {@code skep cluster}. On a terminal each host has one line, which is updated in place; otherwise, and
 * for more hosts than fit on a screen, each update is a new line.
 */
final class ClusterProgress implements ProvisionProgress {
    private static final int LINES_MAX = 20;

    private final PrintWriter out;
    private final PrintWriter err;
    private final boolean inPlace;
    private final Map<String, String> lines = new LinkedHashMap<>();
    private int drawn;

    ClusterProgress(CommandContext raw) {
        this.out = raw.out();
        this.err = raw.err();
        this.inPlace = CommandContext.hasTerminal()
                && !raw.environment().getOrDefault("TERM", "dumb").equals("dumb");
    }

    @Override
    public synchronized void status(String subject, String text) {
        lines.put(subject, ControlCharacters.escape(subject + ": " + text));
        if (!inPlace || lines.size() > LINES_MAX) {
            drawn = 0;
            out.println(lines.get(subject));
            return;
        }
        erase();
        draw();
    }

    @Override
    public synchronized void note(String text) {
        boolean visible = drawn > 0;
        erase();
        out.println(ControlCharacters.escapeLines(text));
        if (visible) {
            draw();
        }
    }

    /** Stops redrawing the status lines, so that later output appears below them. */
    synchronized void finish() {
        drawn = 0;
        lines.clear();
    }

    /** Prints a plan's changes, warnings and problems. */
    void print(ClusterPlan plan) {
        plan.changes().forEach(this::note);
        if (plan.changes().isEmpty() && plan.failed().isEmpty()) {
            note("No changes.");
        }
        plan.warnings().forEach(warning -> error("warning: " + warning));
        plan.problems().forEach(this::error);
    }

    void printDisruptions(List<String> disruptions) {
        note("These changes stop or restart containers:");
        disruptions.forEach(line -> note("  " + line));
    }

    /** Prints why hosts were left out, and returns whether there are any. */
    boolean printFailures(Map<InventoryHost, String> failures) {
        finish();
        failures.forEach((host, reason) -> error(host.name() + ": " + reason));
        return !failures.isEmpty();
    }

    void error(String text) {
        err.println(
                "skep: " + ControlCharacters.escapeLines(text.replace("\r", "")).replace("\n", "\n    "));
    }

    private void erase() {
        if (drawn > 0) {
            out.print("\033[" + drawn + "A\033[J");
            drawn = 0;
        }
    }

    /** Disables line wrapping while drawing, so that each host takes exactly one row. */
    private void draw() {
        out.print("\033[?7l" + String.join(System.lineSeparator(), lines.values()) + "\033[?7h");
        out.println();
        drawn = lines.size();
    }
}
