package io.skep.e2e.manual;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.entry;

import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ManualPageTest {
    private static List<String> commands(String markdown) {
        return ManualPage.steps("page.md", markdown).stream()
                .map(ManualPage.Step::command)
                .toList();
    }

    private static int status(String markdown) {
        return Shell.run("bash", "-ec", ManualPage.script("page.md", ManualPage.steps("page.md", markdown)))
                .status();
    }

    /** Finds an invalid marker on any page without the cluster of {@link ManualTest}. */
    @Test
    void onlyPagesWithCommandsAreRun() throws IOException {
        assertThat(ManualTest.parts(""))
                .map(ManualTest.Part::page)
                .contains("docs/guides/compose.md")
                .doesNotContain("docs/README.md");
    }

    @Test
    void aPageOrOneOfItsPartsCanBeSelected() throws IOException {
        assertThat(ManualTest.parts("guides/compose.md"))
                .map(ManualTest.Part::name)
                .contains("top", "secrets");
        assertThat(ManualTest.parts("compose.md#secrets"))
                .map(ManualTest.Part::name)
                .containsExactly("secrets");
    }

    @Test
    void eachPartIsInOneShard() throws IOException {
        List<ManualTest.Part> parts = ManualTest.parts("");
        List<List<ManualTest.Part>> shards = Stream.of("1/3", "2/3", "3/3")
                .map(shard -> ManualTest.shard(parts, shard))
                .toList();
        assertThat(shards.stream().flatMap(List::stream)).containsExactlyInAnyOrderElementsOf(parts);
        assertThat(shards).allSatisfy(shard -> assertThat(shard).hasSizeGreaterThanOrEqualTo(parts.size() / 3));
    }

    @Test
    void eachPartHasItsOwnStepsWithTheLineNumbersOfThePage() {
        assertThat(ManualPage.parts("page.md", "    one\n\n<!-- part: next -->\n\n## Next\n\n    two"))
                .containsExactly(
                        entry("top", List.of(new ManualPage.Step(1, "one", false))),
                        entry("next", List.of(new ManualPage.Step(7, "two", false))));
    }

    @Test
    void unmarkedBlocksOfEveryFormAreRun() {
        assertThat(commands("""
                Text
                    that continues.

                    # a comment
                    one \\
                      two
                    cat <<END
                    a

                    END
                    for x in y; do
                      three
                    done

                ```console
                $ four
                  output
                ```

                1. A list

                   ```sh
                   five
                   ```

                ```json
                {}
                ```

                | `skep six` |
                """))
                .containsExactly(
                        "one \\\n  two", "cat <<END\na\n\nEND", "for x in y; do\n  three\ndone", "four", "five");
    }

    @Test
    void markersSkipCommandsAndAddHiddenOnes() {
        assertThat(commands("""
                <!-- not run: too slow -->

                    one

                <!-- before: set-up -->
                <!-- not run `systemctl`: no systemd -->
                <!-- after: check -->

                    systemctl start skepd
                    two

                <!-- run table -->

                | `skep three` | `skep grant WHO` |

                <!-- file: a.json -->

                    {}
                """))
                .containsExactly(
                        "set-up", "two", "check", "skep three", "cat >a.json <<'END_OF_BLOCK'\n{}\nEND_OF_BLOCK");
    }

    @Test
    void aMarkerWithoutAReasonOrWithoutEffectIsAnError() {
        for (String page : List.of(
                "<!-- not run -->\n\n    one",
                "<!-- part: a -->\n\n    one\n\n<!-- part: a -->",
                "<!-- not run: slow -->\n<!-- part: a -->\n\n    one",
                "<!-- skip: slow -->\n\n    one",
                "<!-- not run `two`: slow -->\n\n    one",
                "<!-- not run: slow -->\n\nText\n\n    one")) {
            assertThatThrownBy(() -> commands(page)).hasMessageStartingWith("page.md:");
        }
    }

    @Test
    void everyUnexpectedResultFailsThePage() {
        assertThat(status("    echo \"it's\"\n    true # comment")).isZero();
        assertThat(status("<!-- fails: no -->\n\n    false")).isZero();
        for (String page : List.of(
                "    false\n    true",
                "    false && true\n    true",
                "    false; true",
                "<!-- fails: no -->\n\n    true",
                "<!-- fails: no -->\n\n    no-such-command")) {
            assertThat(status(page)).as(page).isNotZero();
        }
    }
}
