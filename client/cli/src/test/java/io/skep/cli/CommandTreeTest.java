package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.Writer;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine;
import picocli.CommandLine.Help;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParseResult;

/** Checks the conventions that every command follows. */
class CommandTreeTest {
    /** Commands that print only progress, logs or a script, and therefore have no {@code --format}. */
    private static final List<String> NOT_REPORTS = List.of(
            "access enable",
            "access disable",
            "access grant",
            "access revoke",
            "access socket",
            "app exec",
            "app start",
            "app stop",
            "app restart",
            "app move",
            "app rollback",
            "app forget",
            "app name",
            "app probe",
            "app policy",
            "app restore",
            "address set",
            "address unset",
            "proxy up",
            "proxy down",
            "proxy ca",
            "proxy retry",
            "proxy acme set",
            "proxy acme unset",
            "backup create",
            "backup configure",
            "backup accept",
            "backup include",
            "backup exclude",
            "backup cancel",
            "backup sheet",
            "certs init",
            "certs server",
            "certs client",
            "certs fleet",
            "certs renew",
            "cluster init",
            "cluster apply",
            "cluster add",
            "cluster shutdown",
            "cluster leave",
            "cluster reset",
            "completion",
            "cp",
            "exec",
            "forward",
            "run",
            "dashboard up",
            "dashboard down",
            "dashboard revoke",
            "up",
            "down",
            "image pull",
            "image prune",
            "job logs",
            "job run",
            "update run",
            "net rotate-keys",
            "net create",
            "net rm",
            "node pause",
            "node resume",
            "node drain",
            "node promote",
            "node demote",
            "node rm",
            "node prune",
            "service scale",
            "service update",
            "service rollback",
            "service rm",
            "swarm init",
            "swarm join-token",
            "swarm join",
            "swarm leave",
            "swarm unlock",
            "swarm unlock-key",
            "swarm update",
            "swarm ca",
            "secret create",
            "secret rm",
            "config create",
            "config rm",
            "registry login",
            "start",
            "stop",
            "restart",
            "user add",
            "user import",
            "user rename",
            "user rm",
            "user role",
            "cluster connect",
            "cluster reboot",
            "proxy route add",
            "proxy route rm",
            "notify add",
            "notify rm",
            "notify test",
            "registry up",
            "registry down",
            "registry restore",
            "registry rm",
            "stack deploy",
            "stack fetch",
            "stack follow",
            "stack recipient",
            "stack sync",
            "stack unfollow",
            "stack rm",
            "stack rollback",
            "volume adopt",
            "volume create",
            "volume download",
            "volume export",
            "volume import",
            "volume move",
            "volume release",
            "volume rename",
            "volume repair",
            "volume replicate",
            "volume restore",
            "volume rm");

    private static CommandLine skep(String... arguments) {
        return Main.commandLine(CliRun.context(Writer.nullWriter(), Writer.nullWriter()), arguments);
    }

    private static Stream<CommandSpec> visible(CommandLine command) {
        return Stream.concat(
                        Stream.of(command.getCommandSpec()),
                        command.getSubcommands().values().stream().flatMap(CommandTreeTest::visible))
                .filter(spec -> !spec.usageMessage().hidden());
    }

    private static List<CommandSpec> leaves() {
        return visible(skep()).filter(spec -> spec.subcommands().isEmpty()).toList();
    }

    private static List<String> arguments(String example) {
        return List.of(example.replaceAll("^.*?skep |\\)$", "").split(" ", -1));
    }

    /** Returns the last subcommand with its options set, without running it. */
    private static CommandSpec parse(List<String> words) {
        String[] arguments = words.toArray(String[]::new);
        ParseResult parsed = skep(arguments).parseArgs(arguments);
        GlobalOptions.passToSubcommand(parsed);
        return parsed.asCommandLineList().getLast().getCommandSpec();
    }

    @Test
    void everyHelpHasExamplesThatParse() {
        visible(skep()).forEach(command -> {
            String[] examples = command.usageMessage().footer();
            assertThat(examples).as(command.qualifiedName()).isNotEmpty();
            assertThat(command.commandLine().getUsageMessage(Help.Ansi.OFF))
                    .contains("Examples:")
                    .contains(examples);
            for (String example : examples) {
                assertThat(parse(arguments(example)).qualifiedName()).startsWith(command.qualifiedName());
            }
        });
    }

    @Test
    void everyReportHasAFormatOption() {
        assertThat(leaves())
                // These have the options of Docker Compose.
                .filteredOn(command -> !command.qualifiedName().startsWith("skep compose "))
                .filteredOn(command -> command.findOption("--format") == null)
                .map(command -> command.qualifiedName().substring("skep ".length()))
                .containsExactlyInAnyOrderElementsOf(NOT_REPORTS);
    }

    @Test
    void topLevelHelpListsEachVisibleCommandOnce() {
        String help = CliRun.of("--help").out();
        skep().getSubcommands()
                .forEach((name, command) -> assertThat(help.lines())
                        .as(name)
                        .filteredOn(line -> line.startsWith("  " + name + " "))
                        .hasSize(command.getCommandSpec().usageMessage().hidden() ? 0 : 1));
    }

    @Test
    void topLevelHelpLeadsWithTheCommandsOfDailyUse() {
        String firstSection = CliRun.of("--help").out().split("\n\n", -1)[1];

        assertThat(firstSection).startsWith("Look after a server and its apps:\n  status ");
        assertThat(firstSection.lines())
                .filteredOn(line -> line.matches(" {2}\\w.*"))
                .hasSize(12);
    }

    @Test
    void connectionOptionsWorkAtEveryDepth() {
        for (CommandSpec command : leaves()) {
            if (command.findOption("--context") == null) {
                assertThat(command.qualifiedName())
                        .matches(
                                "skep ((certs|cluster|daemon) .*|backup verify|stack config|user import|completion|up|down)");
                continue;
            }
            for (int depth = 0; depth <= arguments(command.qualifiedName()).size(); depth++) {
                List<String> words =
                        new ArrayList<>(arguments(command.usageMessage().footer()[0]));
                words.addAll(depth, List.of("--context", "backup", "-H", "ssh://oak"));
                CommandSpec parsed = parse(words);
                assertThat(parsed.findOption("--context").<String>getValue())
                        .as("%s", words)
                        .isEqualTo("backup");
                assertThat(parsed.findOption("--host").<String>getValue())
                        .as("%s", words)
                        .isEqualTo("ssh://oak");
            }
        }
    }

    @Test
    void theLastContextWins() {
        for (String line :
                List.of("skep -c a volume --context=b ls", "skep -ca volume ls -c b", "skep -c b stack deploy -c a")) {
            assertThat(parse(arguments(line)).findOption("--context").<String>getValue())
                    .as(line)
                    .isEqualTo("b");
        }
    }

    @Test
    void localCommandsRejectConnectionOptions() {
        for (String line : List.of(
                "--context a certs show",
                "certs --context a show",
                "certs show --context=a",
                "--host a certs client anna",
                "cluster status -H a",
                "stack --context a config",
                "-H a daemon config",
                "daemon config --context a",
                "doctor --context a",
                "-H a doctor",
                "up --context a")) {
            CliRun run = CliRun.of(line);
            assertThat(run.code()).as(line).isEqualTo(2);
            assertThat(run.err()).as(line).contains("does not apply to").hasLineCount(1);
        }
    }

    @Test
    void doctorPassesEachHostToTheDaemonConfiguration() {
        assertThat(CliRun.of("doctor -H bad://first -H unix:///run/second.sock").err())
                .contains("bad://first");
    }

    @Test
    void aRemovedCommandNamesItsSuccessorAlsoWithArgumentsOrHelp() {
        RemovedCommands.SUCCESSORS.forEach((removed, successor) -> {
            for (String more : List.of("", " shop --yes", " --help")) {
                CliRun run = CliRun.of(removed.substring("skep ".length()) + more);
                assertThat(run.err())
                        .as(removed + more)
                        .isEqualTo("skep: \"" + removed + "\" was removed; use \"" + successor + "\"\n");
                assertThat(run.code()).isEqualTo(2);
            }
            assertThat(CliRun.of(successor.substring("skep ".length()) + " --help")
                            .out())
                    .startsWith("Usage: " + successor.replace(" --format json", ""));
        });
    }
}
