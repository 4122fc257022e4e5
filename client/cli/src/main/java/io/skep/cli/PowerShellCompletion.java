package io.skep.cli;

import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;

/** Writes the script that completes subcommands and options in PowerShell, which picocli does not support. */
final class PowerShellCompletion {
    private PowerShellCompletion() {}

    static String script(CommandSpec skep) {
        return """
            Register-ArgumentCompleter -Native -CommandName skep -ScriptBlock {
                param($word, $command, $cursor)
                $words = @{
            %s
                }
                $typed = 'skep'
                foreach ($element in $command.CommandElements | Select-Object -Skip 1) {
                    if ($element.Extent.EndOffset -lt $cursor -and $words.ContainsKey("$typed $element")) {
                        $typed = "$typed $element"
                    }
                }
                $words[$typed].Split(' ') | Where-Object { $_.StartsWith($word) -and ($word -or -not $_.StartsWith('-')) }
            }
            """.formatted(entries(skep).collect(Collectors.joining("\n")));
    }

    private static Stream<String> entries(CommandSpec command) {
        List<CommandSpec> subcommands = command.subcommands().values().stream()
                .map(CommandLine::getCommandSpec)
                .filter(each -> !each.usageMessage().hidden())
                .distinct()
                .toList();
        String words = Stream.concat(
                        subcommands.stream().map(CommandSpec::name),
                        command.options().stream()
                                .filter(option -> !option.hidden())
                                .map(OptionSpec::longestName))
                .collect(Collectors.joining(" "));
        return Stream.concat(
                Stream.of("        '" + command.qualifiedName() + "' = '" + words + "'"),
                subcommands.stream().flatMap(PowerShellCompletion::entries));
    }
}
