package io.skep.build.dockerfile;

import io.skep.build.dockerfile.Command.Pair;
import io.skep.build.dockerfile.Command.Program;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;

/** Parses an instruction into a {@link Command}. Error messages match BuildKit's. */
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

    static Command parse(Instruction instruction, char escape) {
        return new CommandParser(instruction, escape).command();
    }

    private DockerfileException fault(String text) {
        return DockerfileException.at(instruction, text);
    }

    /** Syntax errors are reported without a line number in the message. */
    private DockerfileException unplaced(String text) {
        return new DockerfileException(text, instruction.lines());
    }

    private Command command() {
        String keyword = instruction.keyword();
        if (!Set.of("RUN", "COPY", "ADD", "HEALTHCHECK").contains(keyword) && KEYWORDS.contains(keyword)) {
            Flags.none(instruction);
        }
        return switch (keyword) {
            case "ARG" -> new Command.Arg(arguments());
            case "ENV" -> new Command.Env(pairs());
            case "LABEL" -> new Command.Label(pairs());
            case "RUN" -> run();
            case "COPY", "ADD" -> copy(keyword.equals("ADD"));
            case "CMD" -> new Command.Cmd(program());
            case "ENTRYPOINT" -> new Command.Entrypoint(program());
            case "SHELL" ->
                new Command.Shell(array(instruction.rest())
                        .filter(words -> !words.isEmpty())
                        .orElseThrow(() -> fault("SHELL requires the arguments to be in JSON form")));
            case "WORKDIR" -> new Command.Workdir(one());
            case "USER" -> new Command.User(one());
            case "STOPSIGNAL" -> new Command.StopSignal(one());
            case "MAINTAINER" -> new Command.Maintainer(one());
            case "EXPOSE" -> new Command.Expose(several(Words.plain(instruction.rest())));
            case "VOLUME" -> volume();
            case "HEALTHCHECK" -> healthcheck();
            case "ONBUILD" -> onBuild();
            default -> throw fault("unknown instruction: " + keyword + Suggestion.of(keyword, KEYWORDS));
        };
    }

    private Optional<List<String>> array(String text) {
        try {
            return TextArray.parse(text);
        } catch (IllegalArgumentException e) {
            throw unplaced(String.valueOf(e.getMessage()));
        }
    }

    private String one() {
        if (instruction.rest().isEmpty()) {
            throw fault(instruction.keyword() + " requires exactly one argument");
        }
        return instruction.rest();
    }

    private List<String> several(List<String> words) {
        if (words.isEmpty()) {
            throw fault(instruction.keyword() + " requires at least one argument");
        }
        return words;
    }

    private Command volume() {
        List<String> paths = several(array(instruction.rest()).orElseGet(() -> Words.plain(instruction.rest())));
        if (paths.stream().anyMatch(String::isBlank)) {
            throw fault("VOLUME specified can not be an empty string");
        }
        return new Command.Volume(paths);
    }

    private List<Pair> arguments() {
        List<Pair> arguments = new ArrayList<>();
        for (String word : several(Words.split(instruction.rest(), escape))) {
            int equals = word.indexOf('=');
            if (equals == 0) {
                throw fault("ARG names can not be blank");
            }
            arguments.add(
                    equals < 0
                            ? new Pair(word, null)
                            : new Pair(word.substring(0, equals), word.substring(equals + 1)));
        }
        return List.copyOf(arguments);
    }

    private List<Pair> pairs() {
        String keyword = instruction.keyword();
        List<String> words = several(Words.split(instruction.rest(), escape));
        if (words.getFirst().indexOf('=') < 0) {
            // The old form: a name, and all the rest is its value.
            String[] parts = instruction.rest().split("\\s+", 2);
            if (parts.length < 2) {
                throw unplaced(keyword + " must have two arguments");
            }
            return List.of(new Pair(parts[0], parts[1]));
        }
        List<Pair> pairs = new ArrayList<>();
        for (String word : words) {
            int equals = word.indexOf('=');
            if (equals < 0) {
                throw unplaced("Syntax error - can't find = in \"" + word + "\". Must be of the form: name=value");
            }
            if (equals == 0) {
                throw fault(keyword + " names can not be blank");
            }
            pairs.add(new Pair(word.substring(0, equals), word.substring(equals + 1)));
        }
        return List.copyOf(pairs);
    }

    private Program program() {
        Optional<List<String>> array = array(instruction.rest());
        return array.map(words -> new Program(false, words)).orElseGet(() -> line(instruction.rest()));
    }

    private static Program line(String text) {
        return text.isEmpty() ? new Program(false, List.of()) : new Program(true, List.of(text));
    }

    private Command run() {
        Flags flags = new Flags(instruction, Set.of("network"), Set.of(), Set.of("mount"));
        Program program = program();
        if (program.words().isEmpty()) {
            throw fault("RUN requires at least one argument");
        }
        String network = flags.optional("network").orElse("default");
        if (!Set.of("default", "none", "host").contains(network)) {
            throw fault("invalid network mode \"" + network + "\"");
        }
        return new Command.Run(program, instruction.heredocs(), flags.list("mount"), network);
    }

    private Command copy(boolean add) {
        // The flag link asks for a layer that can be put on another base. What comes of it is the same as without, as
        // it is
        // on a Docker Engine without containerd's image store: so nobody needs to know of it.
        Flags flags = add
                ? new Flags(
                        instruction,
                        Set.of("chown", "chmod", "checksum"),
                        Set.of("link", "keep-git-dir", "unpack"),
                        Set.of("exclude"))
                : new Flags(
                        instruction, Set.of("from", "chown", "chmod"), Set.of("link", "parents"), Set.of("exclude"));
        List<String> words =
                new ArrayList<>(array(instruction.rest()).orElseGet(() -> Words.split(instruction.rest(), escape)));
        if (words.size() < 2) {
            throw fault(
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
            throw fault("invalid " + instruction.keyword() + " destination: " + target);
        }
        return new Command.Copy(
                add,
                List.copyOf(words),
                instruction.heredocs(),
                target,
                flags.text("from"),
                flags.text("chown"),
                flags.text("chmod"),
                flags.isOn("parents"),
                flags.list("exclude"),
                flags.text("checksum"),
                flags.isOn("keep-git-dir"),
                flags.choice("unpack"));
    }

    private Command healthcheck() {
        Flags flags = new Flags(
                instruction,
                Set.of("interval", "timeout", "start-period", "start-interval", "retries"),
                Set.of(),
                Set.of());
        String[] parts = instruction.rest().split("\\s+", 2);
        String kind = parts[0].toUpperCase(Locale.ROOT);
        String rest = parts.length > 1 ? parts[1] : "";
        List<String> test = new ArrayList<>();
        switch (kind) {
            case "" -> throw fault("HEALTHCHECK requires at least one argument");
            case "NONE" -> {
                if (!rest.isEmpty()) {
                    throw fault("HEALTHCHECK NONE takes no arguments");
                }
                test.add("NONE");
            }
            case "CMD" -> {
                Optional<List<String>> array = array(rest);
                test.add(array.isPresent() ? "CMD" : "CMD-SHELL");
                test.addAll(array.orElseGet(() -> rest.isEmpty() ? List.of() : List.of(rest)));
                if (test.size() == 1) {
                    throw fault("Missing command after HEALTHCHECK CMD");
                }
            }
            default -> throw fault("Unknown type \"" + kind + "\" in HEALTHCHECK (try CMD)");
        }
        return new Command.Healthcheck(
                List.copyOf(test),
                duration(flags, "interval"),
                duration(flags, "timeout"),
                duration(flags, "start-period"),
                duration(flags, "start-interval"),
                retries(flags.text("retries")));
    }

    private long duration(Flags flags, String name) {
        String text = flags.text(name);
        try {
            long nanos = text.isEmpty() ? 0 : GoDuration.parse(text);
            if (nanos != 0 && nanos < INTERVAL_NANOS_MIN) {
                throw fault("Interval \"" + name + "\" cannot be less than 1ms");
            }
            return nanos;
        } catch (IllegalArgumentException e) {
            throw fault(String.valueOf(e.getMessage()));
        }
    }

    private int retries(String text) {
        try {
            int retries = text.isEmpty() ? 0 : Integer.parseInt(text);
            if (retries < 0) {
                throw fault("--retries cannot be negative (" + retries + ")");
            }
            return retries;
        } catch (NumberFormatException e) {
            throw fault("strconv.ParseInt: parsing \"" + text + "\": invalid syntax");
        }
    }

    private Command onBuild() {
        String trigger = one().split("\\s+", 2)[0].toUpperCase(Locale.ROOT);
        switch (trigger) {
            case "ONBUILD" -> throw fault("Chaining ONBUILD via `ONBUILD ONBUILD` isn't allowed");
            case "MAINTAINER", "FROM" -> throw fault(trigger + " isn't allowed as an ONBUILD trigger");
            default -> {
                // What it asks for is found out when it is used, as Docker does.
            }
        }
        StringBuilder text = new StringBuilder(instruction.rest());
        for (Heredoc heredoc : instruction.heredocs()) {
            text.append('\n').append(heredoc.content()).append(heredoc.name());
        }
        return new Command.OnBuild(text.toString());
    }
}
