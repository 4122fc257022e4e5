package io.skep.builder.dockerfile;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.builder.dockerfile.DockerfileCommand.CommandLine;
import io.skep.builder.dockerfile.DockerfileCommand.KeyValue;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Tests that parsing and error messages match BuildKit 0.25. */
final class DockerfileTest {
    private static List<DockerfileCommand> commands(String text) {
        return Dockerfile.parse("FROM bb\n" + text).stages().getFirst().entries().stream()
                .map(Stage.Entry::command)
                .toList();
    }

    private static DockerfileCommand command(String text) {
        List<DockerfileCommand> commands = commands(text);
        assertThat(commands).hasSize(1);
        return commands.getFirst();
    }

    @Test
    void joinsContinuationLinesAndSkipsComments() {
        assertThat(command("""
                run echo a \\
                  # a comment

                  b \\\s\s
                c\r
                """))
                .isEqualTo(new DockerfileCommand.Run(
                        new CommandLine(true, List.of("echo a   b c")), List.of(), List.of(), "default"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"[ 1 -eq 1 ]", "['a']", "[\"a\",]", "[\"a\"] b", "[\"c:\\d\"]"})
    void invalidJsonIsShellForm(String line) {
        assertThat(command("RUN " + line))
                .isEqualTo(new DockerfileCommand.Run(
                        new CommandLine(true, List.of(line)), List.of(), List.of(), "default"));
    }

    @Test
    void honorsEscapeDirective() {
        Dockerfile file = Dockerfile.parse("# escape=`\n# syntax=docker/dockerfile:1\nFROM bb\nRUN dir c:\\ `\n b\n");

        assertThat(file.escape()).isEqualTo('`');
        assertThat(file.directives()).containsEntry("syntax", "docker/dockerfile:1");
        assertThat(file.stages().getFirst().entries().getFirst().command())
                .isEqualTo(new DockerfileCommand.Run(
                        new CommandLine(true, List.of("dir c:\\  b")), List.of(), List.of(), "default"));
    }

    @Test
    void acceptsDirectivesOnlyAtTop() {
        assertThat(Dockerfile.parse("\n# escape=`\nFROM bb\n").escape()).isEqualTo('\\');
        assertThat(Dockerfile.parse("# a comment\n# escape=`\nFROM bb\n").escape())
                .isEqualTo('\\');
        assertThat(Dockerfile.parse("# unknown=1\n# escape=`\nFROM bb\n").escape())
                .isEqualTo('`');
    }

    @Test
    void parsesHeredocs() {
        DockerfileCommand.Run run = (DockerfileCommand.Run) command("""
                RUN <<EOF cat <<-"END" >x
                a $b
                EOF
                \t\tindented
                \tEND
                """);
        assertThat(run.heredocs())
                .containsExactly(new Heredoc("EOF", true, "a $b\n"), new Heredoc("END", false, "indented\n"));

        DockerfileCommand.Copy copy = (DockerfileCommand.Copy) command("COPY f <<A <<B /d/\n1\nA\n2\nB\n");
        assertThat(copy.sources()).containsExactly("f");
        assertThat(copy.heredocs()).extracting(Heredoc::content).containsExactly("1\n", "2\n");
        assertThat(copy.target()).isEqualTo("/d/");

        assertThat(((DockerfileCommand.Run) command("RUN echo '<<EOF' 1<<2\n2\n")).heredocs())
                .hasSize(1);
    }

    @Test
    void parsesKeyValuePairs() {
        assertThat(command("ENV A=1 B=\"x y\" C=x\\ y D='q\"q' F="))
                .isEqualTo(new DockerfileCommand.Env(List.of(
                        new KeyValue("A", "1"),
                        new KeyValue("B", "\"x y\""),
                        new KeyValue("C", "x\\ y"),
                        new KeyValue("D", "'q\"q'"),
                        new KeyValue("F", ""))));
        assertThat(command("ENV K v with  spaces"))
                .isEqualTo(new DockerfileCommand.Env(List.of(new KeyValue("K", "v with  spaces"))));
        assertThat(command("ARG A B=2"))
                .isEqualTo(new DockerfileCommand.Arg(List.of(new KeyValue("A", null), new KeyValue("B", "2"))));
    }

    @Test
    void distinguishesExecFormFromShellForm() {
        assertThat(command("CMD [\"a\", \"b \\u0041\\n\"]"))
                .isEqualTo(new DockerfileCommand.Cmd(new CommandLine(false, List.of("a", "b A\n"))));
        assertThat(command("CMD ['a']")).isEqualTo(new DockerfileCommand.Cmd(new CommandLine(true, List.of("['a']"))));
        assertThat(command("CMD [\"a\"] b"))
                .isEqualTo(new DockerfileCommand.Cmd(new CommandLine(true, List.of("[\"a\"] b"))));
        assertThat(command("CMD [ -f x ]"))
                .isEqualTo(new DockerfileCommand.Cmd(new CommandLine(true, List.of("[ -f x ]"))));
        assertThat(command("CMD []")).isEqualTo(new DockerfileCommand.Cmd(new CommandLine(false, List.of())));
    }

    @Test
    void parsesFlags() {
        assertThat(command("COPY --from=b --chown=1:2 --exclude=*.o --exclude=x --link a b /c/"))
                .isEqualTo(new DockerfileCommand.Copy(
                        false,
                        List.of("a", "b"),
                        List.of(),
                        "/c/",
                        "b",
                        "1:2",
                        "",
                        false,
                        List.of("*.o", "x"),
                        "",
                        false,
                        null));
        assertThat(command("HEALTHCHECK --interval=1m30s --retries=3 CMD [\"a\"]"))
                .isEqualTo(new DockerfileCommand.Healthcheck(List.of("CMD", "a"), 90_000_000_000L, 0, 0, 0, 3));
    }

    @Test
    void tracksLineNumbers() {
        Dockerfile file = Dockerfile.parse("ARG V=1\nFROM bb:$V AS Base\n\nRUN a \\\n b\nfrom Base\n");

        assertThat(file.globals()).hasSize(1);
        assertThat(file.stages()).extracting(Stage::name).containsExactly("base", "");
        assertThat(file.stages().getFirst().entries().getFirst().lines()).isEqualTo(new LineRange(4, 5));
        assertThat(file.stages().getFirst().entries().getFirst().text()).isEqualTo("RUN a  b");
    }

    /** Recorded from dockerd 28.5.2; {@code |} stands for the end of a line. */
    @ParameterizedTest
    @CsvSource(delimiter = '~', quoteCharacter = '\0', textBlock = """
            FROM bb|RUNN x ~ dockerfile parse error on line 2: unknown instruction: RUNN (did you mean RUN?)
            FROM bb|RUN cat <<EOF|abc ~ unterminated heredoc
            RUN a|FROM bb ~ no build stage in current context
            # nothing ~ file with no instructions
            ARG x=1 ~ dockerfile contains no stages to build
            FROM bb|ENV A ~ ENV must have two arguments
            FROM bb|ENV A=1 B ~ Syntax error - can't find = in "B". Must be of the form: name=value
            FROM bb|COPY a ~ dockerfile parse error on line 2: COPY requires at least two arguments, but only one was provided. Destination could not be determined
            FROM bb|COPY --foo=1 a b ~ dockerfile parse error on line 2: unknown flag: --foo (did you mean from?)
            FROM bb|COPY --from a b ~ dockerfile parse error on line 2: missing a value on flag: --from
            FROM bb|COPY --link=x a b ~ dockerfile parse error on line 2: expecting boolean value for flag --link, not: x
            FROM bb|COPY --from=x --from=y a b ~ dockerfile parse error on line 2: duplicate flag specified: --from
            FROM bb as 1x ~ dockerfile parse error on line 1: invalid name for build stage: "1x", name can't start with a number or contain symbols
            FROM bb bb ~ dockerfile parse error on line 1: FROM requires either one or three arguments
            FROM bb|SHELL /bin/sh ~ dockerfile parse error on line 2: SHELL requires the arguments to be in JSON form
            FROM bb|HEALTHCHECK --interval=1 CMD x ~ dockerfile parse error on line 2: time: missing unit in duration "1"
            FROM bb|HEALTHCHECK --retries=x CMD x ~ dockerfile parse error on line 2: strconv.ParseInt: parsing "x": invalid syntax
            FROM bb|HEALTHCHECK foo ~ dockerfile parse error on line 2: Unknown type "FOO" in HEALTHCHECK (try CMD)
            FROM bb|HEALTHCHECK CMD ~ dockerfile parse error on line 2: Missing command after HEALTHCHECK CMD
            FROM bb|ONBUILD FROM x ~ dockerfile parse error on line 2: FROM isn't allowed as an ONBUILD trigger
            FROM bb|CMD [1] ~ when using JSON array syntax, arrays must be comprised of strings only
            # escape=x|FROM bb ~ invalid escape token 'x' does not match ` or \\
            FROM bb|RUN --network=foo x ~ dockerfile parse error on line 2: invalid network mode "foo"
            FROM bb|WORKDIR ~ dockerfile parse error on line 2: WORKDIR requires exactly one argument
            FROM bb|LABEL ~ dockerfile parse error on line 2: LABEL requires at least one argument
            FROM bb|ARG =x ~ dockerfile parse error on line 2: ARG names can not be blank
            """)
    void reportsSameErrorsAsBuildKit(String text, String message) {
        assertThatThrownBy(() -> Dockerfile.parse(text.replace('|', '\n')))
                .isInstanceOf(DockerfileException.class)
                .hasMessage(message);
    }

    @Test
    void parsesDockerignore() {
        assertThat(IgnoreFile.patterns("# no\n\n ./a/../b/ \n!/c\n #d\n*\n")).containsExactly("b", "!c", "#d", "*");
    }

    /** Each row lists patterns and the files that remain, as observed with dockerd. */
    @ParameterizedTest
    @CsvSource(textBlock = """
            * !a/k, a/k
            *.log, a/1.log a/b/2.log a/k c/z f .hid
            **/*.log !a/b/2.log, a/b/2.log a/k c/z f .hid
            a !a/b, a/b/2.log c/z f .hid
            a/ /c, f .hid
            a/*, c/z f .hid
            a/**, c/z f .hid
            ** !**/k, a/k
            !a *, ''
            ?, .hid
            [a-b], c/z f .hid
            """)
    void excludesMatchingPaths(String patterns, String left) {
        PathPatterns rules = new PathPatterns(IgnoreFile.patterns(patterns.replace(' ', '\n')));
        List<String> kept = new ArrayList<>(List.of("a/1.log", "a/b/2.log", "a/k", "c/z", "f", ".hid"));
        kept.removeIf(rules::matchesPath);

        assertThat(String.join(" ", kept)).isEqualTo(left);
    }
}
