package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.dashboard.command.OfferedCommand;
import java.util.List;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.Model.CommandSpec;

class DashboardInterpreterTest {
    @Test
    void offeredCommandsParseAsTheDashboardAssumes() {
        for (OfferedCommand offered : OfferedCommand.values()) {
            CommandSpec command =
                    DashboardInterpreter.subcommand(offered.words()).getCommandSpec();
            assertThat(command.qualifiedName()).isEqualTo("skep " + String.join(" ", offered.words()));
            assertThat(command.subcommands())
                    .as("an operand of %s must not select a subcommand", offered)
                    .isEmpty();
            assertThat(command.findOption("--context").userObject().toString())
                    .as("only this mixin gets the browser's connection")
                    .contains("DaemonClient.context");
            assertThat(command.findOption("--dry-run") != null)
                    .as("%s has --dry-run", offered)
                    .isEqualTo(offered.hasDryRun());
            if (!offered.options().isEmpty()) {
                assertThat(command.optionsMap().entrySet())
                        .as("the options of %s", offered)
                        .map(option ->
                                option.getKey() + (option.getValue().arity().max() > 0 ? "=" : ""))
                        .containsAll(offered.options());
            }
        }
    }

    @Test
    void describesTheCommandAndItsGivenOptions() {
        assertThat(new DashboardInterpreter().description(List.of("volume", "rm", "ls", "--node", "elm")))
                .satisfiesExactly(
                        first -> assertThat(first).startsWith("Delete volumes"),
                        second -> assertThat(second).startsWith("--node: "));
    }
}
