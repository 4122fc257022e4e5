package io.skep.cli.node;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.RouteCall;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.balance.NodePolicyStatus;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.DurationText;
import io.skep.common.text.GoDuration;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.Callable;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** {@code skep node policy}: shows or sets automatic rebalancing and the removal of down workers. */
@Command(
        name = "policy",
        description = "Show or set automatic rebalancing and the removal of workers that stay down.",
        footer = "skep node policy --auto-rebalance on --remove-down-after 7d",
        mixinStandardHelpOptions = true)
final class NodePolicyCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Option(
            names = "--auto-rebalance",
            paramLabel = "on|off",
            description = "Rebalance after a node joins, returns or is activated (default: off)")
    private @Nullable String autoRebalance;

    @Option(
            names = "--rebalance-delay",
            paramLabel = "DURATION",
            converter = DurationConverter.class,
            description = "Time between that event and the rebalance (default: 1m)")
    private @Nullable Duration rebalanceDelay;

    @Option(
            names = "--remove-down-after",
            paramLabel = "DURATION|off",
            description =
                    "Remove workers that have been down this long, unless they have pinned volumes (default: off)")
    private @Nullable String removeDownAfter;

    NodePolicyCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        NodePolicyStatus.Change change = change();
        RouteCall<?, ?, NodePolicyStatus> call = change.isEmpty()
                ? BalanceRoutes.POLICY.at()
                : BalanceRoutes.SET_POLICY.at().withBody(change);
        if (format.isJson()) {
            terminal.printJson(daemon.api().json(call));
            return CommandLine.ExitCode.OK;
        }
        NodePolicyStatus policy = daemon.api().call(call);

        terminal.out().println("auto-rebalance: " + (policy.autoRebalance() ? "on" : "off"));
        terminal.out().println("rebalance-delay: " + duration(policy.rebalanceDelay()));
        terminal.out().println("remove-down-after: " + duration(policy.removeDownAfter()));
        for (String node : policy.keptNodes()) {
            terminal.out()
                    .println("Node " + printable(node)
                            + " is down, but stays because it has a copy of a pinned volume; see \"skep volume ls\".");
        }
        return CommandLine.ExitCode.OK;
    }

    private NodePolicyStatus.Change change() {
        if (autoRebalance != null && !autoRebalance.equalsIgnoreCase("on") && !autoRebalance.equalsIgnoreCase("off")) {
            throw invalid("--auto-rebalance", autoRebalance, "expected on or off");
        }
        return new NodePolicyStatus.Change(
                autoRebalance == null ? null : autoRebalance.equalsIgnoreCase("on"),
                rebalanceDelay == null ? null : TimeUnit.NANOSECONDS.convert(rebalanceDelay),
                removeDownAfter == null ? null : removalDelayNanos(removeDownAfter));
    }

    private long removalDelayNanos(String text) {
        try {
            return text.equalsIgnoreCase("off") ? 0 : TimeUnit.NANOSECONDS.convert(DurationText.parse(text));
        } catch (IllegalArgumentException e) {
            throw invalid("--remove-down-after", text, e.getMessage() + ", or off");
        }
    }

    private ParameterException invalid(String option, String value, String expected) {
        return new ParameterException(spec.commandLine(), "invalid " + option + " \"" + value + "\": " + expected);
    }

    /** Formats nanoseconds as the options take them. */
    private static String duration(long nanos) {
        return nanos == 0 ? "off" : GoDuration.format(nanos);
    }
}
