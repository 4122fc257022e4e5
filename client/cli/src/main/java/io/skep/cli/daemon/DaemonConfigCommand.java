package io.skep.cli.daemon;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.JsonFields;
import io.skep.config.DaemonArguments;
import io.skep.config.HostEnvironment;
import io.skep.config.LoadedConfiguration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Unmatched;

/** {@code skep daemon config}: prints the effective configuration of skepd. */
@Command(
        name = "config",
        description = {
            "Show each effective setting and its source: default, environment, configuration file or flag.",
            "Accepts the options of skepd."
        },
        customSynopsis = "skep daemon config [--format=FORMAT] [SKEPD_OPTIONS]",
        footer = {"skep daemon config", "skep daemon config --config-file daemon.json -H fd://"},
        mixinStandardHelpOptions = true)
public final class DaemonConfigCommand implements Runnable {
    private final CommandContext terminal;

    @Mixin
    private FormatOption format = new FormatOption();

    @Unmatched
    private List<String> flags = new ArrayList<>();

    public DaemonConfigCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public void run() {
        LoadedConfiguration loaded =
                LoadedConfiguration.load(DaemonArguments.parse(flags), HostEnvironment.ofThisProcess(false));
        Optional<String> file = loaded.file().map(Object::toString);
        if (format.isJson()) {
            List<Map<String, Object>> settings =
                    loaded.values().stream().map(DaemonConfigCommand::json).toList();
            terminal.printJson(JsonFields.object(
                    Map.entry("File", file.orElse("")),
                    Map.entry("Settings", settings),
                    Map.entry("Ignored", loaded.ignored())));
            return;
        }
        terminal.out().println("configuration file: " + file.orElse("none (the default file does not exist)"));
        terminal.out().print(loaded.explanation());
    }

    private static Map<String, Object> json(LoadedConfiguration.Value value) {
        List<String> sources = value.sources().stream().map(Object::toString).toList();
        return JsonFields.object(
                Map.entry("Key", value.key()), Map.entry("Value", value.text()), Map.entry("Sources", sources));
    }
}
