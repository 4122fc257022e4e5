package io.skep.api.contract;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class DifferencesTest {
    @TempDir
    Path tree;

    @BeforeEach
    void record() throws IOException {
        for (String version : Set.of("0.9.0", "0.10.0")) {
            Files.writeString(
                    Files.createDirectories(release(version)).resolve("results.txt"),
                    "remove\n  exit code = 0\n  rows = none\n");
        }
    }

    @Test
    void releasesAreInTheOrderOfTheirVersions() throws IOException {
        Files.createDirectory(release("inputs"));

        assertThat(Contract.releases(tree)).map(Contract::version).containsExactly("0.9.0", "0.10.0");
    }

    @Test
    void anEntryReplacesItsFactsInTheReleasesThatItNames() throws IOException {
        write("results.txt: remove;0.9.0: rows = none;now: rows = 1;corrects: the data was lost");

        assertThat(promises("0.9.0")).containsExactly("exit code = 0", "rows = 1");
        assertThat(promises("0.10.0")).containsExactly("exit code = 0", "rows = none");
    }

    @ParameterizedTest
    @CsvSource({
        "results.txt: remove;0.9.0: rows = none;now: rows = 1, the wrong result",
        "results.txt: remove;0.9.0: rows = none;now: rows = 1;corrects:, the wrong result",
        "results.txt: remove;0.9.0: rows = none;corrects: a loss, another fact",
        "results.txt: remove;0.9.0: rows = none;now: rows = none;corrects: a loss, another fact",
        "results.txt: remove;now: rows = 1;corrects: a loss, recorded releases",
        "results.txt: remove;0.8.0: rows = none;now: rows = 1;corrects: a loss, recorded releases",
        "results.txt: remove;0.9.0: rows = 2;now: rows = 1;corrects: a loss, has not recorded",
        "results.txt: gone;0.9.0: rows = none;now: rows = 1;corrects: a loss, has not recorded",
        "remove;0.9.0: rows = none;now: rows = 1;corrects: a loss, before its subject"
    })
    void rejectsAnEntryThatIsIncompleteOrMatchesNoRecording(String entry, String problem) throws IOException {
        write(entry);

        assertThatThrownBy(() -> promises("0.9.0")).hasMessageContaining(problem);
    }

    private void write(String entry) throws IOException {
        Files.writeString(tree.resolve("testing/contract/differences.txt"), entry.replace(";", "\n  "));
    }

    private Set<String> promises(String version) throws IOException {
        return Differences.promises(release(version), "results.txt")
                .subjects()
                .getFirst()
                .facts();
    }

    private Path release(String version) {
        return tree.resolve("testing/contract").resolve(version);
    }
}
