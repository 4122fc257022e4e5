package io.skep.cli;

import java.util.List;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.UsageMessageSpec;

/**
 * Lists the commands for a server with Compose projects first and the others by purpose, and prints each command's
 * {@code footer} as its examples.
 */
final class HelpLayout {
    private static final int NAME_COLUMN_WIDTH = 14;
    private static final List<Section> SECTIONS = List.of(
            new Section(
                    "Look after a server and its apps",
                    List.of(
                            "status",
                            "app",
                            "why",
                            "backup",
                            "notify",
                            "dashboard",
                            "proxy",
                            "user",
                            "volume",
                            "cluster",
                            "recover",
                            "doctor")),
            new Section(
                    "Run stacks",
                    List.of(
                            "compose",
                            "stack",
                            "ps",
                            "logs",
                            "exec",
                            "update",
                            "job",
                            "secret",
                            "config",
                            "image",
                            "registry")),
            new Section(
                    "Work with single services",
                    List.of("service", "stop", "start", "restart", "run", "cp", "forward")),
            new Section(
                    "Manage a cluster",
                    List.of("node", "top", "net", "swarm", "address", "devices", "access", "certs")),
            new Section("Set up this host", List.of("daemon", "completion", "up", "down")));

    private record Section(String heading, List<String> commands) {}

    private HelpLayout() {}

    static void apply(CommandLine skep) {
        skep.getCommandSpec().usageMessage().commandListHeading("");
        skep.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_COMMAND_LIST, HelpLayout::commands);
        showExamples(skep);
    }

    private static void showExamples(CommandLine command) {
        command.getHelpSectionMap().put(UsageMessageSpec.SECTION_KEY_FOOTER, HelpLayout::examples);
        command.getSubcommands().values().forEach(HelpLayout::showExamples);
    }

    /** Examples are not wrapped, so that they can be copied. */
    private static String examples(Help help) {
        StringBuilder text = new StringBuilder(help.createHeading("%nExamples:%n"));
        for (String example : help.commandSpec().usageMessage().footer()) {
            text.append("  ").append(example).append(System.lineSeparator());
        }
        return text.toString();
    }

    private static String commands(Help help) {
        StringBuilder text = new StringBuilder();
        int width = help.commandSpec().usageMessage().width();
        for (Section section : SECTIONS) {
            Help.TextTable table = Help.TextTable.forColumns(
                    help.colorScheme(),
                    new Help.Column(NAME_COLUMN_WIDTH, 2, Help.Column.Overflow.SPAN),
                    new Help.Column(width - NAME_COLUMN_WIDTH, 0, Help.Column.Overflow.WRAP));
            for (String name : section.commands()) {
                Help command = help.subcommands().get(name);
                if (command != null) {
                    table.addRowValues(
                            name, command.commandSpec().usageMessage().description()[0]);
                }
            }
            text.append(help.createHeading("%n%s:%n", section.heading())).append(table);
        }
        return text.toString();
    }
}
