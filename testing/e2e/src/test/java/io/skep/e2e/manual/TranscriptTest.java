package io.skep.e2e.manual;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Needs no hosts, so that a mistake shows before {@code bin/trial stock-hosts} boots its guests. */
final class TranscriptTest {
    private static final Path HOME = Path.of(System.getProperty("skep.home"));

    @ParameterizedTest
    @CsvSource({"tutorial.md, follow_stack", "tutorial-stack.md, follow_project"})
    void stockHostsFollowsEachSectionOfTheTutorial(String page, String otherFunction, @TempDir Path work)
            throws IOException {
        Transcript tutorial = new Transcript(HOME.resolve("docs/getting-started/" + page), work, "URL");
        String script = Files.readString(HOME.resolve("testing/trials/stock-hosts"))
                .replaceFirst("(?s)\n" + otherFunction + "\\(\\) \\{.*?\n}", "");

        assertThat(Pattern.compile("(?m)^ *follow \\w+ (\\S+)$")
                        .matcher(script)
                        .results()
                        .map(call -> call.group(1)))
                .hasSameElementsAs(tutorial.anchors());
    }

    @Test
    void scriptsContinueOneSession(@TempDir Path work) throws IOException {
        List<Transcript.Step> steps = steps(work, """
                ```console
                $ mkdir 'a b' &&
                    cd 'a b' && export PATH=/added:$PATH
                ```

                <!-- file: saved -->

                ```yaml
                # $HOME `URL` MY_URL
                ```

                ```text
                $ false
                ```

                <!-- fails: the first command of a pipe counts -->

                ```console
                $ false | cat
                ```

                ```console
                $ cat '../a b/saved'; echo "${PATH%%:*}"
                # $HOME `http://release` MY_URL
                /added
                $ printf 'Continue? [y/N] '; read -r answer; echo "got $answer"
                Continue? [y/N] y
                got y
                ```
                """);

        assertThat(steps).hasSize(5);
        for (Transcript.Step step : steps) {
            Shell.Result result = Shell.run(
                    Shell.COMMAND_TIMEOUT,
                    Map.of("HOME", work.toString()),
                    List.of("env", "-C", work.toString(), "bash", "-c", step.script()));
            step.assertExitCode(result);
            assertThat(step.difference(result.out())).isEmpty();
        }
    }

    @ParameterizedTest
    @CsvSource(textBlock = """
            a;b,              a;b;c,        false
            a;b,              a,            false
            a;b,              a;x;b,        false
            ...;b;...;a;...,  a;b,          false
            '',               a,            false
            a...,             '',           false
            1/1 running,      0/1 running,  false
            ntfy:v2.11.0,     ntfy:v2.10.0, false
            *:80 [x],         a:80 x,       false
            *:80 [x] +(y),    *:80 [x] +(y), true
            ...;a;b,          a;x;a;b,      true
            ...;a;...,        a,            true
            a   b...,         a b c,        true
            192.168.1.11 9467038f 56 KiB 2027-01-02T10:15:00Z, 10.0.0.1 12345678 1.5 MiB 2028-02-03T00:00:01Z, true
            """)
    void comparesOutput(String shown, String actual, boolean agrees, @TempDir Path work) throws IOException {
        Transcript.Step step = steps(work, "```console\n$ true\n" + shown.replace(';', '\n') + "\n```\n")
                .getFirst();

        assertThat(step.difference(actual.replace(';', '\n')).isEmpty()).isEqualTo(agrees);
    }

    private static List<Transcript.Step> steps(Path work, String section) throws IOException {
        Path page = Files.writeString(work.resolve("page.md"), "## 1. Try it\n\n" + section);
        return new Transcript(page, work, "http://release").steps("1-try-it");
    }
}
