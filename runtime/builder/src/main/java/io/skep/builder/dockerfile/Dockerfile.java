package io.skep.builder.dockerfile;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A parsed Dockerfile.
 *
 * @param directives parser directives such as {@code syntax}, by lower-case name
 * @param escape the escape character
 * @param globals the ARG instructions before the first stage
 */
public record Dockerfile(
        String text,
        Map<String, String> directives,
        char escape,
        List<DockerfileCommand.Arg> globals,
        List<Stage> stages) {
    /** Far larger than any real Dockerfile, yet small enough to hold in memory. */
    public static final int BYTES_MAX = 4 << 20;

    private static final int STAGES_MAX = 1000;
    private static final Pattern STAGE_NAME = Pattern.compile("[a-z][a-z0-9-_.]*");

    /**
     * Parses a Dockerfile.
     *
     * @throws DockerfileException if it is invalid
     */
    public static Dockerfile parse(String text) {
        DockerfileReader.Content content = DockerfileReader.read(text);
        if (content.instructions().isEmpty()) {
            throw new DockerfileException("file with no instructions", LineRange.NONE);
        }
        List<DockerfileCommand.Arg> globals = new ArrayList<>();
        List<Stage> stages = new ArrayList<>();
        List<Stage.Entry> entries = new ArrayList<>();
        for (Instruction instruction : content.instructions()) {
            requireDecoded(instruction);
            if (instruction.keyword().equals("FROM")) {
                entries = new ArrayList<>();
                stages.add(stage(instruction, stages.size(), entries));
                continue;
            }
            DockerfileCommand command = CommandParser.parse(instruction, content.escape());
            if (!stages.isEmpty()) {
                entries.add(new Stage.Entry(command, instruction.text(), instruction.lines()));
            } else if (command instanceof DockerfileCommand.Arg arg) {
                globals.add(arg);
            } else {
                throw new DockerfileException("no build stage in current context", instruction.lines());
            }
        }
        if (stages.isEmpty()) {
            throw new DockerfileException("dockerfile contains no stages to build", LineRange.NONE);
        }
        return new Dockerfile(text, content.directives(), content.escape(), List.copyOf(globals), List.copyOf(stages));
    }

    private static void requireDecoded(Instruction instruction) {
        Stream.concat(
                        Stream.of(instruction.text()),
                        instruction.heredocs().stream().map(Heredoc::content))
                .flatMap(text -> SourceText.encodingError(text).stream())
                .findFirst()
                .ifPresent(error -> {
                    throw DockerfileException.at(instruction, error);
                });
    }

    /** Parses an ONBUILD trigger of a base image. */
    public static List<Stage.Entry> parseTrigger(String text) {
        List<Stage.Entry> entries = new ArrayList<>();
        for (Instruction instruction : DockerfileReader.read(text).instructions()) {
            entries.add(new Stage.Entry(
                    CommandParser.parse(instruction, '\\'), "ONBUILD " + instruction.text(), LineRange.NONE));
        }
        return entries;
    }

    private static Stage stage(Instruction from, int index, List<Stage.Entry> entries) {
        if (index == STAGES_MAX) {
            throw DockerfileException.at(from, "too many build stages: the limit is " + STAGES_MAX);
        }
        InstructionFlags flags =
                new InstructionFlags(from, java.util.Set.of("platform"), java.util.Set.of(), java.util.Set.of());
        List<String> words = WordSplitter.splitAtWhitespace(from.rest());
        boolean named = words.size() == 3 && words.get(1).equalsIgnoreCase("AS");
        if (words.size() != 1 && !named) {
            throw DockerfileException.at(from, "FROM requires either one or three arguments");
        }
        String name = named ? words.get(2).toLowerCase(Locale.ROOT) : "";
        if (named && !STAGE_NAME.matcher(name).matches()) {
            throw DockerfileException.at(
                    from,
                    "invalid name for build stage: \"" + words.get(2)
                            + "\", name can't start with a number or contain symbols");
        }
        return new Stage(index, name, words.getFirst(), flags.get("platform"), from.text(), from.lines(), entries);
    }
}
