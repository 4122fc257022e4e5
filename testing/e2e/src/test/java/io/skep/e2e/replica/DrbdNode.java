package io.skep.e2e.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.UmlLab;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Objects;

/** The replica in {@code /var/lib/replicas/v} of a guest, controlled through {@link DrbdGuest}. */
public final class DrbdNode {
    final int number;
    private final Process process;

    public DrbdNode(UmlLab lab, int number) throws IOException {
        this.number = number;
        this.process = lab.start(
                number,
                "cd %s; lib=target/dist/current/lib; %s/bin/java -XX:+UseSerialGC -XX:TieredStopAtLevel=1 -Xshare:auto"
                                .formatted(UmlLab.HOME, System.getProperty("java.home"))
                        // The test reads each line as an answer, so nothing is logged.
                        + " --enable-native-access=ALL-UNNAMED -Dslf4j.internal.verbosity=ERROR"
                        + " -cp testing/e2e/target/test-classes$(printf :%s $lib/{engine,common,linux,slf4j-api}-*.jar) "
                        + String.join(" ", DrbdGuest.class.getName(), lab.address(number), lab.address(3 - number))
                        + " 2>&1");
    }

    String answer(String command) {
        try {
            process.outputWriter(StandardCharsets.UTF_8).append(command + "\n").flush();
            return Objects.requireNonNull(
                    process.inputReader(StandardCharsets.UTF_8).readLine(), "the guest's program has ended");
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    public void run(String... commands) {
        for (String command : commands) {
            assertThat(answer(command)).as(command).matches("down|\\w+ (Primary|Secondary) .*");
        }
    }

    public void repeat(String command, String status) {
        Await.untilEquals("guest " + number + " is " + status, Duration.ofMinutes(2), status, () -> answer(command));
    }
}
