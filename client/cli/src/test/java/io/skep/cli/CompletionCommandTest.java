package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.cli.command.CommandContext;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CompletionCommandTest {
    /** Calls the function registered for skep as bash does when Tab is pressed at the end of a line. */
    private static final String PRESS_TAB = """
            source "$1"
            skep() { [[ $* == 'service names -p blog' ]] && echo wiki || printf '%s\\n' web db; }
            COMP_LINE=$2 COMP_POINT=${#2}
            read -ra COMP_WORDS <<<"$COMP_LINE"
            COMP_CWORD=$((${#COMP_WORDS[@]} - 1))
            [[ $(complete -p skep) =~ -F\\ ([^ ]+) ]] || exit 1
            "${BASH_REMATCH[1]}"
            printf '%s\\n' "${COMPREPLY[@]}"
            """;

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final CommandContext context = new CommandContext(
            new PrintWriter(out), new PrintWriter(err), Map.of(), InstantSource.system(), _ -> new char[0]);

    @Test
    void bashCompletesSubcommandsOptionsAndValues(@TempDir Path directory) throws Exception {
        assertThat(Main.run(context, "completion", "bash")).isZero();
        Path script = Files.writeString(directory.resolve("skep.bash"), out.toString());

        assertThat(complete(script, "skep do")).containsExactlyInAnyOrder("doctor", "down");
        assertThat(complete(script, "skep net ro")).containsExactly("rotate-keys");
        assertThat(complete(script, "skep certs renew --wi")).containsExactly("--within");
        assertThat(complete(script, "skep completion z")).containsExactly("zsh");
        assertThat(complete(script, "skep re")).containsExactlyInAnyOrder("recover", "registry", "restart");
        assertThat(complete(script, "skep node re")).containsExactlyInAnyOrder("rebalance", "resume");
        assertThat(complete(script, "skep stop -t 5 db w")).containsExactly("web");
        assertThat(complete(script, "skep -p blog restart w")).containsExactly("wiki");
        assertThat(complete(script, "skep service update --image a w")).containsExactly("web");
        assertThat(complete(script, "skep service update --image w")).doesNotContain("web");
        assertThat(complete(script, "skep service ps db w")).doesNotContain("web");

        assertThat(complete(script, "skep daemon c")).containsExactly("config");
        assertThat(complete(script, "skep --con")).containsExactly("--context");
        assertThat(complete(script, "skep --context home net ro")).containsExactly("rotate-keys");
        assertThat(complete(script, "skep volume ls --fo")).containsExactly("--format");
    }

    @Test
    @Tag("full")
    void powerShellCompletesSubcommandsAndOptions(@TempDir Path directory) throws Exception {
        Path pwsh = Path.of("/var/cache/skep-tests/powershell/bin/pwsh");
        assumeTrue(Files.exists(pwsh), "PowerShell comes from conda-forge; put micromamba on the PATH");
        assertThat(Main.run(context, "completion", "powershell")).isZero();
        Path script = Files.writeString(directory.resolve("skep.ps1"), out + """
                foreach ($line in 'skep do', 'skep --context home net ro', 'skep certs renew --wi') {
                    (TabExpansion2 $line $line.Length).CompletionMatches.CompletionText | Sort-Object
                }
                """);

        Process shell = new ProcessBuilder(pwsh.toString(), "-NoProfile", "-File", script.toString())
                .redirectErrorStream(true)
                .start();
        assertThat(shell.inputReader().lines()).containsExactly("doctor", "down", "rotate-keys", "--within");
    }

    @Test
    void rejectsAnUnsupportedShell() {
        assertThat(Main.run(context, "completion", "fish")).isEqualTo(2);

        assertThat(out.toString()).isEmpty();
        assertThat(err.toString()).contains("unsupported shell \"fish\": use bash, zsh or powershell");
    }

    private static List<String> complete(Path script, String line) throws Exception {
        Process bash = new ProcessBuilder("bash", "-c", PRESS_TAB, "bash", script.toString(), line)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String output = new String(bash.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(bash.waitFor()).as(line).isZero();
        return output.lines().map(String::strip).toList();
    }
}
