package io.skep.task.data.backup;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Runs each command in three real shells, with and without watching it. */
final class DumpPipelinesTest {
    @TempDir
    Path root;

    private record Outcome(int code, String file, String errors) {}

    private Outcome run(String shell, String command) throws Exception {
        Path file = Files.writeString(root.resolve("f"), "");
        List<String> words = new ArrayList<>(List.of(shell.split(" ")));
        words.addAll(List.of("-c", command));
        Process process = new ProcessBuilder(words).directory(root.toFile()).start();
        String errors = new String(process.getErrorStream().readAllBytes(), StandardCharsets.UTF_8);
        return new Outcome(process.waitFor(), Files.readString(file, StandardCharsets.ISO_8859_1), errors);
    }

    private void check(String command, boolean fails) throws Exception {
        for (String shell : List.of("dash", "bash --posix", "busybox sh")) {
            Outcome plain = run(shell, command);
            Outcome watched = run(shell, DumpPipelines.watched(command));
            assertThat(watched.code()).as(shell + watched).isEqualTo(plain.code());
            assertThat(watched.file()).as(shell).isEqualTo(plain.file());
            assertThat(DumpPipelines.FAILURE.matcher(watched.errors()).find())
                    .as(shell + watched)
                    .isEqualTo(fails);
        }
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "no-dump | gzip -n >f",
                "nice false -F tar db | cat >f",
                "sh -c 'echo half; exit 3'|cat>f",
                "A=\"$(echo \"a|b\")\" no-dump 2>/dev/null | cat | cat > g && mv g f",
                "set -e\nfalse |\n cat >f\necho done",
                "for d in a b; do false ${d} | cat >>f; done",
                "{ echo a; false; } | tee f",
                "(false) | cat >f || exit 1",
                "echo a | false 2>&1 | cat >f"
            })
    void reportsAFailedStage(String command) throws Exception {
        check(command, true);
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "echo 'a | b' \\| \"c;\" | cat >f",
                "echo a >f; ls *.old | tail -n +8 | xargs rm -f",
                "yes | head -1 >f",
                "echo a | LC_ALL=C nice -n 5 grep b | cat >f",
                "echo a | \\\n grep b | cat >f",
                "tar() { return 1; }; (cd . && tar cf - .) | cat >f",
                "echo a | grep b | cat >f",
                "no-dump || echo a | cat >f",
                "false | cat >f || true",
                "false | cat >/dev/null 2>&1",
                "cat <<E | cat >f\na | b >c\nE",
                "case a in a|b) echo a >f;; esac",
                "for d in a b; do echo $d; done | cat >f",
                "echo a | while read x; do echo $x | cat >f; done",
                "if echo a | cat >f; then :; fi",
                "d() { echo a | cat; }; d | cat >f",
                "false; echo $? | cat >f",
                "echo `echo a | cat` $((1|2)) | cat >f # a | b >c",
                "echo `echo a | cat` $((1|2)) | cat >f",
                "set -x; ! echo a | cat >f",
                "set -x; echo a | cat >f",
                "echo 'open | cat >f"
            })
    void leavesOtherCommandsAlone(String command) throws Exception {
        check(command, false);
    }
}
