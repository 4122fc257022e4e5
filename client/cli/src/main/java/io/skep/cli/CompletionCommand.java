package io.skep.cli;

import io.skep.cli.command.CommandContext;
import java.util.Iterator;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import picocli.AutoComplete;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** {@code skep completion}: prints the shell completion script. */
@Command(
        name = "completion",
        description = "Print the completion script for bash, zsh or PowerShell.",
        footer = "source <(skep completion bash)",
        mixinStandardHelpOptions = true)
final class CompletionCommand implements Runnable {
    private static final List<String> SHELLS = List.of("bash", "zsh", "powershell");

    /** Wraps picocli's function. The placeholders match the options with a value, and the commands before a service. */
    private static final String SERVICE_NAMES = """

    _complete_skep_services() {
      local typed='skep ' word name i
      local -a selection=()
      for ((i = 1; i < COMP_CWORD; i++)); do
        word=${COMP_WORDS[i]}
        [[ ${COMP_WORDS[i+1]} != = ]] || ((i++))
        case $typed:$word in
          *:-c|*:--context|*:-H|*:--host|*:-p|*:--project-name|*:--file|*:--project-directory) selection+=("$word" "${COMP_WORDS[++i]}") ;;
          'skep :-f') selection+=(--file "${COMP_WORDS[++i]}") ;;
          VALUE_OPTIONS) ((i++)) ;;
          *:-*) ;;
          *) typed+="$word " ;;
        esac
      done
      word=${COMP_WORDS[COMP_CWORD]}
      [[ $i == "$COMP_CWORD" && $word != -* ]] || typed=
      case $typed in
        COMMANDS)
          COMPREPLY=()
          while read -r name; do
            [[ $name != "$word"* ]] || COMPREPLY+=("$name")
          done < <("${COMP_WORDS[0]}" service names "${selection[@]}" 2>/dev/null </dev/null) ;;
        *) _complete_skep "$@" ;;
      esac
    }
    complete -F _complete_skep_services -o default skep
    """;

    private final CommandContext context;

    @Spec
    private CommandSpec spec = CommandSpec.create();

    @Parameters(paramLabel = "SHELL", completionCandidates = Shells.class, description = "bash, zsh or powershell")
    private String shell = "";

    CompletionCommand(CommandContext context) {
        this.context = context;
    }

    @Override
    public void run() {
        if (!SHELLS.contains(shell)) {
            throw new ParameterException(
                    spec.commandLine(), "unsupported shell \"" + shell + "\": use bash, zsh or powershell");
        }
        if (shell.equals("powershell")) {
            context.out().print(PowerShellCompletion.script(spec.root()));
            return;
        }
        // One script serves both shells: in zsh it loads bashcompinit.
        context.out().print(AutoComplete.bash(spec.root().name(), spec.root().commandLine()));
        List<CommandSpec> commands = withServices(spec.root()).toList();
        context.out()
                .print(SERVICE_NAMES
                        .replace(
                                "VALUE_OPTIONS",
                                commands.stream()
                                        .flatMap(command -> command.options().stream()
                                                .filter(option -> option.arity().min() > 0)
                                                .flatMap(option -> Stream.of(option.names()))
                                                .map(name -> "'" + command.qualifiedName() + " '*:" + name))
                                        .collect(Collectors.joining("|")))
                        .replace(
                                "COMMANDS",
                                commands.stream()
                                        .map(command -> "'" + command.qualifiedName() + " '"
                                                + (command.positionalParameters()
                                                                .getFirst()
                                                                .isMultiValue()
                                                        ? "*"
                                                        : ""))
                                        .collect(Collectors.joining("|"))));
    }

    /** Returns the commands whose first parameter is a service. */
    private static Stream<CommandSpec> withServices(CommandSpec command) {
        boolean takesService = command.name().equals("why")
                || command.positionalParameters().stream()
                        .limit(1)
                        .anyMatch(first -> first.paramLabel().startsWith("SERVICE"));
        return takesService
                ? Stream.of(command)
                : command.subcommands().values().stream().flatMap(each -> withServices(each.getCommandSpec()));
    }

    /** The completion candidates for SHELL. */
    static final class Shells implements Iterable<String> {
        @Override
        public Iterator<String> iterator() {
            return SHELLS.iterator();
        }
    }
}
