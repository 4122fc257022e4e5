package io.skep.architecture.contract;

import io.skep.api.contract.Contract;
import io.skep.cli.command.CommandContext;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Locale;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Model.ArgSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Model.PositionalParamSpec;

/** Describes the commands of {@code skep} under each of their names, including hidden commands and flags. */
final class CommandFacts {
    private CommandFacts() {}

    static void addTo(Contract contract) throws ReflectiveOperationException {
        Method factory = io.skep.cli.Main.class.getDeclaredMethod("commandLine", CommandContext.class, String[].class);
        factory.setAccessible(true);
        add(contract, "skep", (CommandLine) factory.invoke(null, CommandContext.system(), new String[0]));
    }

    static void add(Contract contract, String name, CommandLine command) {
        List<String> facts = new ArrayList<>();
        List<String> required = new ArrayList<>();
        for (ArgSpec argument : command.getCommandSpec().args()) {
            List<String> names = names(argument);
            facts.add(names.getFirst() + " " + type(argument));
            names.stream().skip(1).forEach(each -> facts.add(each + " is " + names.getFirst()));
            Class<?> type = argument.auxiliaryTypes()[0];
            if (type.isEnum()) {
                Stream.of(type.getEnumConstants())
                        .forEach(value -> facts.add(names.getFirst() + " accepts "
                                + value.toString().toLowerCase(Locale.ROOT)));
            }
            if (argument instanceof OptionSpec option && option.negatable()) {
                facts.add(names.getFirst() + " is negatable");
            }
            if (argument.required()) {
                required.add(names.getFirst());
            }
        }
        // One fact for all, because a new required argument breaks callers too.
        facts.add("requires " + new TreeSet<>(required));
        contract.add(name, facts);
        new TreeMap<>(command.getSubcommands()).forEach((word, each) -> add(contract, name + " " + word, each));
    }

    /** Returns the first long name first. */
    private static List<String> names(ArgSpec argument) {
        return argument instanceof OptionSpec option
                ? Stream.of(option.names())
                        .sorted(Comparator.comparing(name -> !name.startsWith("--")))
                        .toList()
                : List.of("argument " + ((PositionalParamSpec) argument).index().min());
    }

    private static String type(ArgSpec argument) {
        String type = switch (argument.auxiliaryTypes()[0].getSimpleName()) {
            case "boolean", "Boolean" -> "boolean";
            case "int", "Integer", "long", "Long" -> "integer";
            case "double", "Double", "BigDecimal" -> "number";
            case "Duration" -> "duration";
            default -> "string";
        };
        return type + ", arity " + argument.arity()
                + (argument.isMultiValue() ? ", repeatable" : "")
                + (argument.splitRegex().isEmpty() ? "" : ", split at " + argument.splitRegex());
    }
}
