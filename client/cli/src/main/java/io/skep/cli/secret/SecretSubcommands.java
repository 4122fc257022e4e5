package io.skep.cli.secret;

import io.skep.cli.command.CommandContext;
import io.skep.cli.command.FormatOption;
import io.skep.cli.engine.ApiCommand;
import io.skep.cli.engine.ApiObjects;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Base64;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The subcommands that create, list and remove secrets or configs. */
final class SecretSubcommands {
    private SecretSubcommands() {}

    static void addTo(CommandLine parent, CommandContext terminal, String kind) {
        add(parent, new Create(terminal, kind), "Create a " + kind + ".", kind + " create settings settings.json");
        add(parent, new ListAll(terminal, kind), "List the " + kind + "s.", kind + " ls");
        add(parent, new Remove(terminal, kind), "Remove " + kind + "s that no service uses.", kind + " rm settings");
    }

    private static void add(CommandLine parent, ApiCommand command, String description, String example) {
        CommandLine line = new CommandLine(command);
        line.getCommandSpec().usageMessage().description(description).footer("skep " + example);
        parent.addSubcommand(line);
    }

    @Command(name = "create", mixinStandardHelpOptions = true)
    private static final class Create extends ApiCommand {
        private final String kind;

        @Parameters(index = "0", paramLabel = "NAME", description = "Name")
        private String name = "";

        @Parameters(index = "1", paramLabel = "FILE", description = "File with the content, or - for standard input")
        private String file = "";

        @Option(
                names = {"-l", "--label"},
                paramLabel = "KEY=VALUE",
                description = "Label to set")
        private List<String> labels = new ArrayList<>();

        Create(CommandContext terminal, String kind) {
            super(terminal);
            this.kind = kind;
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            api.post(
                    "/" + kind + "s/create",
                    Map.of(
                            "Name",
                            name,
                            "Labels",
                            ApiObjects.labels(JsonView.EMPTY, List.of(), labels),
                            "Data",
                            Base64.getEncoder().encodeToString(RotateCommand.read(file, System.in))));
            print("Created " + kind + " " + name + ".");
        }
    }

    @Command(name = "ls", mixinStandardHelpOptions = true)
    private static final class ListAll extends ApiCommand {
        private final String kind;

        @Mixin
        private FormatOption format = new FormatOption();

        ListAll(CommandContext terminal, String kind) {
            super(terminal);
            this.kind = kind;
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            print(
                    format,
                    api.list("/" + kind + "s").stream()
                            .sorted(Comparator.comparing(each -> each.text("Spec", "Name")))
                            .toList(),
                    List.of("NAME", "CREATED", "ID"),
                    each -> List.of(
                            each.text("Spec", "Name"),
                            each.text("CreatedAt").replaceFirst("\\.[0-9]+", ""),
                            each.text("ID")));
        }
    }

    @Command(name = "rm", mixinStandardHelpOptions = true)
    private static final class Remove extends ApiCommand {
        private final String kind;

        @Parameters(arity = "1..*", paramLabel = "NAME", description = "Name or ID")
        private List<String> names = new ArrayList<>();

        Remove(CommandContext terminal, String kind) {
            super(terminal);
            this.kind = kind;
        }

        @Override
        protected void run(ApiClient api) throws IOException {
            for (String name : names) {
                api.delete(ApiObjects.path(kind, name));
                print("Removed " + kind + " " + name + ".");
            }
        }
    }
}
