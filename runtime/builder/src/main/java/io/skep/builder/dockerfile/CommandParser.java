package io.skep.builder.dockerfile;

import io.skep.builder.dockerfile.DockerfileCommand.CommandLine;
import io.skep.builder.dockerfile.DockerfileCommand.KeyValue;
import io.skep.common.text.GoDuration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** Parses an instruction into a {@link DockerfileCommand}. Error messages match BuildKit's. */
final class CommandParser {
    static final List<String> KEYWORDS = List.of(
            "ADD",
            "ARG",
            "CMD",
            "COPY",
            "ENTRYPOINT",
            "ENV",
            "EXPOSE",
            "FROM",
            "HEALTHCHECK",
            "LABEL",
            "MAINTAINER",
            "ONBUILD",
            "RUN",
            "SHELL",
            "STOPSIGNAL",
            "USER",
            "VOLUME",
            "WORKDIR");
    private static final long INTERVAL_NANOS_MIN = 1_000_000;

    private final Instruction instruction;
    private final char escape;

    private CommandParser(Instruction instruction, char escape) {
        this.instruction = instruction;
        this.escape = escape;
    }

    static DockerfileCommand parse(Instruction instruction, char escape) {
        return new CommandParser(instruction, escape).command();
    }

    private DockerfileException error(String text) {
        return DockerfileException.at(instruction, text);
    }

    /** Syntax errors are reported without a line number in the message. */
    private DockerfileException errorWithoutLine(String text) {
        return new DockerfileException(text, instruction.lines());
    }

    private DockerfileCommand command() {
        String keyword = instruction.keyword();
        if (!Set.of("RUN", "COPY", "ADD", "HEALTHCHECK").contains(keyword) && KEYWORDS.contains(keyword)) {
            InstructionFlags.requireNone(instruction);
        }
        return switch (keyword) {
            case "ARG" -> new DockerfileCommand.Arg(arguments());
            case "ENV" -> new DockerfileCommand.Env(pairs());
            case "LABEL" -> new DockerfileCommand.Label(pairs());
            case "RUN" -> run();
            case "COPY", "ADD" -> copy(keyword.equals("ADD"));
            case "CMD" -> new DockerfileCommand.Cmd(commandLine());
            case "ENTRYPOINT" -> new DockerfileCommand.Entrypoint(commandLine());
            case "SHELL" ->
                new DockerfileCommand.Shell(array(instruction.rest())
                        .filter(words -> !words.isEmpty())
                        .orElseThrow(() -> error("SHELL requires the arguments to be in JSON form")));
            case "WORKDIR" -> new DockerfileCommand.Workdir(singleArgument());
            case "USER" -> new DockerfileCommand.User(singleArgument());
            case "STOPSIGNAL" -> new DockerfileCommand.StopSignal(singleArgument());
            case "MAINTAINER" -> new DockerfileCommand.Maintainer(singleArgument());
            case "EXPOSE" ->
                new DockerfileCommand.Expose(requireArguments(WordSplitter.splitAtWhitespace(instruction.rest())));
            case "VOLUME" -> volume();
            case "HEALTHCHECK" -> healthcheck();
            case "ONBUILD" -> onBuild();
            default -> throw error("unknown instruction: " + keyword + SpellingSuggestion.of(keyword, KEYWORDS));
        };
    }

    private Optional<List<String>> array(String text) {
        try {
            return JsonStringArray.parse(text);
        } catch (IllegalArgumentException e) {
            throw errorWithoutLine(String.valueOf(e.getMessage()));
        }
    }

    private String singleArgument() {
        if (instruction.rest().isEmpty()) {
            throw error(instruction.keyword() + " requires exactly one argument");
        }
        return instruction.rest();
    }

    private List<String> requireArguments(List<String> words) {
        if (words.isEmpty()) {
            throw error(instruction.keyword() + " requires at least one argument");
        }
        return words;
    }

    private DockerfileCommand volume() {
        List<String> paths = requireArguments(
                array(instruction.rest()).orElseGet(() -> WordSplitter.splitAtWhitespace(instruction.rest())));
        if (paths.stream().anyMatch(String::isBlank)) {
            throw error("VOLUME specified can not be an empty string");
        }
        return new DockerfileCommand.Volume(paths);
    }

    private List<KeyValue> arguments() {
        List<KeyValue> arguments = new ArrayList<>();
        for (String word : requireArguments(WordSplitter.split(instruction.rest(), escape))) {
            int equals = word.indexOf('=');
            if (equals == 0) {
                throw error("ARG names can not be blank");
            }
            arguments.add(
                    equals < 0
                            ? new KeyValue(word, null)
                            : new KeyValue(word.substring(0, equals), word.substring(equals + 1)));
        }
        return List.copyOf(arguments);
    }

    private List<KeyValue> pairs() {
        String keyword = instruction.keyword();
        List<String> words = requireArguments(WordSplitter.split(instruction.rest(), escape));
        if (words.getFirst().indexOf('=') < 0) {
            // Legacy form: the first word is the name, and the rest of the line is the value.
            String[] parts = instruction.rest().split("\\s+", 2);
            if (parts.length < 2) {
                throw errorWithoutLine(keyword + " must have two arguments");
            }
            return List.of(new KeyValue(parts[0], parts[1]));
        }
        List<KeyValue> pairs = new ArrayList<>();
        for (String word : words) {
            int equals = word.indexOf('=');
            if (equals < 0) {
                throw errorWithoutLine(
                        "Syntax error - can't find = in \"" + word + "\". Must be of the form: name=value");
            }
            if (equals == 0) {
                throw error(keyword + " names can not be blank");
            }
            pairs.add(new KeyValue(word.substring(0, equals), word.substring(equals + 1)));
        }
        return List.copyOf(pairs);
    }

    private CommandLine commandLine() {
        Optional<List<String>> array = array(instruction.rest());
        return array.map(words -> new CommandLine(false, words)).orElseGet(() -> shellForm(instruction.rest()));
    }

    private static CommandLine shellForm(String text) {
        return text.isEmpty() ? new CommandLine(false, List.of()) : new CommandLine(true, List.of(text));
    }

    private DockerfileCommand run() {
        InstructionFlags flags = new InstructionFlags(instruction, Set.of("network"), Set.of(), Set.of("mount"));
        CommandLine program = commandLine();
        if (program.words().isEmpty()) {
            throw error("RUN requires at least one argument");
        }
        String network = flags.optional("network").orElse("default");
        if (!Set.of("default", "none", "host").contains(network)) {
            throw error("invalid network mode \"" + network + "\"");
        }
        return new DockerfileCommand.Run(program, instruction.heredocs(), flags.list("mount"), network);
    }

    private DockerfileCommand copy(boolean add) {
        // --link requests a layer that can be rebased. It is accepted and ignored: the result is the same, as on a
        // Docker Engine without the containerd image store.
        InstructionFlags flags = add
                ? new InstructionFlags(
                        instruction,
                        Set.of("chown", "chmod", "checksum"),
                        Set.of("link", "keep-git-dir", "unpack"),
                        Set.of("exclude"))
                : new InstructionFlags(
                        instruction, Set.of("from", "chown", "chmod"), Set.of("link", "parents"), Set.of("exclude"));
        List<String> words = new ArrayList<>(
                array(instruction.rest()).orElseGet(() -> WordSplitter.split(instruction.rest(), escape)));
        if (words.size() < 2) {
            throw error(
                    words.isEmpty()
                            ? instruction.keyword() + " requires at least two arguments, but none was provided"
                            : instruction.keyword()
                                    + " requires at least two arguments, but only one was provided. Destination could not be determined");
        }
        String target = words.removeLast();
        if (!instruction.heredocs().isEmpty()) {
            words.removeIf(word -> word.startsWith("<<"));
        }
        if (target.startsWith("<<") && !instruction.heredocs().isEmpty()) {
            throw error("invalid " + instruction.keyword() + " destination: " + target);
        }
        return new DockerfileCommand.Copy(
                add,
                List.copyOf(words),
                instruction.heredocs(),
                target,
                flags.get("from"),
                flags.get("chown"),
                flags.get("chmod"),
                flags.isEnabled("parents"),
                flags.list("exclude"),
                flags.get("checksum"),
                flags.isEnabled("keep-git-dir"),
                flags.optionalBoolean("unpack"));
    }

    private DockerfileCommand healthcheck() {
        InstructionFlags flags = new InstructionFlags(
                instruction,
                Set.of("interval", "timeout", "start-period", "start-interval", "retries"),
                Set.of(),
                Set.of());
        String[] parts = instruction.rest().split("\\s+", 2);
        String kind = parts[0].toUpperCase(Locale.ROOT);
        String rest = parts.length > 1 ? parts[1] : "";
        List<String> test = new ArrayList<>();
        switch (kind) {
            case "" -> throw error("HEALTHCHECK requires at least one argument");
            case "NONE" -> {
                if (!rest.isEmpty()) {
                    throw error("HEALTHCHECK NONE takes no arguments");
                }
                test.add("NONE");
            }
            case "CMD" -> {
                Optional<List<String>> array = array(rest);
                test.add(array.isPresent() ? "CMD" : "CMD-SHELL");
                test.addAll(array.orElseGet(() -> rest.isEmpty() ? List.of() : List.of(rest)));
                if (test.size() == 1) {
                    throw error("Missing command after HEALTHCHECK CMD");
                }
            }
            default -> throw error("Unknown type \"" + kind + "\" in HEALTHCHECK (try CMD)");
        }
        return new DockerfileCommand.Healthcheck(
                List.copyOf(test),
                duration(flags, "interval"),
                duration(flags, "timeout"),
                duration(flags, "start-period"),
                duration(flags, "start-interval"),
                retries(flags.get("retries")));
    }

    private long duration(InstructionFlags flags, String name) {
        String text = flags.get(name);
        try {
            long nanos = text.isEmpty() ? 0 : GoDuration.parse(text);
            if (nanos != 0 && nanos < INTERVAL_NANOS_MIN) {
                throw error("Interval \"" + name + "\" cannot be less than 1ms");
            }
            return nanos;
        } catch (IllegalArgumentException e) {
            throw error(String.valueOf(e.getMessage()));
        }
    }

    private int retries(String text) {
        try {
            int retries = text.isEmpty() ? 0 : Integer.parseInt(text);
            if (retries < 0) {
                throw error("--retries cannot be negative (" + retries + ")");
            }
            return retries;
        } catch (NumberFormatException e) {
            throw error("strconv.ParseInt: parsing \"" + text + "\": invalid syntax");
        }
    }

    private DockerfileCommand onBuild() {
        String trigger = singleArgument().split("\\s+", 2)[0].toUpperCase(Locale.ROOT);
        switch (trigger) {
            case "ONBUILD" -> throw error("Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
            case "MAINTAINER", "FROM" -> throw error(trigger + " isn't allowed as an ONBUILD trigger");
            default -> {
                // As in Docker, the trigger is validated only when it runs.
            }
        }
        StringBuilder text = new StringBuilder(instruction.rest());
        for (Heredoc heredoc : instruction.heredocs()) {
            text.append('\n').append(heredoc.content()).append(heredoc.name());
        }
        return new DockerfileCommand.OnBuild(text.toString());
    }
}
