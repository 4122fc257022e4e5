package io.skep.architecture;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks what {@code bin/test} selects for {@code --changed}, and for the linter. */
class ChangedTestsTest {
    private static final String TABLE = "testing/e2e/areas";

    private final List<List<String>> rows = Checkout.read(Checkout.ROOT.resolve(TABLE))
            .lines()
            .filter(line -> !line.isBlank() && !line.startsWith("#"))
            .map(line -> List.of(line.split(" +")))
            .toList();

    @TempDir
    Path repository;

    @Test
    void eachPathAndAreaExists() {
        Path areas = Checkout.ROOT.resolve("testing/e2e/src/test/java/io/skep/e2e");
        assertThat(rows).allSatisfy(row -> {
            assertThat(Checkout.ROOT.resolve(row.getFirst())).exists();
            assertThat(row.subList(1, row.size()))
                    .isNotEmpty()
                    .allSatisfy(area -> assertThat(areas.resolve(area)).isDirectory());
        });
    }

    @Test
    void eachProductModuleHasAnArea() {
        assertThat(rows.stream().map(List::getFirst))
                .as("add the module to " + TABLE)
                .containsAll(Checkout.modules().stream()
                        .filter(module -> !module.startsWith("testing/"))
                        .toList());
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            server/proxy/src/main/java/A.java                          | area proxy,module server/proxy,
            server/proxy/src/test/java/ATest.java                      | module server/proxy,
            runtime/engine-log/pom.xml                                 | area container,module runtime/engine-log,
            runtime/engine/src/main/java/io/skep/engine/replica/A.java | area replica,module runtime/engine,
            testing/e2e/src/test/java/io/skep/e2e/stack/ATest.java     | area stack,
            packaging/debian/a file                                    | area install,
            docs/README.md                                             | ''
            """)
    void aChangedFileSelectsItsModuleAndAreas(String file, String selected) throws Exception {
        createRepository();
        Files.createDirectories(repository.resolve(file).getParent());
        Files.writeString(repository.resolve(file), "new");
        String expected = selected + "module testing/architecture";

        assertThat(run("$changed")).as("untracked").isEqualTo(expected);
        assertThat(run("git checkout -qb work && commit && $changed"))
                .as("committed on a branch")
                .isEqualTo(expected);
        assertThat(run("$changed HEAD")).isEmpty();
        assertThat(run("rm \"$1\" && $changed HEAD", file)).as("deleted").isEqualTo(expected);
    }

    @Test
    void anUnknownCommitIsAnError() throws Exception {
        createRepository();
        assertThat(run("! $changed mian")).contains("invalid commit 'mian' for --changed");
    }

    @Test
    void theLinterChecksAllButMovesBetweenPackages() throws Exception {
        createRepository();
        String script = """
                write() { mkdir -p "$1"; { echo "package $1;"; echo "import $3;"; seq -f "int $2%g;" 20; } >"$1/$2.java"; }
                for name in Moved MovedAndEdited Edited Importing Same; do write a $name x.Y; done
                commit
                rm a/Moved*.java; write b Moved x.Y; write b MovedAndEdited x.Y; write a Importing b.Moved; write a Added x.Y
                echo 'int more;' | tee -a b/MovedAndEdited.java >>a/Edited.java
                commit
                write a Untracked x.Y
                "$1" HEAD~ | sort
                """;

        assertThat(run(script, Checkout.ROOT.resolve("bin/lib/lint-changed").toString()))
                .isEqualTo("a/Added.java,a/Edited.java,a/Untracked.java,b/MovedAndEdited.java");
    }

    private void createRepository() throws IOException, InterruptedException {
        run(
                "(cd \"$1\" && cp --parents pom.xml \"$2\" \"$OLDPWD\") && git init -qb main && commit",
                Checkout.ROOT.toString(),
                TABLE);
    }

    /** Returns the script's lines, joined by commas. */
    private String run(String script, String... arguments) throws IOException, InterruptedException {
        String functions = "changed=$0; commit() { git add . && git -c user.name=test -c user.email=test@example.test"
                + " -c commit.gpgSign=false commit -qm test; }; ";
        ProcessBuilder builder = new ProcessBuilder(
                "bash",
                "-c",
                functions + script,
                Checkout.ROOT.resolve("testing/lib/test-changed").toString());
        builder.command().addAll(List.of(arguments));
        Process process =
                builder.directory(repository.toFile()).redirectErrorStream(true).start();
        String output = new String(process.getInputStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return String.join(",", output.lines().toList());
    }
}
