package io.skep.cli;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class CommandSuggestionsTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
    stauts           | did you mean "skep status"?
    Restart web      | did you mean "skep restart"?
    stack delpoy     | did you mean "skep stack deploy"?
    deploy           | did you mean "skep stack deploy"?
    kill web         | did you mean "skep compose kill"?
    node list        | did you mean "skep node ls"?
    service stop web | did you mean "skep stop"?
    up -d            | for a Compose project, use: skep compose up
    down -v          | for a Compose project, use: skep compose down
    stop --timout=3  | did you mean --timeout?
    xyzzy            | unknown command "xyzzy"; see: skep --help
    """)
    void suggestsWhatWasMeant(String typed, String message) {
        CliRun run = CliRun.of(typed);

        assertThat(run.code()).isEqualTo(2);
        assertThat(run.err()).contains(message).hasLineCount(1);
    }
}
