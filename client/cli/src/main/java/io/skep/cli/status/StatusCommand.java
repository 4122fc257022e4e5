package io.skep.cli.status;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.balance.AppVerdict;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.status.StatusReport;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.ResponseText;
import io.skep.common.json.JsonView;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.io.PrintWriter;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep status}: the cluster's health on one screen. */
@Command(
        name = "status",
        description = {
            "Show what needs attention, with fixes: apps, backups, certificates, nodes and the quorum.",
            "Exits with 1 if anything does. Works without a quorum. On a worker it checks only that node."
        },
        footer = "skep status --all",
        mixinStandardHelpOptions = true)
public final class StatusCommand implements Callable<Integer> {
    /** Further findings get one line each. */
    private static final int DETAILED_MAX = 5;

    private final CommandContext terminal;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Mixin
    private FormatOption format = new FormatOption();

    @Option(
            names = {"-a", "--all"},
            description = "Show the causes and fixes of all findings, not only of the first " + DETAILED_MAX)
    private boolean all;

    private StatusCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    public static CommandLine commandLine(CommandContext terminal) {
        return new CommandLine(new StatusCommand(terminal))
                .addSubcommand(new AvailabilityCommand(terminal))
                .addSubcommand(new AcknowledgeCommand(terminal))
                .addSubcommand(new AcknowledgementListCommand(terminal))
                .addSubcommand(new UnacknowledgeCommand(terminal));
    }

    @Override
    public Integer call() throws IOException {
        JsonView response = daemon.api().json(StatusRoutes.STATUS.at());
        StatusReport status = StatusRoutes.STATUS.response().read(response);
        if (format.isJson()) {
            terminal.printJson(response);
        } else {
            print(status, all, finding -> lastLogLines(status, finding), terminal.out());
        }
        return status.healthy() ? CommandLine.ExitCode.OK : CommandLine.ExitCode.SOFTWARE;
    }

    /** The nodes cannot be asked without a quorum. */
    private List<String> lastLogLines(StatusReport status, StatusEntry finding) {
        return status.appStates() == null ? List.of() : FailureLogs.lastLines(finding, daemon);
    }

    private static void print(
            StatusReport status, boolean all, Function<StatusEntry, List<String>> evidence, PrintWriter out) {
        printSummary(status, out);
        printApps(status.apps(), all, out);
        status.operations().stream().map(ResponseText::describeOperation).forEach(out::println);
        List<StatusEntry> findings = status.findings();
        List<StatusEntry> notices = withOneBackupNotice(status);
        if (findings.isEmpty() && notices.isEmpty()) {
            out.println();
            out.println("Nothing needs attention.");
        }
        int detailed = all ? findings.size() : DETAILED_MAX;
        for (int i = 0; i < findings.size(); i++) {
            StatusEntry finding = findings.get(i);
            if (i <= detailed) {
                out.println();
            }
            out.println(headline(finding));
            if (i < detailed) {
                finding.details().forEach(line -> out.println("  " + UserErrorText.clean(printable(line))));
                if (i < DETAILED_MAX) {
                    evidence.apply(finding).forEach(out::println);
                }
                WhyCommand.printHints(finding.hints(), out);
            }
        }
        long more = status.more();
        if (more > 0) {
            out.println("and " + more + " more");
        }
        printNotices(notices, all, out);
        printAcknowledged(status.acknowledged(), all, out);
        if (findings.size() > detailed || (!notices.isEmpty() && !all)) {
            out.println();
            out.println("For all fixes, run: skep status --all");
        }
    }

    /**
     * On a single node, a backup is all that the owner can do about data with one copy, and one step covers all apps.
     */
    private static List<StatusEntry> withOneBackupNotice(StatusReport status) {
        StatusReport.NodeCounts nodes = status.nodes();
        List<StatusEntry> unsaved = status.notices().stream()
                .filter(notice -> notice.code() == FindingCode.APP_UNPROTECTED)
                .toList();
        if (nodes == null || nodes.total() != 1 || unsaved.isEmpty()) {
            return status.notices();
        }
        int more = unsaved.size() - DETAILED_MAX;
        String names = unsaved.stream()
                .limit(DETAILED_MAX)
                .map(StatusEntry::name)
                .collect(Collectors.joining(", ", "", more > 0 ? " and " + more + " more" : ""));
        Finding next = Finding.of(
                FindingCode.APP_UNPROTECTED,
                "no backup has all the data of " + names,
                unsaved.getFirst().hints().stream().limit(1).toList());
        return Stream.concat(
                        Stream.of(StatusEntry.of(next)),
                        status.notices().stream().filter(notice -> !unsaved.contains(notice)))
                .toList();
    }

    private static void printAcknowledged(List<StatusEntry> acknowledged, boolean all, PrintWriter out) {
        if (acknowledged.isEmpty()) {
            return;
        }
        out.println();
        if (all) {
            acknowledged.forEach(finding -> out.println(headline("ACKED", finding)));
        } else {
            out.println(acknowledged.size() + (acknowledged.size() == 1 ? " finding is" : " findings are")
                    + " acknowledged; see skep status --all");
        }
    }

    static String headline(StatusEntry finding) {
        return headline(finding.severity().name(), finding);
    }

    /** A finding about the whole cluster has no object, and a code of a newer release has no name here. */
    private static String headline(String label, StatusEntry finding) {
        String object = (printable(finding.objectType()) + " " + printable(finding.name())).strip();
        return "%-9s %s%s%s"
                .formatted(
                        label,
                        object.isEmpty() ? "" : object + ": ",
                        printable(UserErrorText.clean(finding.message())),
                        finding.code() == FindingCode.UNKNOWN ? "" : " [" + JsonEnums.name(finding.code()) + "]");
    }

    private static void printNotices(List<StatusEntry> notices, boolean all, PrintWriter out) {
        int shown = all ? notices.size() : Math.min(notices.size(), DETAILED_MAX);
        for (int i = 0; i < shown; i++) {
            StatusEntry notice = notices.get(i);
            if (all || i == 0) {
                out.println();
            }
            out.println(headline(notice));
            if (all) {
                WhyCommand.printHints(notice.hints(), out);
            }
        }
        if (notices.size() > shown) {
            out.println("and " + (notices.size() - shown) + " more notices");
        }
    }

    /** The other apps have a notice, or nothing to lose. */
    private static void printApps(List<AppVerdict> apps, boolean all, PrintWriter out) {
        List<AppVerdict> surviving = apps.stream()
                .filter(app -> app.verdict() == AppVerdict.Kind.SURVIVES
                        || app.verdict() == AppVerdict.Kind.SURVIVES_WITH_LOSS)
                .toList();
        int shown = all ? surviving.size() : Math.min(surviving.size(), DETAILED_MAX);
        for (int i = 0; i < shown; i++) {
            AppVerdict app = surviving.get(i);
            out.println("%-11s%s %s%s"
                    .formatted(
                            i == 0 ? "Protected" : "",
                            printable(StackLabels.appName(app.app())),
                            app.describe(),
                            app.reason().isEmpty() ? "" : ": " + printable(app.reason())));
        }
        if (surviving.size() > shown) {
            out.println("           and " + (surviving.size() - shown) + " more");
        }
    }

    private static void printSummary(StatusReport status, PrintWriter out) {
        StatusReport.Quorum quorum = status.quorum();
        StatusReport.NodeCounts nodes = status.nodes();
        if (quorum == null) {
            out.println(printable(status.node()) + " is not a running manager, so only this node was checked.");
            return;
        }
        out.println("Quorum     " + (quorum.available() ? "ok" : "lost")
                + (quorum.managers() != null
                        ? ", " + quorum.reachable() + "/" + quorum.managers() + " managers reachable"
                        : "")
                + (quorum.leader().isEmpty() ? "" : ", leader " + printable(quorum.leader())));
        if (nodes == null) {
            out.println("State      catching up");
            return;
        }
        out.println("Nodes      " + nodes.ready() + "/" + nodes.total() + " ready");
        StatusReport.AppCounts apps = status.appStates();
        out.println("Apps       " + (apps != null ? describe(apps) : quorum.available() ? "none" : "not observed"));
    }

    private static String describe(StatusReport.AppCounts apps) {
        return Stream.of(
                        apps.answering() + " answering",
                        apps.unchecked() + " not checked",
                        apps.starting() + " starting",
                        apps.stopped() + " stopped",
                        apps.failing() + " failing"
                                + (apps.recovering() == 0 ? "" : " (" + apps.recovering() + " recovering)"))
                .filter(part -> !part.startsWith("0 "))
                .collect(Collectors.joining(", "));
    }
}
