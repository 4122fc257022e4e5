package io.skep.cli.node;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.DurationConverter;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.DurationText;
import io.skep.common.GoDuration;
import io.skep.common.JsonView;
import java.io.IOException;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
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
    private static final String PATH = "/skep/node-policy";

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
        Map<String, Object> changes = changes();
        JsonView policy =
                changes.isEmpty() ? daemon.api().get(PATH) : daemon.api().post(PATH, changes);
        if (format.isJson()) {
            terminal.printJson(policy);
            return CommandLine.ExitCode.OK;
        }

        terminal.out().println("auto-rebalance: " + (policy.flag("AutoRebalance") ? "on" : "off"));
        terminal.out().println("rebalance-delay: " + duration(policy.number("RebalanceDelay")));
        terminal.out().println("remove-down-after: " + duration(policy.number("RemoveDownAfter")));
        for (String node : JsonFields.texts(policy, "KeptNodes")) {
            terminal.out()
                    .println("Node " + node
                            + " is down, but stays because it has a copy of a pinned volume; see \"skep volume ls\".");
        }
        return CommandLine.ExitCode.OK;
    }

    private Map<String, Object> changes() {
        Map<String, Object> changes = new HashMap<>();
        if (autoRebalance != null) {
            if (!autoRebalance.equalsIgnoreCase("on") && !autoRebalance.equalsIgnoreCase("off")) {
                throw invalid("--auto-rebalance", autoRebalance, "expected on or off");
            }
            changes.put("AutoRebalance", autoRebalance.equalsIgnoreCase("on"));
        }
        if (rebalanceDelay != null) {
            changes.put("RebalanceDelay", TimeUnit.NANOSECONDS.convert(rebalanceDelay));
        }
        if (removeDownAfter != null) {
            try {
                Duration time =
                        removeDownAfter.equalsIgnoreCase("off") ? Duration.ZERO : DurationText.parse(removeDownAfter);
                changes.put("RemoveDownAfter", TimeUnit.NANOSECONDS.convert(time));
            } catch (IllegalArgumentException e) {
                throw invalid("--remove-down-after", removeDownAfter, e.getMessage() + ", or off");
            }
        }
        return changes;
    }

    private ParameterException invalid(String option, String value, String expected) {
        return new ParameterException(spec.commandLine(), "invalid " + option + " \"" + value + "\": " + expected);
    }

    /** Formats nanoseconds as the options take them. */
    private static String duration(long nanos) {
        return nanos == 0 ? "off" : GoDuration.format(nanos);
    }
}
