package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.message;
import static io.skep.cli.engine.JsonFields.text;
import static io.skep.cli.engine.JsonFields.texts;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.JsonView;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep status}: the cluster's health on one screen. */
@Command(
        name = "status",
        description = {
            "Show what needs attention, with fixes: the quorum, nodes, services, certificates and backups.",
            "Exits with 1 if anything does. Works without a quorum. On a worker it checks only that node."
        },
        footer = "skep status --all",
        mixinStandardHelpOptions = true)
public final class StatusCommand implements Callable<Integer> {
    /** Further findings get one line each. */
    private static final int DETAILED_MAX = 5;

    private static final String PATH = "/skep/status";

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(
            names = {"-a", "--all"},
            description = "Show the causes and fixes of all findings, not only of the first " + DETAILED_MAX)
    private boolean all;

    public StatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        JsonView status = daemon.api().get(PATH);
        if (format.isJson()) {
            terminal.printJson(status);
        } else {
            print(status, all, terminal.out());
        }
        return status.flag("Healthy") ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    static void print(JsonView status, boolean all, PrintWriter out) {
        printSummary(status, out);
        List<JsonView> findings = status.list("Findings");
        List<JsonView> notices = status.list("Notices");
        if (findings.isEmpty() && notices.isEmpty()) {
            out.println();
            out.println("Nothing needs attention.");
        }
        int detailed = all ? findings.size() : DETAILED_MAX;
        for (int i = 0; i < findings.size(); i++) {
            JsonView finding = findings.get(i);
            if (i <= detailed) {
                out.println();
            }
            String object = (text(finding, "ObjectType") + " " + text(finding, "Name")).strip();
            out.printf(
                    "%-9s %s%s%n",
                    text(finding, "Severity").toUpperCase(Locale.ROOT),
                    object.isEmpty() ? "" : object + ": ",
                    message(finding, "Message"));
            if (i < detailed) {
                texts(finding, "Details").forEach(line -> out.println("  " + UserErrorText.clean(line)));
                WhyCommand.printHints(finding, out);
            }
        }
        long more = status.number("More");
        if (more > 0) {
            out.println("and " + more + " more");
        }
        printNotices(notices, all, out);
        if (findings.size() > detailed || (!notices.isEmpty() && !all)) {
            out.println();
            out.println("For all fixes, run: skep status --all");
        }
    }

    private static void printNotices(List<JsonView> notices, boolean all, PrintWriter out) {
        int shown = all ? notices.size() : Math.min(notices.size(), DETAILED_MAX);
        for (int i = 0; i < shown; i++) {
            JsonView notice = notices.get(i);
            if (all || i == 0) {
                out.println();
            }
            out.printf(
                    "%-9s %s %s: %s%n",
                    "NOTICE", text(notice, "ObjectType"), text(notice, "Name"), message(notice, "Message"));
            if (all) {
                WhyCommand.printHints(notice, out);
            }
        }
        if (notices.size() > shown) {
            out.println("and " + (notices.size() - shown) + " more notices");
        }
    }

    private static void printSummary(JsonView status, PrintWriter out) {
        JsonView quorum = status.at("Quorum");
        JsonView nodes = status.at("Nodes");
        JsonView services = status.at("Services");
        if (!quorum.has()) {
            out.println(text(status, "Node") + " is not a running manager, so only this node was checked.");
            return;
        }
        out.println("Quorum     " + (quorum.flag("Available") ? "ok" : "lost")
                + (quorum.has("Managers")
                        ? ", " + text(quorum, "Reachable") + "/" + text(quorum, "Managers") + " managers reachable"
                        : "")
                + (text(quorum, "Leader").isEmpty() ? "" : ", leader " + text(quorum, "Leader")));
        if (status.flag("CatchingUp")) {
            out.println("State      catching up");
            return;
        }
        out.println("Nodes      " + text(nodes, "Ready") + "/" + text(nodes, "Total") + " ready");
        long stopped = services.number("Stopped");
        out.println("Services   " + (services.number("Healthy") - stopped) + "/" + (services.number("Total") - stopped)
                + " healthy" + (stopped == 0 ? "" : ", " + stopped + " stopped"));
    }
}
